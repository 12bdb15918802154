using System.Text;
using Cluster.Commands.Notes;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Slots;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>A shard with a slot of edits. Its pages have 4 bytes, so a string of more than 16 is large.</summary>
public sealed class EditNoteTests : WorkerTestKit
{
    private const string TextAndExpiry = "return (redis.call('get', KEYS[1]) or 'none') .. '|' .. math.min(0, redis.call('ttl', KEYS[1]))";

    private static readonly string[] Keys = ["a", "b", "c"];

    private Lsn _read;

    public EditNoteTests()
        : base(new ShardSettings { StringPageBits = 2 }) => CreateSlot("feed", ReplicationSlotKind.Edits);

    [Fact]
    public void A_consumer_has_the_strings_and_expiry_times_of_the_shard_after_each_random_script()
    {
        var random = new Random(1);
        Dictionary<string, (string Text, bool Expires)> copy = [];
        for (int round = 0; round < Loops.Of(400); round++)
        {
            string script = string.Concat(Enumerable.Range(0, random.Next(1, 6)).Select(_ => $"redis.pcall({RandomCall(random)}) "));
            Run(["eval", script, "3", .. Keys]);

            foreach (string[] change in Changes()) Apply(copy, change);

            foreach (string key in Keys)
            {
                string expected = Run("eval", TextAndExpiry, "1", key).Split(' ', 2)[1];
                string actual = copy.TryGetValue(key, out var value) ? $"{value.Text}|{(value.Expires ? 0 : -1)}" : "none|-2";
                Assert.True(expected == actual, $"round {round}, key {key}, after {script}: {expected} is not {actual}");
            }
        }
    }

    [Theory]
    [InlineData("redis.call('flushdb')")]
    [InlineData("redis.call('swapdb', 0, 1)")]
    public void A_move_of_a_large_string_keeps_its_source_when_the_same_write_flushes_or_swaps_that_database(string then)
    {
        Run("set", "a", new string('x', 1000));
        Changes();

        Assert.DoesNotContain("ERR", Run("eval", $"redis.call('move', KEYS[1], 1) {then} return 1", "1", "a"));

        var copy = Assert.Single(Changes(), change => change[0] == "copyfrom");
        Assert.InRange((int)copy[2][0], 0, 1);
    }

    [Fact]
    public void A_change_of_a_large_string_gives_its_page_and_a_rename_gives_no_value()
    {
        Run("set", "a", new string('x', 1000));
        Changes();

        Run("setrange", "a", "501", "y");
        Run("rename", "a", "b");

        Assert.Equal(["setrange a 500 xyxx", "copyfrom b \0a", "del a"], Changes().Select(change => string.Join(' ', change)));
    }

    [Fact]
    public void A_removal_by_value_is_one_change_until_a_slot_of_elements_is_created()
    {
        Run("rpush", "a", "1", "x", "2", "x", "3", "x", "4", "x", "5");
        Changes();

        Run("lrem", "a", "-2", "x");
        CreateSlot("older", ReplicationSlotKind.Elements, skips: false);
        Run("lrem", "a", "0", "x");

        Assert.Equal(["lrem a -2 x", "lremat a 1", "lremat a 2"], Changes().Select(change => string.Join(' ', change)));
    }

    [Fact]
    public void A_consumer_that_knows_no_edits_gets_an_error_and_skips_none()
    {
        Run("rpush", "a", "1", "x", "2");

        Assert.Throws<ChangeFeedException>(() => Pieces(takesEdits: false));
    }

    [Fact]
    public void A_write_whose_note_did_not_fit_makes_the_consumer_copy_the_shard_again()
    {
        Run("sadd", "a", "member");
        var lsn = Store.AppendDelete(Core.Term, Store.Stamp(Node.Services.Hybrid), session: default, RecordNote.Page.Span).Lsn;
        Commit();

        var pieces = Pieces(takesEdits: true);

        Assert.Equal([FeedStage.Reading, FeedStage.Copying], pieces.Select(piece => piece.Position.Stage));
        Assert.Equal(lsn.Value, pieces[1].Position.Lsn);
    }

    [Fact]
    public void A_note_with_edits_has_its_documented_bytes()
    {
        Run("rpush", "a", "1", "x", "2");
        Run("lrem", "a", "0", "x");

        using var records = Store.ReadCommitted(Store.LastLsn - 1);
        Assert.True(records.MoveNext());
        Assert.Contains("02" + "000000000000000000000000" + "01040061" + "4D02300278", Convert.ToHexString(records.Current.Payload));
    }

    private static string RandomCall(Random random)
    {
        var (key, other) = ($"KEYS[{random.Next(1, 4)}]", $"KEYS[{random.Next(1, 4)}]");
        string text = random.GetString("abcdefgh", random.Next(3) == 0 ? random.Next(200) : random.Next(10));
        return random.Next(14) switch
        {
            0 => $"'set', {key}, '{text}'",
            1 => $"'set', {key}, '{text}', 'keepttl'",
            2 or 3 => $"'setrange', {key}, {random.Next(200)}, '{text}'",
            4 => $"'append', {key}, '{text}'",
            5 => $"'setbit', {key}, {(8 * random.Next(300)) + 7}, {random.Next(2)}",
            6 => $"'bitfield', {key}, 'overflow', 'fail', 'incrby', 'u2', {(8 * random.Next(300)) + 6}, {random.Next(8)}",
            7 or 8 => $"'rename', {key}, {other}",
            9 => $"'copy', {key}, {other}, 'replace'",
            10 => $"'expire', {key}, 100000",
            11 => $"'persist', {key}",
            12 => $"'bitop', 'or', {key}, {other}, {key}",
            _ => $"'del', {key}",
        };
    }

    private static void Apply(Dictionary<string, (string Text, bool Expires)> copy, string[] change)
    {
        string key = change[1];
        switch (change[0])
        {
            case "set": copy[key] = (change[2], false); break;
            case "del": copy.Remove(key); break;
            case "copyfrom": copy[key] = copy[change[2][1..]]; break;
            case "pexpireat": copy[key] = (copy[key].Text, true); break;
            case "persist" when copy.TryGetValue(key, out var value): copy[key] = (value.Text, false); break;
            case "persist": break;
            default:
                Assert.Equal("setrange", change[0]);
                int start = int.Parse(change[2]), end = start + change[3].Length;
                string padded = copy[key].Text.PadRight(end, '\0');
                copy[key] = (padded[..start] + change[3] + padded[end..], copy[key].Expires);
                break;
        }
    }

    /// <summary>Since the last call: each with its operation, its key and its arguments.</summary>
    private List<string[]> Changes()
    {
        List<string[]> changes = [];
        List<ReadOnlyMemory<byte>> arguments = [];
        string key = "";
        for (var reader = new NoteReader(Assert.Single(Pieces(takesEdits: true)).Items); reader.TryNext(out var code, arguments);)
        {
            string[] words = [.. arguments.Select(argument => Encoding.ASCII.GetString(argument.Span))];
            if (code == NoteCode.Key) key = words[0][1..];
            else if (code != NoteCode.Write) changes.Add([$"{code}".ToLowerInvariant(), key, .. words]);
            arguments.Clear();
        }

        return changes;
    }

    private List<FeedPiece> Pieces(bool takesEdits)
    {
        using var records = new CommittedRecords(shard: 0, ReadVerdict.Done, _read, tag: null) { Commit = Store.CommitLsn };
        using (var log = Store.ReadCommitted(_read))
            while (log.MoveNext()) records.Add(log.Current, bytesExpected: 4096);
        var position = new FeedPosition(FeedStage.Reading, _read.Value);
        _read = records.Last;
        return new ElementReader { TakesEdits = takesEdits }.Read(records, position);
    }

    private void CreateSlot(string name, ReplicationSlotKind kind, bool skips = true)
    {
        var created = Store.AppendSlots(Core.Term, Store.Stamp(Node.Services.Hybrid), [SlotOperation.Create(name, kind)]);
        Commit();
        if (skips) _read = created;
    }
}
