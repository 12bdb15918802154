using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Peers.Requests;
using Cluster.Actors.Peers.Security;
using Cluster.Replication.Rounds;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Wire;
using Purpose = Cluster.Actors.Peers.Security.LinkTranscript.Purpose;

namespace Cluster.Actors.Peers;

/// <summary>
/// One stream of multi-shard messages in each direction between two nodes. Delivery is at most once, and ordered while the link is up.
/// Nothing is persisted.
/// Connecting: handles hellos and drops outgoing messages, until the peer's hello arrives or the peer accepts ours.
/// Either end may start the handshake. With a shared secret both authenticate first (see <see cref="LinkTranscript"/>).
/// Connected: returns to Connecting after nine missed heartbeats, a rejection or an address change. A new peer process reconnects.
/// Invariants:
/// P1 A message is released exactly once: when it is encoded or dropped.
/// P2 Unacknowledged bytes ≤ the limit + an eighth for urgent messages + one frame. Heartbeats always pass, so a lost frame cannot close
/// the window permanently. So do the answers to read questions. Data gets only the <see cref="LinkWindow"/>.
/// P3 A message that is large for the link is sent as consecutive parts. A gap drops the parts received so far.
/// P4 Snapshot chunks wait until nothing else is queued, and only a few are unacknowledged at a time.
/// P5 With a shared secret, only frames sealed with the keys of a mutually authenticated handshake are delivered.
/// P6 Those keys end with their secret. The link then shakes hands again while it stays up, and is lost if that fails.
/// Links exist only within one lineage (ClusterLineage.L3), so messages need not carry it.
/// </summary>
internal sealed class PeerLink : UntypedActor, IWithTimers
{
    /// <summary>The maximum number of open challenges. An attacker can evict the peer's, which only makes the peer retry.</summary>
    private const int ChallengesMax = 8;

    /// <summary>
    /// The longest retry interval for an unreachable peer. An attempt costs one packet, and recovery should be noticed quickly.
    /// </summary>
    private static readonly TimeSpan UnreachableRetryMax = TimeSpan.FromMilliseconds(200);

    private readonly PeerSettings _settings;
    private readonly NodePeers _peers;
    private readonly LinkPort _port;
    private readonly LinkStatus _status;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private PeerAddress _address;
    private long _remoteProcess;
    private long _attempt;
    private readonly BackOff _backOff = new();
    private long _heardAt;

    /// <summary>The peer was reported broken (closed connection or timeout), and nothing has arrived since.</summary>
    private bool _broken;

    private bool _closed;
    private string _refusal = "";
    private readonly Queue<(IActorRef Asker, long Attempt, LinkTranscript Transcript)> _challenged = [];
    private bool _awaitsAnswer;
    private Guid _nonce;
    private LinkTranscript? _asking;

    /// <summary>When the link found that its secret was removed.</summary>
    private long? _outdatedAt;

    /// <summary>The newest keys at that time. Their successors may lose their secret too, before the old ones are dropped.</summary>
    private FrameSeal? _replaced;

    private readonly ItemReassembler _gathered = new();
    private readonly LinkSeals _seals = new();
    private readonly LinkClocks _readings;
    private readonly LinkSender _sender;
    private readonly List<VouchChange> _vouched = [];
    private readonly List<int> _doubtful = [];
    private NodePair _pair = null!;

    public PeerLink(PeerSettings settings, PeerAddress address, NodePeers peers, NodeClocks clocks)
    {
        _settings = settings;
        _address = address;
        _peers = peers;
        _port = new LinkPort(Self, settings.WaitingBytesMax);
        _status = peers.Links.Of(address.Node);
        _readings = new LinkClocks(clocks, settings, _status, () => _address.Name, _log);
        _sender = new LinkSender(settings, _port, _status, peers.Parked, clocks.Hybrid, _readings, _seals, Self);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Shards unpark after this long without a valid heartbeat, which is before their election timers expire.</summary>
    private long PatienceMicros => (long)(_settings.HeartbeatInterval * 2).TotalMicroseconds;

    public static Props Props(PeerSettings settings, PeerAddress address, NodePeers peers, NodeClocks clocks) =>
        Akka.Actor.Props.Create(() => new PeerLink(settings, address, peers, clocks)).WithDispatcher(BatchingExecutor.DispatcherId);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Wake: _sender.Pump(); break;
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
        _sender.Broker = _peers.Broker.Attach(_address.Node, _port.Wake);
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
        _sender.Broker.Lost();
        _status.Attach(null);
        if (_sender.Remote is not null)
        {
            _status.NoteLost();
            Context.System.EventStream.Publish(new PeerLost(_address.Node, "the link was stopped"));
        }

        _sender.Dispose();
        _seals.Drop();
    }

    private void Connect(IActorRef remote, long process, FrameSeal? seal)
    {
        _seals.Take(seal);
        _backOff.Cancel();
        _refusal = "";
        // Repeated hellos are no sign of life: a peer that hears nothing of this node sends them too, and confirms no frame.
        if (remote.Equals(_sender.Remote) && process == _remoteProcess) return;

        _heardAt = Environment.TickCount64;
        if (_sender.Remote is not null && process != _remoteProcess)
        {
            _status.NoteLost();
            Context.System.EventStream.Publish(new PeerLost(_address.Node, "its process has restarted"));
        }

        _status.NoteOpened();
        _sender.Remote = remote;
        _remoteProcess = process;
        _closed = _broken = false;
        _status.Process = _remoteProcess;
        Timers.Cancel("hello");
        _sender.Open();
        _pair.Reset(_peers.Parked.Now);
        ReachBroker();
        _log.Info("linked with {Node} ({Address})", _address.Name, _address.Remote);
        Context.System.EventStream.Publish(new PeerUp(_address.Node, process));
        _sender.SendFrame();
    }

    private void Lose(string reason)
    {
        _backOff.Cancel();
        if (_sender.Remote is not null)
        {
            _log.Info("lost {Node} ({Address}): {Cause}", _address.Name, _address.Remote, reason);
            _sender.Remote = null;
            _seals.Drop();
            _status.NoteLost();
            _sender.DropUnsent();
            _sender.Broker.Lost();
            Context.System.EventStream.Publish(new PeerLost(_address.Node, reason));
        }

        SayHello();
    }

    /// <summary>Much faster than a timeout: the operating system closes a dead process's connections immediately.</summary>
    private void OnDisassociated(DisassociatedEvent end)
    {
        if (_sender.Remote is null || _closed || !end.RemoteAddress.Equals(_address.Remote)) return;
        _closed = _broken = true;
        _status.Process = 0;
        _status.Requests.Lost();
        _sender.Broker.Lost();
        Context.System.EventStream.Publish(new PeerBroken(_address.Node, Closed: true));
        // If only the connection broke, sending reopens it.
        _sender.SendFrame();
    }

    private void OnHeartbeatTick()
    {
        CheckParked(PatienceMicros);
        _sender.Broker.Tick();
        _status.Requests.Tick();
        RenewSeals();
        if (_sender.Remote is null) return;
        if (!_broken && Environment.TickCount64 - _heardAt > _settings.HeartbeatInterval.TotalMilliseconds * 3)
        {
            _broken = true;
            _sender.Broker.Lost();
            Context.System.EventStream.Publish(new PeerBroken(_address.Node, Closed: false));
        }

        bool speaks = _pair.Speaks;
        if (speaks) _sender.AppendHeartbeat(_pair.Write(_settings.ProcessId, _peers.Parked.Now));
        if (Environment.TickCount64 - _heardAt > _settings.SilenceMax.TotalMilliseconds) Lose("silence");
        else if (speaks) _sender.SendFrame();
        else if (_sender.IsQuiet) _sender.SendFrame();
        else _sender.IsQuiet = true;
    }

    /// <summary>P6.</summary>
    private void RenewSeals()
    {
        if (!_seals.AreOutdated(_settings.Secrets))
        {
            _outdatedAt = null;
        }
        else if (_outdatedAt is null || (_seals.Newest != _replaced && !_settings.Secrets.StillHave(_seals.Newest!.Secret)))
        {
            (_outdatedAt, _replaced) = (Environment.TickCount64, _seals.Newest);
            BeginHandshake();
        }
        else if (Environment.TickCount64 - _outdatedAt > _settings.SilenceMax.TotalMilliseconds
            && !_seals.TryDropOutdated(_settings.Secrets))
        {
            Lose("its secret was removed");
        }
    }

    private void SayHello()
    {
        if (_sender.Remote is not null) return;
        BeginHandshake();
        var wait = _backOff.Next(_refusal, refused: _refusal.Length > 0);
        if (_refusal.Length == 0 && wait > UnreachableRetryMax) wait = UnreachableRetryMax;
        Timers.StartSingleTimer("hello", HelloTick.Instance, wait);
    }

    private void BeginHandshake()
    {
        _attempt++;
        _awaitsAnswer = false;
        _asking = null;
        _nonce = _settings.Secrets.AreNeeded ? LinkTranscript.NewNonce() : Guid.Empty;
        var hello = new Hello(
            PeerProtocolVersion.Current, _settings.Lineage.ClusterId, _settings.Lineage.Generation, _settings.Node, _settings.NodeName,
            _settings.ProcessId, _address.Node, _attempt, _settings.ShardCount, _settings.Lineage.Recovery, _nonce, _settings.Levels,
            _settings.RequiredLevel());
        Context.ActorSelection($"{_address.Remote}/user/node/{PeerGate.Name}").Tell(hello, Self);
    }

    /// <summary>The next connection may take another path.</summary>
    private void MeasureAnew()
    {
        _readings.Begin();
        _sender.Window = new LinkWindow(_settings);
    }

    private void OnMoved(PeerAddress address)
    {
        bool moved = !address.Remote.Equals(_address.Remote);
        _address = address;
        if (moved)
        {
            Lose($"it moved to {address.Remote}");
        }
        else if (_sender.Remote is null && _refusal.Length > 0)
        {
            // The topology changed, which may have removed the reason for the rejection.
            _backOff.Cancel();
            SayHello();
        }
    }

    /// <summary>
    /// Each hello voids the one before, and on a slow line the next leaves before the answer is here.
    /// Any answer shows that the peer is reachable, so one attempt then gets the time that it needs.
    /// </summary>
    private void AwaitHandshake(long answeredAttempt)
    {
        if (_sender.Remote is not null || _awaitsAnswer || _refusal.Length > 0) return;
        if (answeredAttempt != _attempt) SayHello();
        _awaitsAnswer = true;
        Timers.StartSingleTimer("hello", HelloTick.Instance, _settings.SilenceMax);
    }

    private void OnHello(Hello hello)
    {
        MeasureAnew();
        if (!_settings.Secrets.AreNeeded)
        {
            // Reply first: frames that overtook the reply would be dropped as coming from an unknown sender.
            Sender.Tell(new HelloAccepted(_settings.Node, _settings.ProcessId, hello.Attempt, Levels: _settings.Levels), Self);
            Connect(Sender, hello.ProcessId, seal: null);
            return;
        }

        var transcript = new LinkTranscript(
            PeerProtocolVersion.Current, _settings.Lineage, hello.FromNode, hello.ProcessId, hello.Nonce, _settings.Node,
            _settings.ProcessId, LinkTranscript.NewNonce());
        if (_challenged.Count == ChallengesMax) _challenged.Dequeue();
        _challenged.Enqueue((Sender, hello.Attempt, transcript));
        Sender.Tell(new HelloChallenge(_settings.ProcessId, hello.Attempt, transcript.AnswererNonce), Self);
    }

    private void OnChallenge(HelloChallenge message)
    {
        AwaitHandshake(message.Attempt);
        if (message.Attempt != _attempt || _nonce == Guid.Empty || !_settings.Secrets.AreNeeded) return;
        _asking = new LinkTranscript(
            PeerProtocolVersion.Current, _settings.Lineage, _settings.Node, _settings.ProcessId, _nonce, _address.Node, message.ProcessId,
            message.Nonce);
        Sender.Tell(new HelloProof(message.Attempt, Convert.ToHexString(_settings.Secrets.Prove(_asking.For(Purpose.AskerProof)))), Self);
    }

    private void OnProof(HelloProof message)
    {
        for (int i = _challenged.Count; i > 0; i--)
        {
            var challenged = _challenged.Dequeue();
            if (challenged.Attempt != message.Attempt || !challenged.Asker.Equals(Sender))
            {
                _challenged.Enqueue(challenged);
                continue;
            }

            var transcript = challenged.Transcript;
            if (ProvenBy(transcript.For(Purpose.AskerProof), message.Proof) is not { } secret)
            {
                Sender.Tell(new HelloRefused(HelloRefusal.Secret,
                    $"{_settings.NodeName} has a different shared secret: set the same cluster.secret on both", message.Attempt), Self);
                return;
            }

            Sender.Tell(new HelloAccepted(_settings.Node, _settings.ProcessId, message.Attempt,
                Convert.ToHexString(SharedSecrets.Prove(secret, transcript.For(Purpose.AnswererProof))), _settings.Levels), Self);
            Connect(Sender, transcript.AskerProcess, new FrameSeal(secret, transcript, isAsker: false));
            return;
        }
    }

    private void OnAccepted(HelloAccepted message)
    {
        AwaitHandshake(message.Attempt);
        if (message.Attempt != _attempt) return;
        MeasureAnew();
        if (_settings.RefusalOf(_address.Name, message.Levels) is { } tooOld)
        {
            if (_refusal != tooOld) _log.Error("no link with {Node} ({Address}): {Cause}", _address.Name, _address.Remote, tooOld);
            _refusal = tooOld;
            return;
        }

        if (!_settings.Secrets.AreNeeded)
        {
            Connect(Sender, message.ProcessId, seal: null);
        }
        else if (_asking is { } transcript && ProvenBy(transcript.For(Purpose.AnswererProof), message.Proof) is { } secret)
        {
            _asking = null;
            Connect(Sender, transcript.AnswererProcess, new FrameSeal(secret, transcript, isAsker: true));
        }
    }

    private void OnRefused(HelloRefused message)
    {
        if (message.Attempt != _attempt || _sender.Remote is not null) return;
        if (message.Reason == HelloRefusal.Unknown) return;
        if (_refusal != message.Text)
            _log.Error("{Node} ({Address}) rejected the link: {Cause}", _address.Name, _address.Remote, message.Text);
        _refusal = message.Text;
    }

    private byte[]? ProvenBy(byte[] transcript, string proof)
    {
        Span<byte> bytes = stackalloc byte[SharedSecrets.ProofBytes];
        bytes.Clear();
        // A malformed proof counts as a wrong one.
        if (proof.Length == 2 * SharedSecrets.ProofBytes) Convert.FromHexString(proof, bytes, out _, out _);
        return _settings.Secrets.Verify(transcript, bytes);
    }

    private void OnFrame(PeerFrame frame)
    {
        // Drop frames from an abandoned link or an earlier process of the peer.
        if (_sender.Remote is null || !Sender.Equals(_sender.Remote)) return;
        int length = _seals.Unseal(frame);
        if (length == 0) return;
        _heardAt = Environment.TickCount64;
        if (_broken)
        {
            _closed = _broken = false;
            _status.Process = _remoteProcess;
            ReachBroker();
            Context.System.EventStream.Publish(new PeerUp(_address.Node, _remoteProcess));
        }

        var reader = new WireReader(frame.Bytes.AsMemory(0, length));
        try
        {
            var header = PeerFrameHeader.Read(ref reader);
            _readings.OnHeader(header);
            _status.Received(frame.Bytes.Length, _peers.Parked.Now);
            if (_sender.Received != (header.Stream, header.SentBytes - frame.Bytes.Length)) _gathered.Clear();
            _sender.Received = (header.Stream, header.SentBytes);
            for (int i = 0; i < header.Items; i++) OnItem(ref reader);
            reader.End();
            _sender.Confirmed(header.EchoStream, header.EchoBytes);
        }
        catch (WireFormatException damaged)
        {
            _log.Error("dropped the rest of a frame from {Node}: {Cause}", _address.Name, damaged.Message);
        }

        // Confirm without waiting for the heartbeat when the peer may be filling its window.
        _sender.UnconfirmedBytes += frame.Bytes.Length;
        if (!_port.IsWakePending) _sender.Pump();
        if (_sender.UnconfirmedBytes >= LinkWindow.ConfirmBytes || _readings.IsAskedForReading) _sender.SendFrame();
    }

    private void OnItem(ref WireReader reader)
    {
        var kind = (PeerItemKind)reader.U8();
        int shard = reader.I32();
        var body = reader.Bytes();
        if (kind == PeerItemKind.NodeHeartbeat)
        {
            OnNodeHeartbeat(body);
            return;
        }

        if (kind == PeerItemKind.ClockReading)
        {
            _readings.OnReading(body);
            return;
        }

        if (kind == PeerItemKind.BrokerStream)
        {
            _sender.Broker.Receive(body);
            return;
        }

        if (kind == PeerItemKind.Part)
        {
            if (_gathered.Add(shard, body, out kind) is { IsEmpty: false } whole) Deliver(shard, kind, whole);
            return;
        }

        if (kind == PeerItemKind.StreamPiece) _status.Requests.Receive(StreamPiece.Read(body));
        else if (kind is PeerItemKind.ReadQuestion or PeerItemKind.ReadAnswer) OnRoundItem(shard, kind, body);
        else Deliver(shard, kind, body);
    }

    private void OnRoundItem(int shard, PeerItemKind kind, ReadOnlyMemory<byte> body)
    {
        if (_peers.Router is not { } router) return;
        var message = PeerItem.Read(kind, body);
        if (message is ReadQuestion question) _sender.Append(shard, router.Answer(shard, question));
        else router.Receive(_address.Node, shard, (ReadAnswer)message);
    }

    private void Deliver(int shard, PeerItemKind kind, ReadOnlyMemory<byte> body)
    {
        var target = _peers.ShardActor(shard);
        if (target is null) return;
        // A status report needs no action from the shard, so it stays parked.
        if (kind != PeerItemKind.ReplicaStatus) _peers.Parked.Disturb(shard);
        target.Tell(new ShardInbound(_address.Node, PeerItem.Read(kind, body)), Self);
    }

    private void ReachBroker()
    {
        _status.Requests.Reached(piece => _port.Put(0, piece));
        _sender.Broker.Reached();
    }

    private void OpenPair()
    {
        var self = Self;
        _pair = _peers.Parked.Open(_address.Node, () => self.Tell(ParkingNews.Instance, ActorRefs.NoSender));
    }

    private void OnParkingNews()
    {
        if (_sender.Remote is null) return;
        _sender.AppendHeartbeat(_pair.Write(_settings.ProcessId, _peers.Parked.Now));
        _sender.SendFrame();
    }

    private void OnNodeHeartbeat(ReadOnlyMemory<byte> body)
    {
        var heartbeat = NodeHeartbeat.Read(body);
        // Ignore a heartbeat from a process other than the linked one.
        if (heartbeat.Process != _remoteProcess) return;
        long now = _peers.Parked.Now;
        _vouched.Clear();
        if (!_pair.Take(heartbeat, now, _vouched)) return;
        foreach (var (shard, term) in _vouched) _peers.ShardActor(shard)?.Tell(new ShardVouched(_address.Node, term, now), Self);
    }

    /// <summary>Once per interval, and when the link is lost.</summary>
    private void CheckParked(long patienceMicros)
    {
        _doubtful.Clear();
        _pair.Doubtful(_peers.Parked.Now, patienceMicros, _doubtful);
        foreach (int shard in _doubtful) _peers.ShardActor(shard)?.Tell(ShardDoubted.Instance, Self);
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

    /// <summary>More shards are parked than the peer knows.</summary>
    private sealed class ParkingNews
    {
        public static readonly ParkingNews Instance = new();
    }
}
