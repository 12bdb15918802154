using System.Collections.Concurrent;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Snapshots;
using Xunit;

namespace Cluster.Shards.Tests.Followers.Snapshots;

// What copies cost the writers of a shard, and which copy a replica is given.
public sealed partial class ResyncTests
{
    [Fact, Trait("Tier", "2")]
    public async Task Writes_are_throttled_during_a_slow_resync_and_released_after_it()
    {
        using var shards = WithShortLog(settings => settings with { ThrottledWritersBytesPerSecond = 16 });
        var away = await LeaveBehind(shards);
        long passed = 0;
        // Only the manifest and one chunk arrive, so the receiver keeps asking.
        shards.Network.Passes = (_, to, message) =>
            to != away.Id || message is not SnapshotAnswer { Chunk: not null } || Interlocked.Increment(ref passed) <= 2;
        away.Start();
        await Until(() => away.Cell.Resync is { BytesTotal: > 0 });
        var writer = shards.Nodes.First(n => n != away).Client();
        await AwaitAssertAsync(
            async () =>
            {
                // Above the minimum rate, but too little to revoke the snapshot's pin, which would end the throttling.
                await writer.Set(0, "more", "0");
                Assert.Contains(shards.Nodes, n => n.Cell.Resyncs.WritersLimit < double.PositiveInfinity);
            },
            Patience, TimeSpan.FromMilliseconds(20));
        // Throttled writes still succeed.
        await writer.SetUntilAcknowledged(0, "more", "1");

        // The changes of a SQLite database's lease are not held. Each would otherwise wait 2 s for the one before it.
        var leader = await LeaderOf(shards);
        var log = new PageLog(leader.Router, "sqlite", "app");
        using (var lease = (await PageLogWriter.TryAcquireAsync(log, leader.Id, generation: 0, default))!)
        {
            long start = Environment.TickCount64;
            for (int i = 0; i < 8; i++) await lease.TouchAsync();
            Assert.InRange(Environment.TickCount64 - start, 0, 10_000);
            Assert.True(double.IsFinite(leader.Cell.Resyncs.WritersLimit));
            await log.AwaitAdmissionAsync(default).WaitAsync(Patience);
        }

        shards.Network.Passes = null;
        await Until(() => away.Cell.FullResyncs > 0 && shards.Nodes.All(n => double.IsPositiveInfinity(n.Cell.Resyncs.WritersLimit)));
        Assert.Contains(shards.Nodes, n => n.Cell.Resyncs.WritersThrottledMicros > 0);
        await writer.SetUntilAcknowledged(0, "first", "before");
        await ServesAll(shards, away);
    }

    [Fact]
    public async Task A_reconnected_replica_finds_its_leader_without_an_election_and_resyncs_from_the_log()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "before");
        var away = await FollowerOf(shards);
        await Until(() => away.Cell.State is ShardState.Replicating);
        long before = away.Cell.Resyncs.Partial;
        shards.Network.Isolate(away.Id);
        await Until(() => away.Cell.Leadership.Leader is null);
        await shards.Nodes.First(n => n != away).Client().SetUntilAcknowledged(0, "first", "while it was away");
        var leader = await LeaderOf(shards);
        int notices = 0;
        // The leader's first notice is lost, and so are the replica's vote requests.
        shards.Network.Passes = (from, to, message) =>
            message is LeaderNotice && to == away.Id ? Interlocked.Increment(ref notices) > 1 : message is not VoteRequest
                || from != away.Id;
        shards.Network.Reconnect(away.Id);
        Sys.EventStream.Publish(new PeerUp(leader.Id, ProcessId: 1));
        await Until(() => away.Cell.Resyncs.Partial > before || away.Cell.State == ShardState.Leading);
        Assert.Equal(0, away.Cell.FullResyncs);
    }

    [Fact]
    public async Task A_replica_that_is_past_a_snapshot_gets_a_newer_one()
    {
        using var shards = WithShortLog();
        var away = await LeaveBehind(shards);
        shards.Network.Reconnect(away.Id);
        var began = new ConcurrentDictionary<long, Guid>();
        shards.Network.Passes = (_, to, message) =>
        {
            if (to == away.Id && message is SnapshotAnswer { Chunk: { } chunk } answer)
            {
                var bytes = new byte[chunk.Length];
                chunk.CopyTo(bytes);
                if (SnapshotChunk.TryRead(bytes, out var read) && read.Position == SnapshotPosition.Start)
                    began[answer.Stream] = read.Snapshot;
            }

            return true;
        };
        long stream = 0;
        var first = await SnapshotFor(known: 0);
        // The snapshot ends at or below this.
        long known = shards.Nodes.Where(n => n != away).Max(n => n.Cell.CommitLsn);
        await shards.Nodes.First(n => n != away).Client().SetUntilAcknowledged(0, "second", "behind the first copy");
        Assert.NotEqual(first, await SnapshotFor(known));

        // Asks the current leader, which may change between attempts.
        async Task<Guid> SnapshotFor(long known)
        {
            long from = stream + 1;
            await UntilHolds(() =>
            {
                if (shards.Leader is { } leader)
                    shards.Network.PeersOf(away.Id).Send(
                        leader.Id, 0, new SnapshotRequest(++stream, Guid.Empty, SnapshotPosition.Start, 0, known));
                Assert.Contains(began.Keys, number => number >= from);
            });
            return began[began.Keys.Where(number => number >= from).Min()];
        }
    }

    [Fact]
    public async Task A_replica_that_may_have_lost_records_takes_a_new_incarnation_once_and_not_at_every_start()
    {
        var boots = new ConcurrentDictionary<string, Guid>();
        var shared = Guid.NewGuid();
        using var shards = new TestShards(
            Sys,
            nodes: 3,
            local: options => options with
            {
                Fsync = Cluster.Storage.Log.FsyncMode.Os,
                Environment = options.Environment with { BootId = boots.GetValueOrDefault(options.Folder, shared) },
            });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "before");
        var away = await FollowerOf(shards);
        await away.Kill();
        boots[away.ShardFolder] = Guid.NewGuid();
        long incarnation = await RestartAsVoter(1);
        Assert.Equal(incarnation, await RestartAsVoter(incarnation));

        async Task<long> RestartAsVoter(long atLeast)
        {
            if (away.Actor is not null) await away.Kill();
            away.Start();
            long found = 0;
            await Until(() => away.Cell.State is ShardState.Replicating or ShardState.Leading
                && shards.Leader?.Cell.Report.Replicas.FirstOrDefault(r => r.Node == away.Id) is { Role: not ShardRole.Learner } report
                && (found = report.Incarnation) >= atLeast && (atLeast > 1 || found > 1));
            return found;
        }
    }
}
