using System.Globalization;
using System.Text.Json;
using Cluster.Platform.Linux;
using Cluster.Scenarios.Harness;
using Cluster.Shards.Topology.Bootstrap;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Restores and unsafe recoveries of a cluster that moves its keys. Write number i sets key i % Keys to i.</summary>
[Trait("Tier", "3")]
public sealed class MoveArchiveScenarios(ITestOutputHelper output) : IDisposable
{
    private const int Keys = 200, SealedPhase = 3, ReadyPhase = 5;

    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("commands");
    private readonly List<(long Sent, long Acknowledged)> _writes = [];

    /// <summary>What the survivor's folder knows of a move from two shards to three.</summary>
    public enum Survives
    {
        Copying,
        OpenChildren,
        Finished,
        OnlyParents,
    }

    private static long Now => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    private string Url => Path.Combine(_folder.Path, "archive");

    [Fact]
    [Trait("Guarantee", "G41")]
    public async Task Restores_around_a_split_and_a_join_under_writes_have_each_key_as_it_was()
    {
        using var source = new Member("source", Path.Combine(_folder.Path, "source"), 0, $"cluster.archive.url={Url}",
            "cluster.archive.rpo-target=200ms", "cluster.keep-retired-shards=0s", "cluster.write-timeout=60s");
        string standby = Path.Combine(_folder.Path, "standby");
        try
        {
            await source.StartAsync();
            using var client = source.Connect();
            await WriteAsync(client, () => _writes.Count < Keys);
            long before = Now;
            await ArchiveCommand.HasCaughtUpAsync(source);
            await ArchiveCommand.SucceedsAsync("the standby has the first shard", _log, Follow(standby));
            foreach (string count in (string[])["3", "2"])
            {
                var move = ReshardAsync(source, count);
                await WriteAsync(client, () => !move.IsCompleted);
                await move;
            }

            await Poll.UntilAsync("the parents are gone", () => StatusWithAsync(client, "life=retired"));
            await ArchiveCommand.HasCaughtUpAsync(source);
            await source.KillAsync();
            output.WriteLine(await RunAsync("archive", "verify", "--from", Url));
            output.WriteLine(await RunAsync("archive", "list", "--from", Url));
            string changes = await RunAsync("archive", "find", "--from", Url, "--key", "k0", "--json");
            Assert.Equal((_writes.Count + Keys - 1) / Keys, JsonElement.Parse(changes).GetProperty("changes").GetArrayLength());

            long[] split = TimesOf(ReadyPhase, move: 1), join = TimesOf(ReadyPhase, move: 2);
            long copying = TimesOf(SealedPhase, move: 2)[0] - 500_000;
            foreach (long time in (long[])[before, split[^1] - 1, split[^1], copying, join[0], join[^1]])
            {
                string folder = Path.Combine(_folder.Path, $"at-{time}");
                await RunAsync("archive", "restore", "--from", Url, "--to", folder, "--time", $"{time}");
                await CompareAsync(folder, time, movesAgain: time == join[0]);
            }

            await RunAsync(["archive", .. Follow(standby)]);
            await RunAsync("archive", "open", "--data", standby);
            await CompareAsync(standby, Now, movesAgain: false);
        }
        catch
        {
            output.WriteLine(source.Log.Tail());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    [Theory]
    [InlineData(Survives.Copying, "move 1 is undone")]
    [InlineData(Survives.OpenChildren, "move 1 is finished")]
    [InlineData(Survives.Finished, "its keys are in the shards of move 1")]
    [InlineData(Survives.OnlyParents, "move 1 is undone")]
    public async Task The_survivor_of_an_unsafe_recovery_during_or_after_a_move_has_all_keys_and_can_move_them(Survives state, string text)
    {
        using var cluster = new ThreeNodes("cluster.shards=2");
        var survivor = cluster.All[0];
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await MoveAndKillAsync(cluster, state);
            string plan = await RunAsync("unsafe-recover", "--data", survivor.Folder, "--give-up", "node-2,node-3", "--accept-loss");
            output.WriteLine(plan);
            Assert.Contains(text, plan, StringComparison.Ordinal);
            await RunAsync("verify", "--data", survivor.Folder);
            await survivor.StartAsync();
            await CompareAsync(survivor, Now);
            using (var client = survivor.Connect())
                await Poll.UntilAsync("no move is under way", async () =>
                    await StatusWithAsync(client, "life=planned") ?? await StatusWithAsync(client, "state=sealed"));
            await ReshardAsync(survivor, "4");
            await CompareAsync(survivor, Now);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            output.WriteLine(_log.Tail());
            throw;
        }
    }

    public void Dispose() => _folder.Dispose();

    private static async Task<string?> StatusWithAsync(RespClient client, string part)
    {
        string text = (await client.AnswerAsync("CLUSTER", "RESHARD", "STATUS")).Text;
        return text.Contains(part, StringComparison.Ordinal) ? text : null;
    }

    private string[] Follow(string folder) => ["follow", "--from", Url, "--to", folder, "--once"];

    private Task<string> ReshardAsync(Member node, string count) => RunAsync("reshard", count, "--at", $"127.0.0.1:{node.RespPort}");

    private async Task MoveAndKillAsync(ThreeNodes cluster, Survives state)
    {
        var survivor = cluster.All[0];
        string topology = Path.Combine(survivor.Folder, "bootstrap.state");
        string[] children = [.. Enumerable.Range(2, 3).Select(shard => Path.Combine(survivor.Folder, $"shard-{shard:d4}"))];
        using var client = survivor.Connect();
        Assert.True((await client.AnswerAsync("CLUSTER", "POLICY", "all")).IsOk);
        await WriteAsync(client, () => _writes.Count < Keys);

        // At the slow rate, this value keeps the move from its end.
        foreach (string[] command in (string[][])[["SELECT", "1"], ["SET", "large", new string('x', 400_000)], ["SELECT", "0"]])
            Assert.True((await client.AnswerAsync(command)).IsOk);
        Assert.True((await client.AnswerAsync("CLUSTER", "RESHARD", "3", "RATE", "1KiB")).IsOk);
        await Poll.UntilAsync("the survivor has stored the move", () => children.All(Directory.Exists)
            && new BootstrapFile(new PosixFileLayer(), survivor.Folder).Load().Committed!.ShardCount == 5);
        byte[] moving = await File.ReadAllBytesAsync(topology);
        if (state != Survives.Copying)
        {
            Assert.True((await client.AnswerAsync("CLUSTER", "RESHARD", "3", "RATE", "0")).IsOk);
            await Resharding.Moves.FinishAsync(cluster, move: 1);
        }

        if (state != Survives.OnlyParents) await WriteAsync(client, () => _writes.Count < 2 * Keys);
        await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));
        if (state == Survives.OpenChildren) await File.WriteAllBytesAsync(topology, moving);
        if (state != Survives.OnlyParents) return;
        foreach (string child in children) Directory.Delete(child, recursive: true);
    }

    private async Task WriteAsync(RespClient client, Func<bool> goesOn)
    {
        while (goesOn())
        {
            long sent = Now;
            Assert.True((await client.CallAsync("SET", $"k{_writes.Count % Keys}", $"{_writes.Count}")).IsOk);
            _writes.Add((sent, Now));
        }
    }

    /// <summary>When the shards reached that phase, ascending.</summary>
    private long[] TimesOf(int phase, int move) =>
    [
        .. (from file in Directory.EnumerateFiles(Url, "*.side", SearchOption.AllDirectories)
            from range in JsonElement.Parse(File.ReadLines(file).First()).GetProperty("ranges").EnumerateArray()
            where range.TryGetProperty("phases", out _)
            from mark in range.GetProperty("phases").EnumerateArray()
            where mark.GetProperty("phase").GetInt32() == phase && mark.GetProperty("move").GetInt32() == move
            select mark.GetProperty("time").GetInt64()).Order(),
    ];

    private async Task CompareAsync(string folder, long time, bool movesAgain)
    {
        using var node = new Member(Path.GetFileName(folder), folder, 0);
        try
        {
            await node.StartAsync();
            await CompareAsync(node, time);
            if (!movesAgain) return;
            await ReshardAsync(node, "2");
            await CompareAsync(node, time);
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            throw;
        }
    }

    /// <summary>The node has a prefix of the writes: all that were acknowledged by then, and none that was sent later.</summary>
    private async Task CompareAsync(Member node, long time)
    {
        using var client = node.Connect();
        var values = new List<int>();
        for (int key = 0; key < Keys; key++)
            values.Add(int.Parse((await client.AnswerAsync("GET", $"k{key}")).Text, CultureInfo.InvariantCulture));
        Assert.Equal($"{Keys}", (await client.AnswerAsync("DBSIZE")).Text);
        int count = values.Max() + 1;
        Assert.Equal(Enumerable.Range(count - Keys, Keys), values.Order());
        Assert.InRange(count, _writes.Count(write => write.Acknowledged <= time), _writes.Count(write => write.Sent <= time));
        output.WriteLine($"{node.Name}: {count} of {_writes.Count} writes");
    }

    private async Task<string> RunAsync(params string[] arguments)
    {
        using var process = NodeProcess.Start(_log, arguments);
        int code = await process.ExitCodeAsync();
        string text = string.Join('\n', process.Output);
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: exit code {code}: {text} {string.Join('\n', process.Errors)}");
        return text;
    }
}
