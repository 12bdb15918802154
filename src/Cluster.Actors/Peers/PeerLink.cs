using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Shards;
using Cluster.Actors.Time;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Peers;

/// <summary>
/// One stream of multi-shard messages in each direction between two nodes. Delivery is at most once, and ordered while the link is up.
/// Nothing is persisted.
/// Connecting: handles hellos and drops outgoing messages, until the peer's hello arrives or the peer accepts ours.
/// Connected: returns to Connecting after nine missed heartbeats, a rejection or an address change. A new peer process reconnects.
/// Invariants:
/// P1 A message is released exactly once: when it is encoded or dropped.
/// P2 Unacknowledged bytes ≤ the limit + an eighth for urgent messages + one frame. Heartbeats always pass, so a lost frame cannot close
/// the window permanently. Data gets only the <see cref="LinkWindow"/>.
/// P3 A message that is large for the link is sent as consecutive parts. A gap drops the parts received so far.
/// P4 Snapshot chunks wait until nothing else is queued, and only a few are unacknowledged at a time.
/// P5 With a shared secret, only frames sealed with the keys of a mutually authenticated handshake are delivered.
/// Links exist only within one lineage (ClusterLineage.L3), so messages need not carry it.
/// </summary>
public sealed partial class PeerLink : UntypedActor, IWithTimers
{
    /// <summary>
    /// The longest retry interval for an unreachable peer. An attempt costs one packet, and recovery should be noticed quickly.
    /// </summary>
    private static readonly TimeSpan UnreachableRetryMax = TimeSpan.FromMilliseconds(200);

    private readonly PeerSettings _settings;
    private readonly NodePeers _peers;
    private readonly NodeClocks _clocks;
    private readonly LinkPort _port;
    private readonly LinkStatus _status;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private PeerAddress _address;
    private IActorRef? _remote;
    private long _remoteProcess;
    private long _attempt;
    private readonly BackOff _backOff = new();
    private long _heardAt;

    /// <summary>The peer was reported broken (closed connection or timeout), and nothing has arrived since.</summary>
    private bool _broken;

    private bool _closed;

    private string _refusal = "";

    public PeerLink(PeerSettings settings, PeerAddress address, NodePeers peers, NodeClocks clocks)
    {
        _settings = settings;
        _address = address;
        _peers = peers;
        _clocks = clocks;
        _port = new LinkPort(Self, settings.WaitingBytesMax);
        _status = peers.Links.Of(address.Node);
        _window = new LinkWindow(settings, isConfirmedPromptly: false);
        _out = new WireWriter(settings.FrameBytesTarget * 2);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(PeerSettings settings, PeerAddress address, NodePeers peers, NodeClocks clocks) =>
        Akka.Actor.Props.Create(() => new PeerLink(settings, address, peers, clocks)).WithDispatcher(BatchingExecutor.DispatcherId);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Wake: Pump(); break;
            case PeerFrame frame: OnFrame(frame); break;
            case HeartbeatTick: OnHeartbeatTick(); break;
            case HelloTick: SayHello(); break;
            case Hello hello: OnHello(hello); break;
            case HelloChallenge challenge: OnChallenge(challenge); break;
            case HelloProof proof: OnProof(proof); break;
            case HelloAccepted accepted: OnAccepted(accepted); break;
            case HelloRefused refused: OnRefused(refused); break;
            case PeerAddress address: OnMoved(address); break;
            case DisassociatedEvent disassociatedEvent: OnDisassociated(disassociatedEvent); break;
            case ParkingNews: OnParkingNews(); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart()
    {
        _peers.Open(_address.Node, _port);
        _status.Attach(_port);
        OpenPair();
        _peerBroker = _peers.Broker.Attach(_address.Node, _port.Wake);
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        Timers.StartPeriodicTimer("heartbeat", HeartbeatTick.Instance, _settings.HeartbeatInterval);
        SayHello();
    }

    protected override void PostStop()
    {
        _peers.Close(_address.Node, _port);
        // In this order: a shard that parked after the check would never be woken.
        _pair.Close();
        CheckParked(patienceMicros: -1);
        _peerBroker.Lost();
        _status.Attach(null);
        if (_remote is not null)
        {
            _status.NoteLost();
            Context.System.EventStream.Publish(new PeerLost(_address.Node, "the link was stopped"));
        }

        _large.DropAll(_port);
        DropSeals();
        _out.Dispose();
    }

    private void OnMoved(PeerAddress address)
    {
        bool moved = !address.Remote.Equals(_address.Remote);
        _address = address;
        if (moved)
        {
            Lose($"it moved to {address.Remote}");
        }
        else if (_remote is null && _refusal.Length > 0)
        {
            // The topology changed, which may have removed the reason for the rejection.
            _backOff.Cancel();
            SayHello();
        }
    }

    private void Connect(IActorRef remote, long process, FrameSeal? seal)
    {
        TakeSeal(seal);
        _backOff.Cancel();
        _refusal = "";
        // Repeated hellos are no sign of life: a peer that hears nothing of this node sends them too, and confirms no frame.
        if (remote.Equals(_remote) && process == _remoteProcess) return;

        _heardAt = Environment.TickCount64;
        if (_remote is not null && process != _remoteProcess)
        {
            _status.NoteLost();
            Context.System.EventStream.Publish(new PeerLost(_address.Node, "its process has restarted"));
        }

        _status.NoteOpened();
        _remote = remote;
        _remoteProcess = process;
        _closed = _broken = false;
        _status.Process = _remoteProcess;
        Timers.Cancel("hello");
        OpenStream();
        ReachBroker();
        _log.Info("linked with {Node} ({Address})", _address.Name, _address.Remote);
        Context.System.EventStream.Publish(new PeerUp(_address.Node, process));
        SendFrame();
    }

    private void Lose(string reason)
    {
        _backOff.Cancel();
        if (_remote is not null)
        {
            _log.Info("lost {Node} ({Address}): {Cause}", _address.Name, _address.Remote, reason);
            _remote = null;
            DropSeals();
            _status.NoteLost();
            DropUnsent();
            _peerBroker.Lost();
            Context.System.EventStream.Publish(new PeerLost(_address.Node, reason));
        }

        SayHello();
    }

    /// <summary>Much faster than a timeout: the operating system closes a dead process's connections immediately.</summary>
    private void OnDisassociated(DisassociatedEvent end)
    {
        if (_remote is null || _closed || !end.RemoteAddress.Equals(_address.Remote)) return;
        _closed = _broken = true;
        _status.Process = 0;
        _status.Requests.Lost();
        _peerBroker.Lost();
        Context.System.EventStream.Publish(new PeerBroken(_address.Node, Closed: true));
        // If only the connection broke, sending reopens it.
        SendFrame();
    }

    private void OnHeartbeatTick()
    {
        CheckParked(PatienceMicros);
        _peerBroker.Tick();
        _status.Requests.Tick();
        if (_remote is null) return;
        if (!_broken && Environment.TickCount64 - _heardAt > _settings.HeartbeatInterval.TotalMilliseconds * 3)
        {
            _broken = true;
            _peerBroker.Lost();
            Context.System.EventStream.Publish(new PeerBroken(_address.Node, Closed: false));
        }

        bool speaks = _pair.Speaks;
        if (speaks) AppendHeartbeat();
        if (Environment.TickCount64 - _heardAt > _settings.SilenceMax.TotalMilliseconds) Lose("silence");
        else if (speaks) SendFrame();
        else if (_quietSinceTick) SendFrame();
        else _quietSinceTick = true;
    }

    /// <summary>The port's queue is no longer empty.</summary>
    internal sealed class Wake
    {
        public static readonly Wake Instance = new();
    }

    private sealed class HeartbeatTick
    {
        public static readonly HeartbeatTick Instance = new();
    }

    private sealed class HelloTick
    {
        public static readonly HelloTick Instance = new();
    }
}
