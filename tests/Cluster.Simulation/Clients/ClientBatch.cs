using Cluster.Actors.Shards;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>A client connection to one process.</summary>
internal sealed class Connection(SimulatedWorld world, NodeProcess process)
{
    public long Id { get; } = world.NextId();

    public NodeProcess Process => process;

    public ConnectionSession Session { get; } = new() { Random = world.Clients.SessionRandom };

    /// <summary>Replies reach the client in this order.</summary>
    public Queue<ClientBatch> Pipeline { get; } = new();
}

/// <summary>Submits one batch to the product's router, as a connection does, and checks that it is completed exactly once.</summary>
/// <param name="done">Receives the batch with its replies, or null if the process died first.</param>
internal sealed class ClientBatch(SimulatedWorld world, Connection connection, int shard, CommandBatch batch, Action<CommandBatch?> done)
    : SimulationEvent, IBatchOwner
{
    /// <summary>Far more than lost messages and failovers cause.</summary>
    private const int ForwardsMax = 100;

    private int _forwards;
    private bool _isCombined;
    private bool _isSubmitting;

    public bool IsComplete { get; private set; }

    public CommandBatch Batch => batch;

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
        if (!connection.Process.MayRun(this) || (_isCombined = Combiner?.TryAdd(batch) == true))
            return;
        var queue = connection.Process.Router.QueueOf(shard);
        _isSubmitting = true;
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
            if (!batch.IsAnswered(i))
                world.Fail($"{replica}: completes a batch without a reply to command {i}");
        }

        bool isDirect = _isSubmitting && !batch.ReadOnly && !batch.IsRefused(0);
        world.Coverage.DirectReads += isDirect ? 1 : 0;
        if (isDirect || (batch.Progress.Order > 0 && replica.Current is not ShardInbound { Message: ForwardReply }))
            replica.Checker.Replies(batch);
        // Only a part that was submitted by itself has a stamp.
        world.Coverage.CombinedWrites += _isCombined && !batch.HasStamp ? 1 : 0;
        world.Coverage.CombinedWritesDeferred += _isCombined && batch.HasStamp ? 1 : 0;
        IsComplete = true;
        while (connection.Pipeline.TryPeek(out var first) && first.IsComplete)
            connection.Pipeline.Dequeue().Return();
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

    private void Return()
    {
        connection.Process.Unanswered.Remove(this);
        if (world.Options.SeamBug != SeamBug.ReorderedReadReturned)
            batch.RejectReorderedReads();
        Done(batch);
        batch.Release();
    }
}
