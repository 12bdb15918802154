using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Actor.Setup;
using Akka.Configuration;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;
using Cluster.Server.Hosting.Network;
using Cluster.Server.Logging;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Hosting;

/// <summary>
/// Runs the node's ActorSystem. If it ends unexpectedly (the node was downed or quarantined, or must join another Akka cluster), a new one
/// is built in the same process, with backoff. Storage stays open.
/// </summary>
/// <param name="certificate">The cluster.tls certificate, or null.</param>
internal sealed class ActorSystemRunner(
    ClusterSettings settings, Config config, NodeCertificate? certificate, ILoggerFactory logs, Action<ActorSystem> populate)
{
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    /// <summary>A system that ran this long resets the backoff.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan TerminateTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Enough to tell the reachable nodes of the leave.</summary>
    private static readonly TimeSpan UnconfirmedLeave = TimeSpan.FromSeconds(1);

    private readonly ILogger _log = logs.CreateLogger("node");
    private Config _config = config;
    private readonly CancellationTokenSource _stop = new();
    private volatile TaskCompletionSource<string> _rebuild = NewRebuild();
    private ActorSystem? _system;
    private Task? _running;
    private RemotingCertificate? _remotingCertificate;

    /// <summary>Null before <see cref="Open"/>, and without TLS.</summary>
    public RemotingTls? Tls => _remotingCertificate?.Tls;

    public string? CertificateProblem => _remotingCertificate?.Problem;

    /// <summary>Builds the first ActorSystem, still without the node's actors.</summary>
    /// <exception cref="SettingsException">The remoting port is occupied.</exception>
    public ActorSystem Open()
    {
        if (settings.EnableSsl) _remotingCertificate = new RemotingCertificate(_config, certificate, _log);

        // akka.log-config-on-start would print it.
        _config = KeyPaths.Without(_config, ["akka.remote.dot-netty.tcp.ssl.certificate.password"]);
        return _system = Create();
    }

    public void Start()
    {
        var system = _system ?? Open();
        populate(system);
        _running = KeepAsync(system);
    }

    /// <summary>Requests a new ActorSystem. Thread-safe.</summary>
    public void Rebuild(string reason) => _rebuild.TrySetResult(reason);

    /// <summary>Leaves the cluster within the timeout and terminates the ActorSystem.</summary>
    public async Task StopAsync(TimeSpan timeout)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        if (_running is not null) await _running.ConfigureAwait(false);
        _remotingCertificate?.Dispose();
        if (_system is null) return;
        // Akka confirms a leave only when all members reach each other.
        if (_system.TryGetExtension<Akka.Cluster.Cluster>(out var cluster) && !cluster.State.Unreachable.IsEmpty)
            timeout = UnconfirmedLeave;
        var leaving = _running is null
            ? TerminateWithoutLeave(_system) // it has never joined
            : CoordinatedShutdown.Get(_system).Run(CoordinatedShutdown.ClusterLeavingReason.Instance);
        await Task.WhenAny(leaving, Task.Delay(timeout)).ConfigureAwait(false);
        if (!leaving.IsCompleted)
            _log.LogWarning("the other nodes have not confirmed the leave within {Seconds} s; stopping anyway", timeout.TotalSeconds);

        // Akka would wait longer: its actors would use shards that are closed, and an embedded node would keep its port.
        if (!_system.WhenTerminated.IsCompleted) ((ExtendedActorSystem)_system).Abort();
        await Task.WhenAny(_system.WhenTerminated, Task.Delay(TerminateTimeout)).ConfigureAwait(false);
    }

    private async Task KeepAsync(ActorSystem system)
    {
        var pause = ShortestPause;
        while (true)
        {
            long since = TimeProvider.System.GetTimestamp();
            var stopped = Task.Delay(Timeout.Infinite, _stop.Token);
            var first = await Task.WhenAny(system.WhenTerminated, _rebuild.Task, stopped).ConfigureAwait(false);
            if (_stop.IsCancellationRequested) return;
            string reason = first == _rebuild.Task ? await _rebuild.Task.ConfigureAwait(false) : "the node was removed from the "
                + "Akka cluster";
            _log.LogWarning("building a new ActorSystem: {Reason}", reason);
            await Task.WhenAny(TerminateWithoutLeave(system), Task.Delay(TerminateTimeout)).ConfigureAwait(false);
            if (TimeProvider.System.GetElapsedTime(since) > Settled) pause = ShortestPause;
            if (!await PauseAsync(pause).ConfigureAwait(false)) return;
            pause = Doubled(pause);
            while (!TryCreate(out system!))
            {
                // A system that started without the node's actors holds the port that the next one needs.
                if (system is not null)
                    await Task.WhenAny(TerminateWithoutLeave(system), Task.Delay(TerminateTimeout)).ConfigureAwait(false);
                if (!await PauseAsync(pause).ConfigureAwait(false)) return;
                pause = Doubled(pause);
            }
        }
    }

    private static TimeSpan Doubled(TimeSpan pause) => pause * 2 < LongestPause ? pause * 2 : LongestPause;

    /// <summary>No node would confirm a leave, so this skips the leave phases and their timeouts.</summary>
    private static Task TerminateWithoutLeave(ActorSystem system) => system.WhenTerminated.IsCompleted
        ? Task.CompletedTask
        : Task.WhenAll(
            CoordinatedShutdown.Get(system)
                .Run(CoordinatedShutdown.ClusterDowningReason.Instance, CoordinatedShutdown.PhaseBeforeActorSystemTerminate),
            system.WhenTerminated);

    private bool TryCreate(out ActorSystem? system)
    {
        system = null;
        try
        {
            _rebuild = NewRebuild();
            system = Create();
            _system = system;
            populate(system);
            return true;
        }
        catch (Exception e)
        {
            _log.LogError(e, "the new ActorSystem did not start; trying again");
            return false;
        }
    }

    private async Task<bool> PauseAsync(TimeSpan pause)
    {
        await Task.Delay(pause, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !_stop.IsCancellationRequested;
    }

    private ActorSystem Create()
    {
        var setup = ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(_config), new NodeLogSetup(logs), new SharedSecretsSetup(settings.Secret));
        if (_remotingCertificate is not null) setup = setup.WithSetup(_remotingCertificate.Tls);
        try
        {
            TryPort();

            // ActorSystem.Create with a setup also reads app.config, which loads 4 MB of XML libraries.
            var system = new ActorSystemImpl(settings.Name, _config, setup);
            system.Start();
            _ = system.WhenTerminated.ContinueWith(static _ => EventLoops.Renew(), TaskScheduler.Default);
            if (settings.Remoting.Port == 0) KeepPort(system);
            return system;
        }
        catch (Exception e) when (SocketErrorOf(e) is SocketError.AddressAlreadyInUse)
        {
            throw new SettingsException(
                $"akka.remote.dot-netty.tcp.port: {settings.Remoting.Host}:{settings.Remoting.Port} is in use by another program", e);
        }
        catch (Exception e) when (SocketErrorOf(e) is { } error)
        {
            throw new SettingsException(
                $"akka.remote.dot-netty.tcp: cannot listen on {settings.Remoting.Host}:{settings.Remoting.Port}: {error}", e);
        }
        catch (Exception e) when (e is not SettingsException)
        {
            _log.LogDebug(e, "Akka did not start");
            throw new SettingsException($"Akka cannot start; check the akka.* settings: {e.GetBaseException().Message}", e);
        }
    }

    /// <summary>Reports a port in use in one line. Remoting would log twenty before it fails.</summary>
    private void TryPort()
    {
        if (settings.Remoting.Port == 0 || !IPAddress.TryParse(settings.Remoting.Host, out var address)) return;
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(address, settings.Remoting.Port));
    }

    /// <summary>Later systems must reuse the first system's port, which the other nodes know.</summary>
    private void KeepPort(ActorSystem system)
    {
        if (((ExtendedActorSystem)system).Provider.DefaultAddress.Port is { } port)
            _config = ConfigurationFactory.ParseString(string.Create(System.Globalization.CultureInfo.InvariantCulture,
                $"akka.remote.dot-netty.tcp.port = {port}")).WithFallback(_config);
    }

    private static SocketError? SocketErrorOf(Exception? e)
    {
        for (; e is not null;
            e = e is AggregateException { InnerExceptions.Count: > 0 } several ? several.InnerExceptions[0] : e.InnerException)
            if (e is SocketException socket) return socket.SocketErrorCode;
        return null;
    }

    private static TaskCompletionSource<string> NewRebuild() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}
