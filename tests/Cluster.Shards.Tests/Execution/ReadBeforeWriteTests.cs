using Cluster.Platform.Threading;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Merge;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>Commands that make a new value out of one that is on the disk only.</summary>
public sealed class ReadBeforeWriteTests : ShardTestKit
{
    [Fact]
    public async Task A_command_that_waits_for_the_disk_holds_up_only_its_own_connection()
    {
        using var shards = await WithColdValues(nodes: 1);
        var client = shards.Nodes[0].Client();
        using var gate = new Gate(shards.Nodes[0].Workers);

        var first = client.Submit(0, b =>
        {
            b.Add(CommandKind.Set, "hot"u8, "1"u8);
            b.Add(CommandKind.Get, "n0"u8);
            b.Arguments.AddWithNumber(CommandKind.Increment, "n0"u8, 1);
            b.Add(CommandKind.Append, "n1"u8, "x"u8);
            b.Add(CommandKind.Get, "n1"u8);
            b.Arguments.AddWithNumber(CommandKind.Increment, "hot"u8, 1);
        });
        var second = client.Submit(0, b =>
        {
            b.Arguments.AddWithNumber(CommandKind.Increment, "n0"u8, 10);
            b.Add(CommandKind.Get, "hot"u8);
            b.Add(CommandKind.GetDelete, "n2"u8);
            b.Add(CommandKind.Exists, "n2"u8);
        });
        var third = client.Submit(0, b => b.Add(CommandKind.Get, "n0"u8));
        // Another client is not held up, and its write is not lost.
        Assert.Equal("OK", await shards.Nodes[0].Client().Set(0, "n1", "other"));
        Assert.False(first.IsCompleted || second.IsCompleted || third.IsCompleted);
        gate.Open();

        Assert.Equal(["OK", "100", "101", "6", "otherx", "2"], await first);
        Assert.Equal(["111", "2", "102", "0"], await second);
        Assert.Equal(["111"], await third);
    }

    [Fact]
    public async Task A_value_in_the_page_cache_does_not_wait_for_the_disk_queue()
    {
        using var shards = await WithColdValues(nodes: 1);
        using var gate = new Gate(shards.Nodes[0].Workers);
        shards.Nodes[0].Files.AreCached = true;
        string[] replies = await shards.Nodes[0].Client().Submit(0, b =>
        {
            b.Add(CommandKind.Get, "n0"u8);
            b.Arguments.AddWithNumber(CommandKind.Increment, "n0"u8, 1);
            b.Add(CommandKind.Append, "n1"u8, "x"u8);
        });
        Assert.Equal(["100", "101", "4"], replies);
    }

    [Fact]
    public async Task Concurrent_increments_of_values_on_disk_are_all_applied()
    {
        using var shards = await WithColdValues(nodes: 3);
        long acknowledged = 0, unknown = 0;
        await Task.WhenAll(Enumerable.Range(0, 6).Select(async c =>
        {
            var client = shards.Nodes[c % 3].Client();
            byte[] filler = new byte[8 << 10];
            for (int i = 0; i < 20; i++)
            {
                string[] replies = await client.Submit(0, b =>
                {
                    b.Arguments.AddWithNumber(CommandKind.Increment, TestClient.Bytes($"n{(c + i) % 10}"), 1);
                    b.Add(CommandKind.Set, TestClient.Bytes($"f{c}-{i}"), filler);
                });
                if (long.TryParse(replies[0], out _)) Interlocked.Increment(ref acknowledged);
                else if (replies[0].StartsWith("UNKNOWN", StringComparison.Ordinal)) Interlocked.Increment(ref unknown);
            }
        }));

        long sum = 0;
        for (int i = 0; i < 10; i++) sum += long.Parse(await shards.Nodes[0].Client().GetUntilAnswered(0, $"n{i}")) - 100 - i;
        Assert.InRange(sum, acknowledged, acknowledged + unknown);
    }

    [Fact]
    public async Task A_command_that_waits_for_the_disk_gets_a_reply_when_the_shard_stops()
    {
        using var shards = await WithColdValues(nodes: 1);
        var client = shards.Nodes[0].Client();
        using var gate = new Gate(shards.Nodes[0].Workers);
        var partly = client.Submit(0, b =>
        {
            b.Add(CommandKind.Set, "a"u8, "1"u8);
            b.Arguments.AddWithNumber(CommandKind.Increment, "n0"u8, 1);
        });
        var behind = client.Submit(0, b => b.Arguments.AddWithNumber(CommandKind.Increment, "n1"u8, 1));
        Assert.Equal("OK", await shards.Nodes[0].Client().Set(0, "b", "1"));
        await shards.Nodes[0].StopActor();

        string[] replies = await partly;
        Assert.StartsWith("UNKNOWN outcome unknown, shard=0", replies[0], StringComparison.Ordinal);
        Assert.StartsWith("TRYAGAIN", replies[1], StringComparison.Ordinal);
        Assert.StartsWith("CLUSTERDOWN", (await behind)[0], StringComparison.Ordinal);
        gate.Open();
    }

    [Fact]
    public async Task A_command_that_waits_for_a_stalled_disk_times_out_without_effect()
    {
        using var shards = await WithColdValues(nodes: 1, settings: s => s with { WriteTimeout = TimeSpan.FromSeconds(1) });
        var client = shards.Nodes[0].Client();
        using var gate = new Gate(shards.Nodes[0].Workers);
        string[] replies = await client.Submit(0, b =>
        {
            b.Arguments.AddWithNumber(CommandKind.Increment, "new"u8, 1);
            b.Arguments.AddWithNumber(CommandKind.Increment, "n0"u8, 1);
        });
        Assert.Equal("1", replies[0]);
        Assert.StartsWith("TRYAGAIN", replies[1], StringComparison.Ordinal);
        gate.Open();
        Assert.Equal("100", await client.GetUntilAnswered(0, "n0"));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_read_whose_value_was_merged_meanwhile_never_shows_a_later_write_of_its_connection(int nodes)
    {
        // A new leader or a repeated write would need the worker that the test keeps, so a busy machine must cause neither.
        static ShardSettings Patient(ShardSettings usual) =>
            usual with { ElectionTimeout = TimeSpan.FromSeconds(5), WriteTimeout = Patience };
        using var shards = new TestShards(Sys, nodes, Patient, bufferBytes: 64 << 10, local: options => options with
        {
            SegmentBytes = 64 << 10,
            WalKeepBytes = 64 << 10,
            Merge = new MergeOptions { MinBytes = 0, Ratio = 0.01, BytesPerSecond = 1L << 30, FileBytes = 1 << 20 },
        });
        shards.StartAll();
        await Prepare(shards.Nodes[0].Client());
        var leader = await LeaderOf(shards);
        using var gate = new Gate(leader.Workers);
        var client = shards.Nodes.First(node => nodes == 1 || node != leader).Client();
        client.Session = new ConnectionSession();
        var read = client.Submit(0, b =>
        {
            b.Add(CommandKind.Get, "n0"u8);
            b.Add(CommandKind.Get, "n1"u8);
            b.Add(CommandKind.Set, "n0"u8, "later"u8);
        });
        var behind = client.Set(0, "n1", "later");
        // The mark follows those writes in the log. The log is then merged and released past it.
        var writer = leader.Client();
        await writer.SetUntilAcknowledged(0, "mark", "1");
        long mark = leader.Cell.AppendedLsn;
        string filler = new('g', 8 << 10);
        for (int i = 0; leader.Store.FirstLsn.Value <= mark && i < 20_000; i++)
            await writer.SetUntilAcknowledged(0, $"filler{i % 20}", filler);
        gate.Open();

        string[] replies = await read;
        Assert.All(replies[..2], reply => Assert.True(reply is "100" or "101" || TestClient.IsRefusal(reply), reply));
        Assert.Equal(["OK", "OK"], [replies[2], await behind]);
    }

    private async Task<TestShards> WithColdValues(int nodes, Func<ShardSettings, ShardSettings>? settings = null)
    {
        var shards = new TestShards(Sys, nodes, settings, bufferBytes: 64 << 10);
        shards.StartAll();
        await Prepare(shards.Nodes[0].Client());
        return shards;
    }

    /// <summary>n0 to n9 hold 100 to 109, and their bytes are in no buffer any more.</summary>
    internal static async Task Prepare(TestClient client)
    {
        for (int i = 0; i < 10; i++) await client.SetUntilAcknowledged(0, $"n{i}", $"{100 + i}");
        string filler = new('f', 8 << 10);
        for (int i = 0; i < 60; i++) await client.SetUntilAcknowledged(0, $"filler{i}", filler);
    }

    /// <summary>Keeps the only reader thread until it is opened.</summary>
    public sealed class Gate : IBlockingWork, IDisposable
    {
        private readonly ManualResetEventSlim _open = new();
        private readonly ManualResetEventSlim _entered = new();

        internal Gate(IBlockingWorkers workers, bool scans = false)
        {
            Assert.True(scans ? workers.TryRunScan(this) : workers.TryRun(this));
            Assert.True(_entered.Wait(Patience));
        }

        public void Open() => _open.Set();

        public void Run()
        {
            _entered.Set();
            _open.Wait();
        }

        public void Dispose() => Open();
    }
}
