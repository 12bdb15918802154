using System.Diagnostics;
using System.Globalization;
using Cluster.Feed;
using Cluster.Server.Hosting;
using Cluster.Server.Settings;
using Cluster.Server.Start;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Topology;
using ClusterConnections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Hosting;

/// <summary>
/// A node inside this process. It leaves signals, the console and the thread pool's settings alone, and several may run side by side.
/// </summary>
public sealed class ClusterNode : IAsyncDisposable, IDisposable
{
    /// <summary>The name of the nodes' Meter and ActivitySource, for OpenTelemetry's AddMeter and AddSource.</summary>
    public const string TelemetryName = WriteTrace.SourceName;

    private static readonly TimeSpan ReplicationPoll = TimeSpan.FromMilliseconds(50);

    /// <summary>Nodes report every second, so one that is not heard for this long is away.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(3);

    private readonly ClusterOptions _options;
    private readonly NodeLoggerFactory _logs;
    private readonly string? _temporaryFolder;
    private readonly TaskCompletionSource _listening = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lazy<Task> _life;
    private readonly CancellationTokenSource _running = new();
    private readonly SemaphoreSlim _oneDeparture = new(1);
    private volatile NodeHost? _host;
    private Departure? _departure;
    private volatile Exception? _failure;
    private volatile bool _awaitsReplicas, _isHandedOver, _hasLeft;

    internal ClusterNode(ClusterOptions options, ILoggerFactory logs, string? temporaryFolder = null)
    {
        (_options, _awaitsReplicas) = (options, options.HealthAwaitsReplicas);
        _logs = new NodeLoggerFactory(logs);
        _temporaryFolder = temporaryFolder;
        _life = new Lazy<Task>(() =>
        {
            // The node outlives its caller, whose log scopes, activity and synchronization context it must not inherit.
            using (ExecutionContext.SuppressFlow()) return Task.Run(RunAsync);
        });
    }

    /// <summary>"HOST:PORT" for Redis clients. Like the other addresses, it is known once the node is ready.</summary>
    public string Endpoint => Self.Resp;

    /// <summary>Where the node serves health, metrics and administration.</summary>
    public Uri HttpAddress => new($"http://{HostAndPort.InUrl(Self.Http)}");

    /// <summary>The same with TLS; null unless the cluster has it.</summary>
    public Uri? HttpsAddress => Self is var self && Host!.OffersHttps ? new($"https://{HostAndPort.InUrl(self.Http)}") : null;

    /// <summary>What another node lists in <see cref="ClusterOptions.SeedNodes"/> to join this one.</summary>
    public string SeedAddress => Self.Remote;

    /// <summary>Null while the node serves clients.</summary>
    internal string? NotReadyBecause =>
        _failure?.Message ?? (_ended.Task.IsCompleted ? "stopped" : Host is { } host ? host.Health.NotReadyBecause : "starting");

    /// <summary>Null once a deployment may go on. A later stop of another node does not count, or all would be unhealthy.</summary>
    internal string? UnhealthyBecause => NotReadyBecause ?? (!_options.HealthAwaitsReplicas ? null
        : _awaitsReplicas ? Host!.Health.NotReplicatedBecause ?? "starting" : Host!.Health.NotServingBecause);

    /// <summary>Gives the application's ActorSystem, for its Akka.Discovery.</summary>
    internal Func<Akka.Actor.ActorSystem?>? Application { private get; init; }

    private ILogger Log => _logs.CreateLogger("node");

    /// <summary>It may be replaced until the node is ready.</summary>
    internal NodeHost? Host => _host;

    private NodeEntry Self => Host?.Ready is { IsCompleted: true } ready
        ? ready.Result
        : throw new InvalidOperationException($"The node is not ready: start the host first, or await {nameof(WaitUntilReadyAsync)}.");

    /// <summary>Starts a node for a test: with a unique name, on free ports, and in a temporary folder that is deleted with it.</summary>
    /// <remarks>A node that joins a healthy cluster also waits for its replicas, so the test may stop another node at once.</remarks>
    /// <param name="configure">Changes these presets. A data folder that it names is kept.</param>
    /// <param name="loggerFactory">Receives the node's log. Without one nothing is logged.</param>
    /// <param name="cancellationToken">Ends the wait and stops the node.</param>
    /// <exception cref="ClusterNodeException">The node cannot run.</exception>
    public static async Task<ClusterNode> StartAsync(
        Action<ClusterOptions>? configure = null, ILoggerFactory? loggerFactory = null, CancellationToken cancellationToken = default)
    {
        string id = Guid.NewGuid().ToString("N");
        string folder = Path.Combine(Path.GetTempPath(), $"cluster-{id}");
        var options = new ClusterOptions { NodeName = $"node-{id[..8]}", DataDirectory = folder, Port = 0, HttpPort = 0, RemotingPort = 0 };
        configure?.Invoke(options);
        var node = new ClusterNode(options, loggerFactory ?? NullLoggerFactory.Instance, folder);
        await node.LaunchAsync(awaitsReplicas: options.SeedNodes.Count > 0, cancellationToken).ConfigureAwait(false);
        return node;
    }

    /// <summary>Waits until the node is in a cluster and has opened its shards. A new cluster needs all its founders for that.</summary>
    /// <exception cref="ClusterNodeException">The node has stopped.</exception>
    public Task WaitUntilReadyAsync(CancellationToken cancellationToken = default) => WaitAsync(_ready.Task, cancellationToken);

    /// <summary>Waits until the shards have all their replicas in service. With three nodes or more, any one may then stop.</summary>
    /// <exception cref="ClusterNodeException">The node has stopped.</exception>
    public Task WaitUntilReplicatedAsync(CancellationToken cancellationToken = default) =>
        WaitForReplicasAsync(TimeSpan.MaxValue, cancellationToken);

    /// <summary>A copy of the data and every change with its elements, through the slot with that name. The node must be ready.</summary>
    public FeedClient Feed(string slot) => Feed(slot, takesEdits: false);

    /// <inheritdoc cref="Feed(string)"/>
    /// <param name="slot">One name for each consumer.</param>
    /// <param name="takesEdits">As <see cref="FeedClientOptions.TakesEdits"/>.</param>
    public FeedClient Feed(string slot, bool takesEdits)
    {
        _ = Self;
        var options = new FeedClientOptions { Handler = Host!.FeedHandler, TakesEdits = takesEdits };
        return new FeedClient(slot, [new Uri("http://this-node/")], options);
    }

    /// <summary>
    /// Hands all replicas to the other nodes, leaves the cluster for good, and stops. The next node in its folder joins as a new one.
    /// </summary>
    /// <param name="cancellationToken">Ends the handover. The node then serves on.</param>
    /// <exception cref="ClusterNodeException">No other node could take the replicas, or this one has stopped.</exception>
    public async Task LeaveAsync(CancellationToken cancellationToken = default)
    {
        await HandOverAsync(cancellationToken).ConfigureAwait(false);
        await DepartAsync((departure, stop) => departure.ForgetAsync(stop), cancellationToken).ConfigureAwait(false);
        await DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Hands the node's leaderships to other nodes, closes its ports and releases its data folder.</summary>
    public ValueTask DisposeAsync()
    {
        _stop.TrySetResult();
        return new ValueTask(_life.Value);
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    internal async Task LaunchAsync(bool awaitsReplicas, CancellationToken cancellation)
    {
        _ = _life.Value;
        try
        {
            await WaitAsync(_listening.Task, cancellation).ConfigureAwait(false);
            if (_options.WaitUntilReady) await WaitUntilReadyAsync(cancellation).ConfigureAwait(false);
            if (_options.WaitUntilReady && awaitsReplicas) await WaitForReplicasAsync(SilenceMax, cancellation).ConfigureAwait(false);
        }
        catch
        {
            await DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>The empty node still forwards commands. It leaves when its host stops.</summary>
    internal Task HandOverAsync(CancellationToken cancellation) => DepartAsync(async (departure, stop) =>
    {
        _isHandedOver = await departure.HandOverAsync(minimum: 1, stop);
        if (!_isHandedOver) throw new ClusterNodeException("The node stays: no other one serves, or its drain was cancelled.", null);
    }, cancellation);

    /// <summary>For the host. A node that could not leave in time stays a member.</summary>
    internal async Task ShutDownAsync(CancellationToken cancellation)
    {
        try
        {
            if ((_options.LeaveOnShutdown || _isHandedOver) && Host?.Ready.IsCompleted == true && !_running.IsCancellationRequested)
                await DepartAsync(LeaveIfSpareAsync, cancellation, staysOnFailure: false).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            Log.LogWarning("the node stops as a member: {Cause}. If it does not return, run `cluster drain` and `cluster forget` for it",
                e is OperationCanceledException ? "the host's ShutdownTimeout has passed" : e.Message);
            cancellation = CancellationToken.None;
        }

        await DisposeAsync().AsTask().WaitAsync(cancellation).ConfigureAwait(false);
    }

    private async Task LeaveIfSpareAsync(Departure departure, CancellationToken stop)
    {
        if (_isHandedOver || await departure.HandOverAsync(_options.MinimumNodes ?? departure.Replicas, stop))
        {
            await departure.ForgetAsync(stop);
            return;
        }

        Log.LogInformation("the node stays a member, because fewer than MinimumNodes would remain");
        await departure.StayAsync(stop);
        await departure.AwaitOthersAsync(stop);
    }

    private async Task DepartAsync(
        Func<Departure, CancellationToken, Task> step, CancellationToken cancellation, bool staysOnFailure = true)
    {
        await WaitUntilReadyAsync(cancellation).ConfigureAwait(false);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _running.Token);
        await _oneDeparture.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await Task.Run(() => step(_departure!, stop.Token), stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_running.IsCancellationRequested)
        {
            // The cluster may end a forgotten node before the reply arrives.
            await _ended.Task.ConfigureAwait(false);
            if (!_hasLeft) throw new ClusterNodeException(_failure?.Message ?? "The node was stopped.", _failure);
        }
        catch when (staysOnFailure)
        {
            _isHandedOver = false;
            _ = SettleAsync();
            throw;
        }
        finally
        {
            _oneDeparture.Release();
        }
    }

    /// <summary>After a start or a failed departure, the node takes replicas again.</summary>
    private async Task SettleAsync()
    {
        try
        {
            await DepartAsync((departure, stop) => _isHandedOver ? Task.CompletedTask : departure.StayAsync(stop), default, false);
            if (_awaitsReplicas) await WaitUntilReplicatedAsync();
            _awaitsReplicas = false;
        }
        catch (Exception e)
        {
            if (!_running.IsCancellationRequested) Log.LogWarning("the node could not end its drain: {Cause}", e.Message);
        }
    }

    /// <summary>Also returns once the cluster has been unhealthy for longer than <paramref name="patience"/>.</summary>
    private async Task WaitForReplicasAsync(TimeSpan patience, CancellationToken cancellation)
    {
        await WaitUntilReadyAsync(cancellation).ConfigureAwait(false);
        var (health, unhealthy) = (Host!.Health, Stopwatch.StartNew());
        while (health.AwaitsReplicas && unhealthy.Elapsed < patience)
        {
            await WaitAsync(Task.Delay(ReplicationPoll, CancellationToken.None), cancellation).ConfigureAwait(false);
            if (health is { NotReadyBecause: null, Shards.HearsAll: true }) unhealthy.Restart();
        }
    }

    private async Task WaitAsync(Task step, CancellationToken cancellation)
    {
        await Task.WhenAny(step, _ended.Task).WaitAsync(cancellation).ConfigureAwait(false);
        if (_ended.Task.IsCompleted) throw new ClusterNodeException(_failure?.Message ?? "The node was stopped.", _failure);
    }

    private async Task<(PreparedStart, DiscoveredSeeds?, DepartureMark)> PrepareAsync()
    {
        var request = _options.Request();
        var given = SettingsLoader.Peek(SettingsLoader.LayersOf(request.Files, request.Definitions, request.Data));
        var mark = new DepartureMark(SettingsResolver.Folder(given));
        string[] former = mark.Prepare();
        DiscoveredSeeds? found = null;
        bool hasMoreSeeds = former.Length > 0 || _options.DiscoveryService is not null;
        request = request with { Rejoins = former.Length > 0, FindSeeds = hasMoreSeeds ? FindSeedsAsync : null };
        var start = await request.PrepareAsync().ConfigureAwait(false);
        foreach (string note in start.Notes) Log.LogWarning("{Note}", note);
        return (start, found, mark);

        async Task<string> FindSeedsAsync(ClusterSettings settings)
        {
            if (_options.DiscoveryService is not null) found = await DiscoverAsync(settings).ConfigureAwait(false);
            return $"{SettingsResolver.SeedNodesKey}={Definition.ListOf(former.Union(found ?? settings.SeedNodes.AsEnumerable()))}";
        }
    }

    private async Task<DiscoveredSeeds> DiscoverAsync(ClusterSettings settings)
    {
        var system = Application?.Invoke() ?? throw new SettingsException("DiscoveryService needs a host with an ActorSystem");
        var found = new DiscoveredSeeds(system, _options, settings, Log);
        await found.StartAsync(() => Host?.Health.Shards?.HearsAll == true, Task.WhenAny(_stop.Task, _ended.Task));
        return found.Count > 0 ? found : throw new SettingsException($"the service {_options.DiscoveryService} has given no seed nodes");
    }

    /// <summary>Returns false if the node has to start again, with the settings of the cluster that it has joined.</summary>
    private async Task<bool> RunHostAsync(PreparedStart start, DiscoveredSeeds? seeds, DepartureMark mark)
    {
        await using var host = new NodeHost(start.Settings, TextWriter.Null, _logs) { Seeds = seeds, BringsArchive = start.BringsArchive };
        await host.StartAsync().ConfigureAwait(false);
        (_departure, _host) = (new Departure(host, mark, Log), host);
        if (_listening.TrySetResult()) _ = SettleAsync();
        var end = host.RunAsync(_stop.Task);
        if (await Task.WhenAny(host.Ready, end).ConfigureAwait(false) != end) _ready.TrySetResult();
        await ((Task)end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (host.IsOutdated && !_stop.Task.IsCompleted) return false;
        await _running.CancelAsync().ConfigureAwait(false);
        _hasLeft = _departure.HasLeft;
        if (!_hasLeft)
        {
            await end.ConfigureAwait(false);
            return true;
        }

        mark.Finish();
        Log.LogInformation("the node has left the cluster; its next start joins as a new one");
        return true;
    }

    private async Task RunAsync()
    {
        // Holds for this flow of control only.
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        try
        {
            if (_stop.Task.IsCompleted) return;
            var (start, seeds, mark) = await PrepareAsync().ConfigureAwait(false);
            bool hasEnded = false;
            while (!hasEnded) hasEnded = await RunHostAsync(start, seeds, mark).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // Where the program would exit, the application continues. The start or the health check reports the failure.
            _failure = e;
            Log.LogCritical(e, "the node has stopped: {Cause}", e.Message);
        }
        finally
        {
            _ended.SetResult();
            if (Directory.Exists(_temporaryFolder)) Directory.Delete(_temporaryFolder, recursive: true);
        }
    }
}
