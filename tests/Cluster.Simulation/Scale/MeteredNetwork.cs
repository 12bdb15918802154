using Akka.Actor;
using Cluster.Actors.Peers;
using Cluster.Actors.Wire;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Scale;

internal enum TrafficKind
{
    /// <summary>The frames of links and their handshakes.</summary>
    Links,
    Reports,
    Contacts,

    /// <summary>Whole topologies. The replicas of the meta shard also get them in frames.</summary>
    Topologies,
}

internal readonly record struct Traffic(long Messages, long Bytes)
{
    public static Traffic operator +(Traffic a, Traffic b) => new(a.Messages + b.Messages, a.Bytes + b.Bytes);

    public static Traffic operator -(Traffic a, Traffic b) => new(a.Messages - b.Messages, a.Bytes - b.Bytes);
}

/// <summary>A message with the size of its payload. Akka's envelope and the headers of TCP are not counted.</summary>
internal sealed record Sized(object Message, int Bytes);

/// <summary>Counts and delivers messages. A node sends one at a time at 1 Gbit/s. Nothing is lost while the receiver lives.</summary>
internal sealed class MeteredNetwork : IDisposable
{
    private const long DelayMicros = 200, BytesPerMicro = 125;

    private readonly EventLoop _loop;
    private readonly Traffic[] _sent = new Traffic[Enum.GetValues<TrafficKind>().Length];

    /// <summary>Only for the serializer. It has no remoting.</summary>
    private readonly ActorSystem _system = ActorSystem.Create("scale", "akka { loglevel = off, stdout-loglevel = off }");

    private readonly ControlSerializer _serializer;
    private Sized? _topology;

    public MeteredNetwork(EventLoop loop) => (_loop, _serializer) = (loop, new ControlSerializer((ExtendedActorSystem)_system));

    /// <summary>By <see cref="TrafficKind"/>.</summary>
    public Traffic[] Sent => [.. _sent];

    /// <summary>The most bytes that one node has sent within one second of the clock.</summary>
    public long PeakBytes { get; set; }

    public Sized Measure(IControlMessage message) => new(message, _serializer.ToBinary(message).Length);

    /// <summary>What a receiver decodes. All share one copy of an epoch.</summary>
    public Sized Measure(TopologyContent content)
    {
        if (_topology is { Message: TopologyCommitted known } && known.Content.Epoch == content.Epoch)
            return _topology;
        var message = new TopologyCommitted(content);
        byte[] bytes = _serializer.ToBinary(message);
        return _topology = new Sized(_serializer.FromBinary(bytes, _serializer.Manifest(message)), bytes.Length);
    }

    public void Send(ScaleNode from, ScaleNode to, IControlMessage message) => Send(from, to, Measure(message));

    public void Send(ScaleNode from, ScaleNode to, Sized sized) => Send(from, to, sized.Message, sized.Bytes);

    public void Send(ScaleNode from, ScaleNode to, object message, int bytes)
    {
        if (to.Machine.IsDead)
            return;
        _sent[(int)KindOf(message)] += new Traffic(1, bytes);
        ref var port = ref from.Port;
        long second = _loop.Now / 1_000_000;
        port = (Math.Max(port.BusyUntil, _loop.Now) + bytes / BytesPerMicro, second, bytes + (port.Second == second ? port.Bytes : 0));
        PeakBytes = Math.Max(PeakBytes, port.Bytes);
        _loop.After(port.BusyUntil + DelayMicros - _loop.Now, new Delivery(from, to, message));
    }

    public void Dispose() => _system.Dispose();

    private static TrafficKind KindOf(object message) => message switch
    {
        PeerFrame or Hello or HelloAccepted => TrafficKind.Links,
        ContactInfo or TopologyRequest or Announce => TrafficKind.Contacts,
        TopologyCommitted => TrafficKind.Topologies,
        _ => TrafficKind.Reports,
    };

    private sealed class Delivery(ScaleNode from, ScaleNode to, object message) : SimulationEvent
    {
        public override void Run()
        {
            if (!to.Machine.IsDead)
                to.Receive(from, message);
        }
    }
}
