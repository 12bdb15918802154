using Akka.Event;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Merge;
using Xunit;

namespace Cluster.Shards.Tests.Followers.Snapshots;

/// <summary>A snapshot that is complete at a moment when the replica cannot install it.</summary>
[Trait("Tier", "2")]
public sealed class SnapshotOfferTests : ShardTestKit
{
    private volatile bool _hearsLongLog;
    private volatile bool _getsAllChunks;
    private volatile bool _isTruncating;

    [Fact]
    public async Task A_snapshot_that_arrives_during_a_truncation_is_dropped_if_the_new_leaders_log_suffices()
    {
        using var shards = new TestShards(Sys, nodes: 3, bufferBytes: 64 << 10, local: OnlyTheSecondKeepsItsLog,
            settings: s => s with { WriteTimeout = TimeSpan.FromSeconds(2), TickInterval = TimeSpan.FromMilliseconds(50) });
        var (shortLog, longLog, replica) = (shards.Nodes[0], shards.Nodes[1], shards.Nodes[2]);
        shards.StartAll();
        await LeaveBehindWithATail(shards, replica, shortLog);

        int chunks = 0, answers = 0;
        shards.Network.Passes = (from, to, message) =>
        {
            if (from != shortLog.Id && to != shortLog.Id && !_hearsLongLog) return false;
            if (to != replica.Id) return true;
            // The core learns late that its log was released. The truncation must wait for the next leader.
            if (from == shortLog.Id && message is PullAnswerMessage { Answer.Outcome: PullOutcome.Diverged }) return false;
            if (message is SnapshotAnswer { Chunk: not null }) return _getsAllChunks || Interlocked.Increment(ref chunks) <= 1;
            // One answer only, so that the log still ends before the snapshot at the next tick.
            return message is not PullAnswerMessage { Answer: { Outcome: PullOutcome.Records } answer }
                || answer.Last <= answer.After || Interlocked.Increment(ref answers) <= 1;
        };
        shards.Network.Reconnect(replica.Id);
        await Until(() => replica.Cell.Resync is { BytesTotal: > 0 });

        using var disk = new ManualResetEventSlim();
        replica.Files.FailingSyncs = path =>
        {
            if (!Path.GetFileName(path).Contains("cut", StringComparison.Ordinal)) return false;
            _isTruncating = true;
            return !disk.Wait(Patience);
        };
        _hearsLongLog = true;
        await Lead(longLog);
        await Until(() => _isTruncating);
        Sys.EventStream.Subscribe(TestActor, typeof(Info));
        _getsAllChunks = true;
        await FishForMessageAsync<Info>(line => $"{line.Message}".Contains("cannot be installed yet", StringComparison.Ordinal), Patience);
        disk.Set();

        await Until(() => replica.Cell.Resync is null || replica.Cell.State == ShardState.Fenced);
        shards.Network.Passes = null;
        await Until(() => replica.Cell.CommitLsn >= longLog.Cell.CommitLsn || replica.Cell.State == ShardState.Fenced);
        Assert.NotEqual(ShardState.Fenced, replica.Cell.State);
    }

    private static LocalShardOptions OnlyTheSecondKeepsItsLog(LocalShardOptions options) => options with
    {
        SegmentBytes = 64 << 10,
        WalKeepBytes = 128 << 10,
        Merge = options.Folder.Contains("node-2", StringComparison.Ordinal)
            ? new MergeOptions { Enabled = false }
            : new MergeOptions { MinBytes = 0, Ratio = 0.01, BytesPerSecond = 1L << 30, FileBytes = 1 << 20 },
    };

    private async Task LeaveBehindWithATail(TestShards shards, TestShardNode replica, TestShardNode leader)
    {
        await UntilHolds(async () =>
        {
            shards.Network.Reconnect(replica.Id);
            await Lead(replica);
            await replica.Client().SetUntilAcknowledged(0, "first", "1");
            shards.Network.Isolate(replica.Id);
            await replica.Client().Set(0, "tail", "1");
            Assert.True(replica.Cell.AppendedLsn > replica.Cell.CommitLsn);
        });
        await Lead(leader);
        string value = new('x', 16 << 10);
        await UntilHolds(async () =>
        {
            for (int i = 0; i < 40; i++) await leader.Client().SetUntilAcknowledged(0, $"k{i}", value);
            Assert.True(leader.Store.FirstLsn.Value > replica.Cell.AppendedLsn + 1);
        });
        await Lead(leader);
    }

    private Task Lead(TestShardNode node) => UntilHolds(async () =>
    {
        if (node.Cell.State == ShardState.Leading) return;
        await node.Client().One(0, batch => batch.Add(CommandKind.Transfer, node.Id.ToByteArray(bigEndian: true)));
        Assert.Equal(ShardState.Leading, node.Cell.State);
    });
}
