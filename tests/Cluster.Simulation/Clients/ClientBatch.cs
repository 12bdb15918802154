using Cluster.Commands.Placement;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>Submits one batch to the product's router, as a connection does, and checks that it is completed exactly once.</summary>
/// <param name="done">Receives the batch with its replies, or null if the process died first.</param>
internal sealed class ClientBatch(SimulatedWorld world, Connection connection, int shard, CommandBatch batch, Action<CommandBatch?> done)
    : SimulationEvent, IBatchOwner
{
    /// <summary>Far more than lost messages and failovers cause.</summary>
    private const int ForwardsMax = 100;

    private int _forwards;
    private long _submittedAt;
    private bool _isCombined;
    private bool _isSubmitting;

    public bool IsComplete { get; private set; }

    public CommandBatch Batch => batch;

    public int Shard => shard;

    public Action<CommandBatch?> Done { get; set; } = done;

    public object Lane { get; set; } = connection;

    public SimulatedCombiner? Combiner { get; init; }

    public void Send()
    {
        batch.Owner = this;
        connection.Process.Unanswered.Add(this);
        connection.Pipeline.Enqueue(this);
        world.Bugs?.Submitting(this);
        Run();
    }

    public override void Run()
    {
        if (!connection.Process.MayRun(this) || TryDefer() || (_isCombined = Combiner?.TryAdd(batch) == true))
            return;
        var queue = connection.Process.Router.QueueOf(shard);
        _isSubmitting = true;
        _submittedAt = world.Loop.Now;
        bool isTaken = connection.Pipeline.Peek() == this ? queue.ReadOrSubmit(batch, out _) : queue.Submit(batch);
        _isSubmitting = false;
        if (isTaken && !IsComplete && batch.Progress.ReadBy is not null)
            world.Coverage.DirectReadsUnconfirmed++;
        if (isTaken)
            return;
        batch.RefuseUnanswered("TRYAGAIN the shard's queue is full"u8);
        batch.Complete();
    }

    public void Completed(CommandBatch completed)
    {
        var replica = connection.Process.Replicas[shard];
        if (IsComplete)
            world.Fail($"{replica}: completes a batch twice");
        for (int i = 0; i < batch.Count; i++)
        {
            if (!batch.Replies.IsAnswered(i))
                world.Fail($"{replica}: completes a batch without a reply to command {i}");
        }

        if (world.Options.Scenario == Scenario.Transfers && batch.Attempt is { MayBeAppended: true, IsExplicit: false })
            world.Fail($"{replica}: repeats a write after a leadership transfer");
        bool isDirect = _isSubmitting && !batch.ReadOnly && !batch.IsRefused(0);
        world.Coverage.DirectReads += isDirect ? 1 : 0;
        bool isRerouted = batch.Attempt.IsExplicit && world.Moves?.Checker.IsSealed(shard) == true;
        if (isDirect || (batch.Progress.Order > 0 && !isRerouted && replica.Current is not ShardInbound { Message: ForwardReply }))
            replica.Checker.Replies(batch);
        if (batch.Progress.ReadBy is not null)
            CheckRound(replica);
        // Only a part that was submitted by itself has a stamp.
        world.Coverage.CombinedWrites += _isCombined && !batch.Stamp.IsPresent ? 1 : 0;
        world.Coverage.CombinedWritesDeferred += _isCombined && batch.Stamp.IsPresent ? 1 : 0;
        world.Bugs?.Completing(this, connection.Process);
        IsComplete = true;
        connection.Advance();
    }

    public void Forwarded()
    {
        if (++_forwards > ForwardsMax)
            world.Fail($"{connection.Process.Replicas[shard]}: forwards one batch more than {ForwardsMax} times");
    }

    public void ConnectionLost() => Done(null);

    public override string ToString() =>
        $"\n  {connection.Process.Replicas[shard]}: no reply to {batch[0].Kind} of c{connection.Id}, READONLY {batch.ReadOnly}, "
        + $"submitted at {connection.Process.Node.Clock.ToVirtualTime(batch.Progress.SubmittedAt) / 1e6:F6}";

    public void Return()
    {
        connection.Process.Unanswered.Remove(this);
        Done(batch);
        batch.Release();
    }

    private void CheckRound(SimulatedReplica replica)
    {
        replica.Shard.Checker.Rounds.Confirmed(replica, _submittedAt);
        replica.Checker.Replies(batch);
    }

    /// <summary>With moves or failovers. It goes behind the connection's deferred commands, or past a shard that is gone.</summary>
    private bool TryDefer()
    {
        if ((world.Moves is null && world.Options.Scenario != Scenario.Failovers) || batch.Attempt.IsExplicit || batch.IsAdministrative)
            return false;
        batch.Allowance = ReplyAllowance.Of(connection.Chain, ReplyAllowance.BytesMax);
        bool isMoved = !connection.Process.Router.Map.Is(shard, ShardLife.Serving) && batch.Blocked is null;
        if (isMoved)
            world.Moves!.Checker.RoutedPast(shard);
        if (!isMoved && !connection.HasDeferred)
            return false;
        batch.Shard = shard;
        if (isMoved && world.Options.SeamBug == SeamBug.RerouteOvertakes)
            return connection.Process.Router.Resubmit(shard, batch);
        batch.Deferral.Begin(0);
        IsComplete = true;
        connection.Advance();
        return true;
    }
}
