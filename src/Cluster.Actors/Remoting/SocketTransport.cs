using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Peers;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Remoting;

/// <summary>
/// Akka remoting over TCP sockets (docs/formats/remoting.md). Remoting sees a connection only after TLS and the greetings.
/// A failure ends its own connection and nothing else. Between its start and its stop it does not use the runtime's pool, so each wait
/// begins in an <see cref="AwaitScope"/> and ends by an <see cref="AsyncSignal"/>.
/// </summary>
internal sealed class SocketTransport : Transport
{
    /// <summary>Accepted connections that have not greeted yet. One more closes the oldest, so strangers cannot keep a node out.</summary>
    internal const int GreetingsMax = 128;

    /// <summary>A node has two for each peer.</summary>
    private const int AssociationsMax = 1024;

    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Remoting dials again soon after it hears of a failure, and a TLS handshake is costly.</summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(2);

    private readonly TransportSettings _settings;
    private readonly TcpSockets _sockets;
    private readonly BufferBudget _budget;
    private readonly RemotingTls? _tls;
    private readonly ILoggingAdapter _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly RepeatFilter _strangers = new(TimeSpan.FromMinutes(10));
    private readonly RepeatFilter _peers = new(TimeSpan.FromHours(1));
    private readonly List<Stream> _greeting = [];

    /// <summary>
    /// Addresses that did not answer the last greeting. They have to greet first: protocol 1 logs each greeting that it refuses.
    /// </summary>
    private readonly HashSet<Address> _unanswered = [];

    private IDisposable? _loops;
    private FrameTickets? _tickets;
    private Socket? _listener;
    private Address _address = Address.AllSystems;
    private int _associations;

    public SocketTransport(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        _settings = new TransportSettings(system.Settings.Config.GetConfig(TransportSettings.Section));
        _sockets = new TcpSockets(_settings);
        _budget = new BufferBudget(_settings.FrameBytesMax);
        _tls = system.Settings.Setup.Get<RemotingTls>() is { HasValue: true } tls ? tls.Value : null;
        _log = Logging.GetLogger(system.EventStream, "transport", system.Settings.LogFormatter);
        SchemeIdentifier = _tls is null ? "tcp" : "ssl.tcp";
        MaximumPayloadBytes = _settings.FrameBytesMax - 16; // remoting wraps a payload once more
    }

    /// <summary>TLS and the greetings take up to three round trips.</summary>
    private TimeSpan GreetingTimeout => 2 * _settings.ConnectTimeout;

    /// <summary>Nodes compare addresses as text. So names get lower case, and IPv6 addresses their short form.</summary>
    public static string CanonicalHost(string host) =>
        host.Contains(':') && IPAddress.TryParse(host, out var address) ? $"[{address}]" : host.ToLowerInvariant();

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        _listener = await _sockets.ListenAsync().ConfigureAwait(false);
        _loops = EventLoops.Acquire();
        // Another transport would send the tickets.
        if (System.Settings.Config.GetStringList("akka.remote.enabled-transports").Count == 1)
            _tickets = FrameTickets.Enable(System, _settings.FrameBytesMax - 4 * FrameFilter.WrapperBytesMax);
        int port = _settings.PublicPort > 0 ? _settings.PublicPort : ((IPEndPoint)_listener.LocalEndPoint!).Port;
        _address = AddressOf(_settings.PublicHost, port);
        var remoting = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
        var listener = _listener;
        new Thread(() => Accept(listener, remoting.Task)) { IsBackground = true, Name = "remoting-port" }.UnsafeStart();
        return (_address, remoting);
    }

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        Stream? stream = null;
        try
        {
            await new ClientPoolSwitch(isNeeded: true);
            var socket = await _sockets.ConnectAsync(remoteAddress.Host!, remoteAddress.Port!.Value, _stopping.Token).ConfigureAwait(false);
            stream = StreamOf(socket);
            await GreetAsync(socket, stream, remoteAddress).ConfigureAwait(false);
            NodeExtension.Get(System).Context?.Dials.Note(remoteAddress, failure: null);
            return Serve(socket, stream, remoteAddress);
        }
        catch (Exception e)
        {
            stream?.Dispose();
            if (stream is null) ForgetProcessAt(remoteAddress);
            NodeExtension.Get(System).Context?.Dials.Note(remoteAddress, e);
            if (e.GetBaseException() is CertificateRefusedException refused) ReportPeer(remoteAddress, refused.Message);
            else if (e is AuthenticationException)
                ReportPeer(remoteAddress, "the TLS handshake failed; use cluster.tls on all nodes or none");
            else if (e is InvalidDataException) ReportPeer(remoteAddress, e.Message);
            if (e is AuthenticationException) await Deadline.DelayAsync(RefusalPause, _stopping.Token).ConfigureAwait(false);
            throw new InvalidAssociationException($"no connection to {remoteAddress}: {e.Message}");
        }
    }

    public override async Task<bool> Shutdown()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _listener?.Dispose();
        _loops?.Dispose();
        return true;
    }

    private async Task GreetAsync(LoopStream socket, Stream stream, Address remote)
    {
        using var timeout = new Deadline(GreetingTimeout, _stopping.Token);
        if (stream is SslStream encrypted) await _tls!.ConnectAsync(socket, encrypted, timeout.Token).ConfigureAwait(false);
        bool greetsFirst;
        lock (_unanswered) greetsFirst = _unanswered.Count < AssociationsMax && _unanswered.Add(remote);
        if (greetsFirst) await stream.WriteAsync(Greeting.Hello, timeout.Token).ConfigureAwait(false);
        Greeting greeting;
        try
        {
            greeting = await Greeting.ReadAsync(stream, timeout.Token).ConfigureAwait(false) ?? throw new EndOfStreamException();
            if (greeting.Version != Greeting.OwnVersion) throw new InvalidDataException(OtherProtocol(greeting));
        }
        catch (OperationCanceledException) when (!greetsFirst && !_stopping.IsCancellationRequested)
        {
            if (_peers.IsNew($"{remote.Host}:{remote.Port}"))
                _log.Warning("akka.{Address} accepts connections and does not greet: {Cause}",
                    remote, "it hangs, expects TLS or runs a release with remoting protocol 1");
            throw;
        }

        lock (_unanswered) _unanswered.Remove(remote);

        // Remoting there would drop every message, and this connection would displace the one that this node dialled to the right address.
        if (greeting.Origin is { } own && (own.System, own.Host, own.Port) != (remote.System, remote.Host, remote.Port))
            throw new InvalidDataException($"the node there has the address {own}, and answers to no other");
        if (!greetsFirst) await stream.WriteAsync(Greeting.Hello, timeout.Token).ConfigureAwait(false);
    }

    /// <summary>Nothing listens there. The next process at that address gets a greeting, so that it can say why it refuses.</summary>
    private void ForgetProcessAt(Address remote)
    {
        lock (_unanswered) _unanswered.Remove(remote);
    }

    private void Accept(Socket listener, Task<IAssociationEventListener> started)
    {
        const string CannotAccept = "the port for other nodes accepts no connection";
        var node = NodeExtension.Get(System);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                started.Wait(_stopping.Token);
                node.Context?.Failures.Note(CannotAccept, cause: null); // A failure that lasts is back at once.
                var socket = listener.Accept();
                node.WasDialled = true;
                AwaitScope.Run(_ => _ = WelcomeAsync(socket, (IPEndPoint)socket.RemoteEndPoint!, started.Result), null);
            }
            catch (Exception) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is SocketException or OutOfMemoryException)
            {
                if (_strangers.IsNew(e.Message)) _log.Warning("cannot accept a connection: {Cause}", e.Message);
                node.Context?.Failures.Note(CannotAccept, e.Message);
                Thread.Sleep(AcceptPause);
            }
        }
    }

    private async Task WelcomeAsync(Socket accepted, IPEndPoint from, IAssociationEventListener remoting)
    {
        var remote = AddressOf(from.Address.ToString(), from.Port);
        LoopStream? socket = null;
        IDisposable? owned = null;
        try
        {
            owned = socket = _sockets.Open(accepted);
            BeginGreeting(socket);
            var stream = StreamOf(socket);
            owned = stream;
            using var timeout = new Deadline(GreetingTimeout, _stopping.Token);
            if (stream is SslStream encrypted) await _tls!.AcceptAsync(socket, encrypted, timeout.Token).ConfigureAwait(false);
            var welcome = Greeting.Welcome(_address.WithProtocol($"akka.{SchemeIdentifier}"));
            await stream.WriteAsync(welcome, timeout.Token).ConfigureAwait(false);
            if (await Greeting.ReadAsync(stream, timeout.Token).ConfigureAwait(false) is not { } greeting) return;
            if (greeting.Version != Greeting.OwnVersion)
            {
                ReportPeer(greeting.Origin ?? throw new InvalidDataException(OtherProtocol(greeting)), OtherProtocol(greeting));
                return;
            }

            if (Volatile.Read(ref _associations) >= AssociationsMax) throw new InvalidDataException($"{AssociationsMax} are open already");
            remoting.Notify(new InboundAssociation(Serve(socket, stream, remote)));
            owned = null;
        }
        catch (Exception e)
        {
            ReportEnd(remote, e);
        }
        finally
        {
            lock (_greeting) _greeting.RemoveAll(waiting => waiting == socket);
            owned?.Dispose();
        }
    }

    private void BeginGreeting(Stream socket)
    {
        Stream oldest;
        lock (_greeting)
        {
            _greeting.Add(socket);
            if (_greeting.Count <= GreetingsMax) return;
            oldest = _greeting[0];
            _greeting.RemoveAt(0);
        }

        oldest.Dispose();
    }

    private SocketAssociation Serve(LoopStream socket, Stream stream, Address remote)
    {
        socket.StaysOnLoop = true;
        var membership = new MembershipGuard(System.Serialization, TimeProvider.System);
        var association = new SocketAssociation(_address, remote, stream, membership, _tickets);
        _ = RunAsync();
        return association;

        async Task RunAsync()
        {
            Interlocked.Increment(ref _associations);
            var dispatcher = System.Dispatchers.Lookup(BatchingExecutor.DispatcherId);
            var cause = await association.RunAsync(_budget, dispatcher, GreetingTimeout, _stopping.Token).ConfigureAwait(false);
            Interlocked.Decrement(ref _associations);
            if (cause is not null) ReportEnd(remote, cause);
        }
    }

    private Stream StreamOf(LoopStream socket) => _tls is null ? socket : new SslStream(socket);

    private Address AddressOf(string host, int port) => new(SchemeIdentifier, System.Name, CanonicalHost(host), port);

    private static string OtherProtocol(Greeting greeting) =>
        $"it speaks remoting protocol {greeting.Version}, and this node {Greeting.OwnVersion}; stop all nodes and start all on one release";

    private void ReportPeer(Address peer, string cause)
    {
        string name = $"{peer.Host}:{peer.Port}";
        _peers.IsNew(name); // a known cause makes the guess needless
        if (_peers.IsNew(name + cause))
            _log.Error("no connection to {Address}: {Cause}", peer.WithProtocol($"akka.{SchemeIdentifier}"), cause);
    }

    /// <summary>Probes and broken connections are no news: the peer links report nodes that are lost.</summary>
    private void ReportEnd(Address remote, Exception cause)
    {
        bool isRoutine = cause is IOException or SocketException or OperationCanceledException or ObjectDisposedException;
        var level = isRoutine || !_strangers.IsNew(remote.Host + cause.GetType().Name) ? LogLevel.DebugLevel : LogLevel.WarningLevel;
        string tls = cause is AuthenticationException ? "TLS: " : "";
        _log.Log(level, null, $"closed a connection with {remote.Host}: {tls}{cause.GetBaseException().Message}");
    }
}
