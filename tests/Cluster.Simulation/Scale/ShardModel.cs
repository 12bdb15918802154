using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Scale;

/// <summary>Replaces the actor around a <see cref="ShardHost"/>. No fault is injected, so any error that it logs fails the run.</summary>
internal sealed class ShardModel : SimulationEvent, IShardMailbox, IShardLogger
{
    private const long TurnMicros = 5;

    private readonly ScaleWorld _world;
    private readonly ScaleNode _node;
    private readonly Queue<object> _mailbox = new();
    private bool _isScheduled;

    public ShardModel(ScaleWorld world, ScaleNode node, ShardServices services, LocalShard local)
    {
        (_world, _node, Local) = (world, node, local);
        Host = new ShardHost(services, local, this, this);
        Host.Start();
    }

    public ShardHost Host { get; }

    public LocalShard Local { get; }

    public void Post(object message)
    {
        _mailbox.Enqueue(message);
        if (!_isScheduled)
            _world.Loop.After(TurnMicros, this);
        _isScheduled = true;
    }

    public override void Run()
    {
        if (_node.Machine.IsDead)
            return;
        _isScheduled = false;
        for (int count = _mailbox.Count; count > 0; count--)
        {
            object message = _mailbox.Dequeue();
            if (!Host.Receive(message))
                _world.Fail($"{this} does not handle {message}");
        }
    }

    public void Write(Akka.Event.LogLevel level, Exception? cause, string template, params object?[] fields)
    {
        if (level == Akka.Event.LogLevel.ErrorLevel)
            _world.Fail($"{this}: {IShardLogger.TextOf(template, fields)}", cause);
    }

    public override string ToString() => $"shard {ShardId.TextOf(Local.Shard)} on {_node.Entry.Name}";
}
