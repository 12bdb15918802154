using System.Threading.Channels;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Cluster.Actors.Peers;
using Cluster.Actors.Peers.Security;
using Cluster.Replication;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

// One end of a link, in an ActorSystem of its own.
public sealed partial class PeerLinkTests
{
    private sealed class Side
    {
        private readonly ActorSystem _system;
        private readonly IActorRef _gate;
        private readonly Channel<IShardMessage> _inbound = Channel.CreateUnbounded<IShardMessage>();

        public Side(
            Guid node, int port, ClusterLineage lineage, int shards, SharedSecrets secrets, FeatureRange levels, int requiredLevel,
            long? windowBytesMax)
        {
            Node = node;
            Secrets = secrets;
            _system = ActorSystem.Create("links", ConfigurationFactory.ParseString($$"""
                akka {
                  loglevel = ERROR
                  stdout-loglevel = OFF
                  loggers = ["Akka.Event.DefaultLogger"]
                  log-dead-letters = off
                  actor {
                    provider = remote
                    serializers {
                      frame = "Cluster.Actors.Peers.PeerFrameSerializer, Cluster.Actors"
                      control = "Cluster.Actors.Wire.ControlSerializer, Cluster.Actors"
                    }
                    serialization-bindings {
                      "Cluster.Actors.Peers.PeerFrame, Cluster.Actors" = frame
                      "Cluster.Actors.Wire.IControlMessage, Cluster.Actors" = control
                    }
                  }
                  # As in a node. With Akka's defaults, a connection that a stopping system has accepted and never closed holds up all
                  # messages to its successor for up to two minutes.
                  remote {
                    enabled-transports = ["akka.remote.sockets"]
                    sockets.transport-class = "Cluster.Actors.Remoting.SocketTransport, Cluster.Actors"
                    use-passive-connections = off
                    transport-failure-detector { heartbeat-interval = 1s, acceptable-heartbeat-pause = 3s }
                    retry-gate-closed-for = 100ms
                    log-remote-lifecycle-events = off
                    dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, maximum-frame-size = 4MiB, connection-timeout = 2s }
                  }
                }
                """));
            var address = ((ExtendedActorSystem)_system).Provider.DefaultAddress;
            Port = address.Port!.Value;
            Remote = new PeerAddress(node, $"node-{Port}", address);
            var inbound = _inbound;
            Peers.Register(7, _system.ActorOf(Props.Create(() => new Sink<ShardInbound>(m => inbound.Writer.TryWrite(m.Message)))));
            var events = Events;
            var listener = _system.ActorOf(Props.Create(() => new Sink<object>(m => events.Writer.TryWrite(m))));
            _system.EventStream.Subscribe(listener, typeof(PeerUp));
            _system.EventStream.Subscribe(listener, typeof(PeerLost));
            var settings = new PeerSettings
            {
                Lineage = lineage,
                Node = node,
                NodeName = Remote.Name,
                ProcessId = Random.Shared.NextInt64(),
                ShardCount = shards,
                Secrets = secrets,
                Levels = levels,
                RequiredLevel = () => requiredLevel,
                HeartbeatInterval = TimeSpan.FromMilliseconds(500),
            };
            if (windowBytesMax is { } bytes) settings = settings with { InFlightBytesMax = bytes };
            var parent = _system.ActorOf(Props.Create(() => new Parent(settings, Peers)), "node");
            _gate = parent;
        }

        public Guid Node { get; }

        public SharedSecrets Secrets { get; }

        public int Port { get; }

        public PeerAddress Remote { get; }

        public NodePeers Peers { get; } = new();

        public Channel<object> Events { get; } = Channel.CreateUnbounded<object>();

        public void Know(Side other) => _gate.Tell(new PeersChanged([other.Remote, Remote]));

        /// <summary>Puts a slow relay before this side's gate.</summary>
        public Task DelayHellos(TimeSpan delay) => _gate.Ask(delay, Limit);

        /// <summary>Says hello again and again in the name of that node, as one does that hears nothing.</summary>
        public void HearOnlyHellosOf(PeerAddress peer)
        {
            var hello = new Hello(
                PeerProtocolVersion.Current, ClusterId, 0, peer.Node, peer.Name, 1, Node, 1, Levels: FeatureRange.OfThisBuild);
            var (deaf, often) = (_system.ActorOf(Props.Create(() => new Sink<object>(Ignore))), TimeSpan.FromMilliseconds(100));
            _gate.Tell(new PeersChanged([peer, Remote]));
            _system.Scheduler.ScheduleTellRepeatedly(TimeSpan.Zero, often, _gate, hello, deaf);
        }

        public void FailGate() => _system.ActorSelection($"/user/node/{PeerGate.Name}").Tell(Kill.Instance);

        /// <summary>Waits for a link. On a machine that pauses, it may be lost and reopened first.</summary>
        public async Task Up()
        {
            while (await Events.Reader.ReadAsync().AsTask().WaitAsync(Limit) is not PeerUp)
            {
            }
        }

        /// <summary>Waits for two frames of an idle link. The first begins a handshake that is due, and the second follows it.</summary>
        public async Task SendsHeartbeats(Side to)
        {
            using var patience = new CancellationTokenSource(Limit);
            using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
            var link = Peers.Links.Of(to.Node);
            for (long wanted = link.FramesSent + 2; link.FramesSent < wanted;) await timer.WaitForNextTickAsync(patience.Token);
        }

        public async Task<IShardMessage> Next() => await _inbound.Reader.ReadAsync().AsTask().WaitAsync(Limit);

        public async Task<long> NextAck() => Assert.IsType<Ack>(await Next()).Echo;

        public Task<string> Warning(string containing)
        {
            var found = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
            var listener = _system.ActorOf(Props.Create(() => new Sink<LogEvent>(e => Matching(e, containing, found))));
            _system.EventStream.Subscribe(listener, typeof(LogEvent));
            return found.Task;
        }

        public async Task Stop() => await _system.Terminate().WaitAsync(Limit);

        private static readonly Action<object> Ignore = static _ => { };

        private static void Matching(LogEvent e, string containing, TaskCompletionSource<string> found)
        {
            if (e.Message.ToString()!.Contains(containing, StringComparison.Ordinal)) found.TrySetResult(e.Message.ToString()!);
        }
    }

    /// <summary>Puts the gate where nodes have it: /user/node/peers.</summary>
    private sealed class Parent : ReceiveActor
    {
        public Parent(PeerSettings settings, NodePeers peers)
        {
            var props = PeerGate.Props(settings, peers, new NodeClocks(new HybridClock(TimeProvider.System), process: 1));
            var gate = Context.ActorOf(props, PeerGate.Name);
            Receive<TimeSpan>(delay => Context.Stop(Context.WatchWith(gate, Tuple.Create(delay, Sender))));
            Receive<Tuple<TimeSpan, IActorRef>>(asked =>
            {
                gate = Context.ActorOf(props);
                asked.Item2.Tell(Context.ActorOf(Props.Create<Relay>(gate, asked.Item1), PeerGate.Name));
            });
            ReceiveAny(m => gate.Forward(m));
        }

        protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Restart);
    }

    private sealed class Relay(ICanTell target, TimeSpan delay) : UntypedActor
    {
        protected override void OnReceive(object message) => Context.System.Scheduler.ScheduleTellOnce(delay, target, message, Sender);
    }

    private sealed class Sink<T> : ReceiveActor
    {
        public Sink(Action<T> take) => Receive(take);
    }
}
