using Akka.TestKit.Xunit2;
using Cluster.Actors.Slots;
using Cluster.Actors.Tests.Support;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Status;
using Cluster.Storage.Records;
using Cluster.Storage.Slots;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Actors.Tests.Slots;

/// <summary>The test plays the shard's actor, which serves the reads.</summary>
public sealed class ChangeFeedTests : TestKit
{
    private readonly ManualTimeProvider _time = new();
    private readonly NodeContext _node;
    private readonly ChangeFeed _feed;
    private int _slotCommands;
    private volatile bool _isCutOff;

    /// <summary>The timeout is shorter than the feed's own, so that it does not end a read in place of the code under test.</summary>
    public ChangeFeedTests() : base("akka.test.single-expect-default = 15s")
    {
        _node = new NodeContext
        {
            Contact = null!, BootstrapStore = null!, Clocks = null!, Host = null!, OpenShards = null!, Membership = null!,
            Time = _time, Shards = new DirectoryOnly(),
        };
        _node.ShardStarted(0, TestActor);
        var router = new ShardRouter(1, new ShardSettings(), _time);
        router.QueueOf(0).Attach(() => Confirm(router.QueueOf(0)));
        _feed = new ChangeFeed(_node, new SlotClient(router));
    }

    [Fact]
    public async Task A_read_ends_when_the_actor_that_has_it_is_stopped()
    {
        var reading = ReadAsync();
        await ExpectMsgAsync<ReadRecords>();
        _node.ShardEnded(0);
        Assert.True((await Assert.ThrowsAsync<ChangeFeedException>(() => reading.WaitAsync(RemainingOrDefault))).IsTransient);
    }

    [Fact]
    public async Task A_reader_that_confirms_nothing_shows_signs_of_life_within_a_short_idle_limit()
    {
        _node.Shards!.SlotPolicies.Current = new SlotPolicy { Others = new ReplicationSlotLimits(0, 0, IdleMicros: 4_000_000) };
        var reading = ReadAsync();
        await ExpectMsgAsync<ReadRecords>();
        _time.Advance(TimeSpan.FromSeconds(1));
        LastSender.Tell(new CommittedRecords(0, ReadVerdict.Done, Lsn.None, null), TestActor);

        Assert.Equal(TimeSpan.FromSeconds(1), (await ExpectMsgAsync<ReadRecords>()).Wait);
        Assert.Equal((1, false), (Volatile.Read(ref _slotCommands), reading.IsCompleted));
    }

    [Fact]
    public async Task A_feed_outlasts_an_election_but_ends_when_no_leader_answers()
    {
        var reading = ReadAsync();
        foreach (bool isCutOff in (bool[])[false, false, true])
        {
            await ExpectMsgAsync<ReadRecords>();
            _isCutOff = isCutOff;
            LastSender.Tell(new CommittedRecords(0, ReadVerdict.Done, Lsn.None, null), TestActor);
        }

        var end = await Assert.ThrowsAsync<ChangeFeedException>(() => reading.WaitAsync(RemainingOrDefault));
        Assert.True(end.IsTransient);
        Assert.Contains("reaches no leader", end.Message);
    }

    [Theory]
    [InlineData(ShardState.Leading, false)]
    [InlineData(ShardState.Replicating, true)]
    internal async Task A_position_that_the_log_does_not_reach_ends_the_feed(ShardState state, bool isTransient)
    {
        _node.Shards!.Directory[0].State = state;
        var reading = ReadAsync(after: new Lsn(100));
        for (int read = 0; read < 2; read++)
        {
            var request = await ExpectMsgAsync<ReadRecords>();
            LastSender.Tell(new CommittedRecords(0, ReadVerdict.Done, request.After, null) { Commit = new Lsn(7) }, TestActor);
        }

        var end = await Assert.ThrowsAsync<ChangeFeedException>(() => reading.WaitAsync(RemainingOrDefault));
        Assert.Equal(isTransient, end.IsTransient);
        Assert.Contains("the position 100 is after the last record of shard 0, 7", end.Message);
    }

    private Task<int> ReadAsync(Lsn after = default) => _feed.ReadPiecesAsync(0, "audit", after, default).CountAsync().AsTask();

    private void Confirm(ShardQueue queue)
    {
        for (queue.BeginDrain(); queue.TryTake(out var batch); batch.Complete())
        {
            Interlocked.Increment(ref _slotCommands);
            if (_isCutOff) batch.Replies.SetError(0, "CLUSTERDOWN no leader"u8);
            else batch.Replies.SetBulk(0, "1"u8);
        }
    }
}
