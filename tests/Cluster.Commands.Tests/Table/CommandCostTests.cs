using System.Runtime.CompilerServices;
using Cluster.Commands.Collections;
using Cluster.Commands.Dump;
using Cluster.Commands.Table;
using Cluster.Commands.Tests.Support;

namespace Cluster.Commands.Tests.Table;

/// <summary>Runs each command on keys of a usual size and of ten times that. It counts work and memory, and never time.</summary>
public sealed class CommandCostTests
{
    private const int Usual = 600;

    private static readonly TestKeys Small = CostSamples.KeysOf(Usual), Large = CostSamples.KeysOf(10 * Usual);

    [Fact]
    public void Every_command_on_keys_has_a_sample()
    {
        // EVAL stands for all scripts. Redis has no command with a dot. MOVE is a RENAME into a database that these keys lack.
        var names = DataCommands.All.Where(command => command is { Group: not CommandGroup.Scripting, Name: not "move" })
            .Where(command => !command.Name.Contains('.', StringComparison.Ordinal));
        Assert.Empty(names.Select(command => command.Name).Except(CostSamples.All.Select(sample => sample.Command.Split(' ')[0])));
    }

    [Fact, Trait("Tier", "2")]
    public void No_command_grows_faster_than_Redis_documents() => Assert.All(CostSamples.All, sample =>
    {
        var (small, large) = (Measure(Small, sample.Command, Usual), Measure(Large, sample.Command, 10 * Usual));
        // The margins are for one more level of a tree, and for a split.
        int reads = sample.ReadsAll ? 14 : 2, writes = sample.WritesAll ? 14 : 2;
        bool isWithin = large.Pages <= reads * small.Pages + 6 && large.Bytes <= writes * small.Bytes + 1500
            && large.Checkpoints <= (sample.ReadsAll ? 20 * (small.Checkpoints + 1) : 0)
            && large.Allocated <= (sample.ReadsAll ? 25 : 2) * small.Allocated + 16_000;
        Assert.True(isWithin, $"{sample.Command}: pages, bytes, checkpoints and allocations grow from {small} to {large}");
    });

    [Theory, InlineData("SDIFFSTORE d"), InlineData("ZDIFFSTORE d 501")]
    public void A_difference_with_many_small_sets_costs_their_members(string command)
    {
        var keys = Large.Copy();
        for (int i = 0; i < 500; i++) keys.Run($"SADD one{i} m{i} other");
        string many = $"{command} set {string.Join(' ', Enumerable.Range(0, 500).Select(i => $"one{i}"))}";
        Assert.InRange(Measure(keys, many, 0).Checkpoints, 1, 2 * Measure(keys, "ZDIFFSTORE d 2 set one1", 0).Checkpoints);
        Assert.Equal($":{10 * Usual - 500}", keys.Run(many));
    }

    [Fact]
    public void A_copy_that_fits_no_record_is_refused_before_it_reads_a_page()
    {
        var (keys, element) = (new TestKeys(), new string('x', 1 << 20));
        for (int i = 0; i < 129; i++) keys.Run("RPUSH", "list", element);
        keys = keys.Copy();
        Assert.Contains("copy the key in ranges", Assert.Throws<CommandLimitException>(() => keys.Run("COPY list new")).Message);
        Assert.Equal((1L, 0L), (keys.PagesRead, keys.WrittenBytes));
    }

    [Fact]
    public void Members_that_differ_only_after_2_KB_write_small_branches()
    {
        var keys = new TestKeys();
        for (int i = 0; i < 1100; i++) (keys = i == 1000 ? keys.Copy() : keys).Run($"ZADD k 1 {new string('x', 2000)}{i * 7919 % 1100:D5}");
        Assert.InRange(keys.WrittenBytes / 100, 1, 40_000);
        for (int i = 0; i < 1100; i++) Assert.Contains($"x{i:D5} ", keys.Run("ZPOPMIN k"), StringComparison.Ordinal);
        keys.SweepMarkers();
        Assert.Equal(0, keys.Count);
    }

    [Fact]
    public void A_search_passes_long_elements_unread_unless_an_earlier_level_wrote_them()
    {
        var keys = new TestKeys();
        var list = keys.Keyspace.Create(KeyType.List);
        for (int pushed = 0; pushed < 100; pushed++)
        {
            // Below feature level 7 an element had no checksum as its key.
            SeekRank(list.Tree, pushed, pushed);
            Write(list.Tree, key: default, TestKeys.Bytes($"{pushed:D300}"), replaces: false);
        }

        keys.Keyspace.Store("k"u8, list);
        keys.Keyspace.EndCommand();
        keys.NoteStored();
        for (int pushed = 100; pushed < 2000; pushed++) keys.Run($"RPUSH k {pushed:D300}");

        keys.Run($"LSET k 1500 {7:D300}");
        Assert.Equal("*2 :7 :1500", (keys = keys.Copy()).Run($"LPOS k {7:D300} COUNT 0"));
        Assert.InRange(keys.PagesRead, 100, 150);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void SeekRank(Tree tree, long rank, long rankMax);

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Write(Tree tree, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool replaces);

    private static (long Pages, long Bytes, int Checkpoints, long Allocated) Measure(TestKeys from, string command, int size)
    {
        const int deleteBytes = 36;
        string[] words = [.. command.Replace("½", $"{size / 2}", StringComparison.Ordinal).Split(' ').Select(word => Expand(from, word))];
        var keys = from.Copy();
        int checkpoints = 0;
        keys.AtCheckpoint = () => checkpoints++;
        long before = GC.GetAllocatedBytesForCurrentThread();
        string reply = keys.Run(words);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.False(reply.StartsWith('-'), reply);
        return (keys.PagesRead, keys.WrittenBytes + deleteBytes * keys.Deletes, checkpoints, allocated);
    }

    private static string Expand(TestKeys keys, string word) =>
        word is ['@', .. var key] ? TestKeys.Text(DumpWriter.Write(keys.Copy().Keyspace, TestKeys.Bytes(key))) : word;
}
