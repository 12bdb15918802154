using System.Collections.Immutable;
using Cluster.Actors.Time;
using Cluster.Storage.Time;

namespace Cluster.Simulation.Replicas;

// The product's agreement on time, over the simulated network. Records are stamped in cluster time; there are no clock records.
public sealed partial class SimulatedNode
{
    public const long SkewMaxMicros = 500_000;

    private const long ReadingMicros = 500_000;

    private ClockState? _savedClock;
    private (bool Agreed, bool Wrong, long Epoch) _clockNews;
    private int _boots = 1;

    public NodeClocks Clocks { get; private set; } = null!;

    public HybridClock Hybrid => Clocks.Hybrid;

    public bool IsTimeKnowable => _world.Clocks.IsTimeKnowable;

    private Guid Boot => new(_boots, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0);

    public void TakeReading(int from, ClockReading reading)
    {
        Clocks.Heard(_world.Nodes[from].Id, reading);
        NoteClocks();
        if (reading.Flags.HasFlag(ClockFlags.WantsAnswer))
            SendReading(from);
    }

    private void BeginClocks()
    {
        // Every other start follows a reboot, after which the steady clock says nothing of the time before.
        _boots += (Starts + Index) % 2;
        Clocks = new NodeClocks(new HybridClock(Clock, TimeSpan.FromMicroseconds(SkewMaxMicros)), Starts) { Planted = _world.Settings.Planted };
        if (_savedClock is not null)
            Clocks.Restore(_savedClock, Boot);
        _clockNews = (Clocks.IsAgreed, false, Hybrid.Leaps.Epoch);
        // An unsafe recovery takes the nodes that it gives up out of the topology.
        ImmutableArray<Guid> nodes = [.. _world.Nodes.Where(node => Lineage.Generation == 0 || node.Lineage == Lineage).Select(node => node.Id)];
        Clocks.SetNodes(Id, nodes, nodes, recordsAllowed: true);
        _world.Clocks.Counts(this, nodes);
        TickClocks();
    }

    private void TickClocks()
    {
        Clocks.Tick();
        NoteClocks();
        _world.Clocks.Check(this);
        _savedClock = Clocks.State(Boot) ?? _savedClock;
        for (int peer = 0; peer < _world.Nodes.Length; peer++)
        {
            if (peer != Index && _world.Nodes[peer].Lineage == Lineage)
                SendReading(peer);
        }

        _world.Loop.After(ReadingMicros, new NodeTimer(this, Starts, TickClocks));
    }

    private void SendReading(int peer)
    {
        Message message = _world.Network.Rent();
        (message.Kind, message.From, message.To) = (MessageKind.ClockReading, Index, peer);
        message.Hybrid = 0;
        message.Reading = Clocks.ReadingFor(_world.Nodes[peer].Id);
        _world.Network.Send(message);
    }

    private void NoteClocks()
    {
        var before = _clockNews;
        _clockNews = (Clocks.IsAgreed, Clocks.IsWrong, Hybrid.Leaps.Epoch);
        if (_clockNews == before)
            return;
        _world.Trace(this, $"clocks: agreed {Clocks.IsAgreed}, {Clocks.Verdict}, {Hybrid.Leaps}, off by {_world.Clocks.ErrorOf(this)} µs");
        _world.Coverage.LeapsFollowed += _clockNews.Epoch != before.Epoch ? 1 : 0;
        if (!before.Agreed && Clocks.IsFounded)
            _world.Clocks.Founded();
        if (_clockNews.Wrong && !before.Wrong)
            _world.Clocks.Accused(this);
        Give(static process => process.ClocksChanged());
    }
}
