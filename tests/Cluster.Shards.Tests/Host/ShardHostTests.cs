using Cluster.Commands.Placement;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Host;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Log;
using Cluster.Storage.Repair;
using Xunit;

namespace Cluster.Shards.Tests.Host;

public sealed class ShardHostTests : IDisposable, IBatchOwner
{
    private readonly ManualNode _node = new();
    private ShardHost _host;

    public ShardHostTests()
    {
        _host = new ShardHost(_node.Services, _node.Local, _node, _node);
        _host.Start();
        RunAll();
    }

    [Fact]
    public void A_leaders_notice_that_overtakes_the_end_of_a_removal_does_not_fence_the_shard()
    {
        var notice = new ShardInbound(ManualNode.Second, new LeaderNotice { Term = new Term(1), SentAt = 1 });
        _host.Receive(new ShardInbound(ManualNode.Second, new NotAMemberMessage(5, 1)));
        _host.Tick();
        _node.RunDiskWork();
        Assert.True(_node.Local.IsVacant);
        Assert.Null(_node.Local.HealthyStore);
        _host.Receive(notice);
        RunAll();
        _host.Receive(notice);
        RunAll();
        Assert.Null(_host.Failure);
        Assert.Equal(-1, _host.Core!.Incarnation);
    }

    [Fact]
    public void A_blocked_client_outlasts_the_actor_and_is_registered_by_the_next()
    {
        Replace();
        var (queue, batch) = (_node.Services.Router.QueueOf(0), CommandBatch.Rent());
        var call = new BlockedCall(queue, timeoutMillis: 0);
        batch.Add(CommandKind.CountReplicas);
        (batch.Owner, batch.Blocked) = (this, call);
        Assert.True(queue.Submit(batch));
        RunAll();

        Replace();
        _host.Receive(new ShardInbound(ManualNode.Second, new LeaderNotice { Term = new Term(1), SentAt = 1 }));
        RunAll();
        Assert.False(call.IsDone);
        Assert.Contains(_node.Sent, sent => sent.Message is ForwardRequest request && request.Batch.Owner == call);

        void Replace()
        {
            _host.Stop();
            _host = new ShardHost(_node.Services with { HasSuccessor = () => true }, _node.Local, _node, _node);
            _host.Start();
            RunAll();
        }
    }

    [Fact]
    public void A_blocked_client_of_a_dropped_shard_goes_to_the_child_before_that_runs()
    {
        var router = _node.Services.Router;
        var call = DropShardUnder(batch => TestClient.AddCall(batch, "blpop", "jobs", "0"));
        Assert.False(call.IsDone);
        Assert.Equal(1, router.QueueOf(router.Map.ShardOf(0, "jobs"u8)).Count);
    }

    [Fact]
    public void A_wait_for_the_replicas_of_a_dropped_shard_ends()
    {
        Assert.True(DropShardUnder(batch => batch.Add(CommandKind.CountReplicas)).IsDone);
    }

    [Fact]
    public void A_node_without_a_replica_never_names_itself_as_the_leader()
    {
        _host.Receive(new ShardInbound(ManualNode.Second, new NotAMemberMessage(5, 1)));
        _host.Tick();
        RunAll();
        var outdated = new ForwardReply(0, 0, ForwardOutcome.Refused, term: 5, ManualNode.Self, batch: null, replies: default);
        _host.Receive(new ShardInbound(ManualNode.Second, outdated));

        _host.Receive(new ShardInbound(ManualNode.Third, new ForwardRequest(stream: 1, number: 1, term: 5, CommandBatch.Rent())));

        Assert.Equal(Guid.Empty, _node.LastSent<ForwardReply>().Leader);
    }

    [Fact]
    public void The_wait_before_a_reopening_doubles_with_each_storage_failure()
    {
        foreach (int seconds in (int[])[1, 2, 4])
        {
            _host.Receive(new FlushFailed(new IOException("disk")));
            Assert.Equal(ShardState.Fenced, StateAfter(seconds - 0.25));
            Assert.Equal(ShardState.CatchingUp, StateAfter(0.5));
        }
    }

    [Fact]
    public void A_replica_that_a_bug_has_fenced_is_reopened_after_a_growing_pause_and_keeps_its_term()
    {
        _host.Receive(new ShardInbound(ManualNode.Second, new LeaderNotice { Term = new Term(7), SentAt = 1 }));
        RunAll();
        var state = _node.Local.LoadState();
        foreach (int seconds in (int[])[1, 2, 4])
        {
            var store = _node.Local.Store;
            _host.Receive(new ShardInbound(ManualNode.Second, null!));
            Assert.NotNull(_host.Failure);
            Assert.Equal(ShardState.Fenced, StateAfter(seconds - 0.25));
            Assert.Equal(ShardState.CatchingUp, StateAfter(0.5));
            Assert.NotSame(store, _node.Local.Store);
            Assert.Equal((new Term(7), state), (_host.Core!.Term, _node.Local.LoadState()));
        }
    }

    [Fact]
    public void A_store_that_failed_between_two_hosts_is_reopened_before_a_replica_runs()
    {
        _host.Stop();
        ((ILogListener)_node.Local).FlushFailed(new IOException("disk"));
        _host = new ShardHost(_node.Services, _node.Local, _node, _node);
        _host.Start();
        while (_node.Mailbox.TryDequeue(out object? message))
        {
            _host.Receive(message);
            Assert.Null(_host.Core);
        }

        Assert.Equal(ShardState.Fenced, _node.Cell.State);
        Assert.Equal(ShardState.CatchingUp, StateAfter(1.25));
    }

    [Fact]
    public void The_next_host_keeps_the_incarnation_that_ended_a_doubt()
    {
        _node.Local.Store.AppendNoOp(new Term(1), 1);
        _node.Local.SaveState(new ReplicaState(new Term(1), null, 1));
        _host.Stop();
        _node.Mailbox.Clear();
        _ = _node.Local.ReopenAsync(new Repair());
        StartNextHost();
        Assert.Equal(-1, _host.Core!.Incarnation);

        _host.Receive(new ShardInbound(ManualNode.Second, new LeaderNotice { Term = new Term(1), SentAt = 1 }));
        RunAll();
        var pull = _node.LastSent<Pull>();
        var answer = new PullAnswer
        {
            Number = pull.Number, Term = pull.Term, After = pull.After, Last = pull.After, SentAt = 2,
            Outcome = PullOutcome.NotRegistered, Incarnation = 2,
        };
        _host.Receive(new ShardInbound(ManualNode.Second, new PullAnswerMessage(answer, bytes: null)));
        RunAll();
        Assert.Equal(2, _host.Core!.Incarnation);

        _host.Stop();
        StartNextHost();
        Assert.Equal(2, _host.Core!.Incarnation);
    }

    [Fact]
    public void A_sole_voter_that_served_after_a_repair_keeps_its_vote_when_the_shard_has_grown()
    {
        _node.Local.SaveState(new ReplicaState(new Term(1), null, 1));
        RestartWith(new Configuration(Lsn.None, [new(ManualNode.Self, 1)], []), new Repair());
        Assert.Equal(1, _host.Core!.Incarnation);

        RestartWith(_node.Local.Initial, new Reopening.AsItIs());
        Assert.Equal((3, 1), (_host.Core!.Configuration.Voters.Length, _host.Core.Incarnation));
    }

    [Fact]
    public void A_queue_that_never_empties_has_one_wake_in_the_mailbox()
    {
        var queue = _node.Services.QueueOf(0)!;
        for (int turn = 0; turn < 3; turn++)
        {
            while (queue.Count < 300)
            {
                var batch = CommandBatch.Rent();
                batch.Add(CommandKind.Set, "k"u8, "v"u8);
                batch.Owner = this;
                Assert.True(queue.Submit(batch));
            }

            Assert.Single(_node.Mailbox.OfType<Wake>());
            for (int left = _node.Mailbox.Count; left > 0; left--) _host.Receive(_node.Mailbox.Dequeue());
            Assert.InRange(queue.Count, 1, 299);
        }

        RunAll();
        Assert.Equal(0, queue.Count);
    }

    void IBatchOwner.Completed(CommandBatch batch) => batch.Release();

    public void Dispose() => _node.Dispose();

    private BlockedCall DropShardUnder(Action<CommandBatch> addCommand)
    {
        var (router, batch) = (_node.Services.Router, CommandBatch.Rent());
        var call = new BlockedCall(router.QueueOf(0), timeoutMillis: 0);
        _host.Stop();
        _host = new ShardHost(_node.Services with { HasSuccessor = () => true }, _node.Local, _node, _node);
        _host.Start();
        addCommand(batch);
        (batch.Owner, batch.Blocked) = (this, call);
        Assert.True(router.QueueOf(0).Submit(batch));
        RunAll();

        router.Adopt(router.Map.WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]).Finished.Without(0));
        _host.Stop();
        Assert.False(call.IsDone);
        BlockedClients.PassOn(router, gone: 0);
        return call;
    }

    private void RestartWith(Configuration configuration, Reopening reopening)
    {
        _host.Stop();
        byte[] payload = new byte[ConfigurationCodec.Size(configuration)];
        ConfigurationCodec.Write(configuration, payload);
        _node.Local.Store.AppendConfiguration(_node.Local.LoadState().Term, 1, payload);
        _ = _node.Local.ReopenAsync(reopening);
        _node.Mailbox.Clear();
        StartNextHost();
    }

    private void StartNextHost()
    {
        _host = new ShardHost(_node.Services, _node.Local, _node, _node);
        _host.Start();
        RunAll();
    }

    private ShardState StateAfter(double seconds)
    {
        _node.Advance(seconds);
        _host.Tick();
        RunAll();
        return _node.Cell.State;
    }

    private void RunAll()
    {
        do
        {
            while (_node.Mailbox.TryDequeue(out object? message)) Assert.True(_host.Receive(message));
            _node.RunDiskWork();
        }
        while (_node.Mailbox.Count > 0);
    }

    /// <summary>A rebuilt state file marks the replica as in doubt.</summary>
    private sealed record Repair : Reopening
    {
        public override void Prepare(LocalShard shard)
        {
            shard.Options.Environment.Files.Delete(Path.Combine(shard.Options.Folder, "shard.state"));
            LogRepair.Run(shard.Options.Environment, shard.Options.Folder, acceptLoss: false);
        }
    }
}
