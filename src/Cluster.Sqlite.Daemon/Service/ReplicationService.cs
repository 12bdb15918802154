using System.Net;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Sqlite.Daemon.Configuration;
using Microsoft.Extensions.Logging;

namespace Cluster.Sqlite.Daemon.Service;

/// <summary>Runs a configuration: its databases, folder watches, heartbeat, control socket and metrics.</summary>
internal sealed class ReplicationService(ILogger log)
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<IAsyncDisposable> _servers = [];
    private readonly List<Task> _loops = [];
    private readonly List<FolderWatch> _watches = [];

    public DatabaseRegistry Databases { get; } = new(log);

    public static async Task<ReplicationService> StartAsync(SqliteConfig config, ILogger log, CancellationToken cancellation)
    {
        var service = new ReplicationService(log);
        try
        {
            await service.OpenAsync(config, cancellation).ConfigureAwait(false);
            return service;
        }
        catch
        {
            await service.CloseListenersAsync().ConfigureAwait(false);
            await Task.WhenAll(service.Databases.All.Select(database => database.Replicator!.AbortAsync())).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>False if the final sync of a database failed.</summary>
    public async Task<bool> StopAsync(CancellationToken cancellation)
    {
        log.LogInformation("stopping after a final sync");
        await CloseListenersAsync().ConfigureAwait(false);

        // A database may have been created since the last scan.
        await Task.WhenAll(_watches.Select(watch => watch.ScanAsync(cancellation))).ConfigureAwait(false);
        return await Databases.Group.TryStopAsync(cancellation).ConfigureAwait(false) is [] && Databases.WatchErrors.IsEmpty;
    }

    private async Task OpenAsync(SqliteConfig config, CancellationToken cancellation)
    {
        var databases = await config.DiscoverForWritingAsync(cancellation).ConfigureAwait(false);
        Databases.StandsByIfInUse = config.Exec is not null;
        List<Func<Task<IAsyncDisposable>>> listeners = [];
        if (config.SocketPath is { } path) listeners.Add(() => ServeControlAsync(path, config));
        if (config.MetricsAddress is { } address) listeners.Add(() => ServeMetricsAsync(address));
        await ListenAsync(listeners, mayFail: Databases.StandsByIfInUse).ConfigureAwait(false);
        foreach (var batch in databases.Chunk(8))
            await Task.WhenAll(batch.Select(database => Databases.AddAsync(database, cancellation))).ConfigureAwait(false);
        if (Databases.IsStandingBy) _loops.Add(ListenAfterTakeoverAsync(listeners));
        else await ListenAsync(listeners, mayFail: false).ConfigureAwait(false);

        var discovered = databases.Except(config.Databases).Select(database => database.Path).ToList();
        foreach (var folder in config.Folders.Where(folder => folder.Watch))
        {
            log.LogInformation("watching {Folder}", folder.Root.Path);
            _watches.Add(new FolderWatch(folder, Databases, discovered.Where(folder.Covers), log));
            _loops.Add(_watches[^1].RunAsync(_stopping.Token));
        }

        if (config.HeartbeatUrl is { } url)
            _loops.Add(new SqliteHeartbeat(url, config.HeartbeatInterval, Databases.Statuses, log).RunAsync(_stopping.Token));
        Databases.IsStarting = false;
        _started.SetResult();
        log.LogInformation("ready, databases: {Count}", databases.Count);
    }

    /// <summary>Leaves those in the list that failed.</summary>
    private async Task ListenAsync(List<Func<Task<IAsyncDisposable>>> listeners, bool mayFail)
    {
        foreach (var listen in listeners.ToArray())
        {
            try
            {
                _servers.Add(await listen().ConfigureAwait(false));
                listeners.Remove(listen);
            }
            catch (SettingsException e) when (mayFail)
            {
                log.LogWarning("{Reason}; this will be retried", e.Message);
            }
        }
    }

    /// <summary>The replicator that has the databases may have the addresses too. It closes them first.</summary>
    private async Task ListenAfterTakeoverAsync(List<Func<Task<IAsyncDisposable>>> listeners)
    {
        while (Databases.IsStandingBy) await Task.Delay(SqliteReplicator.StandByInterval, _stopping.Token).ConfigureAwait(false);
        for (var pause = TimeSpan.Zero; listeners.Count > 0; pause = TimeSpan.FromSeconds(30))
        {
            await Task.Delay(pause, _stopping.Token).ConfigureAwait(false);
            await ListenAsync(listeners, mayFail: true).ConfigureAwait(false);
        }
    }

    private Task<IAsyncDisposable> ServeControlAsync(string path, SqliteConfig config)
    {
        var api = HttpRouter.Of(new ControlApi(Databases, config).Routes());
        return HttpServer.StartAsync(ControlSocket.AddressOf(path), async context =>
        {
            await _started.Task.WaitAsync(_stopping.Token).ConfigureAwait(false);
            await api(context).ConfigureAwait(false);
        }, _ => ControlSocket.Bind(path, config.SocketMode));
    }

    private Task<IAsyncDisposable> ServeMetricsAsync(IPEndPoint address) =>
        HttpServer.StartAsync(address, HttpRouter.Of(SqliteMetrics.Routes(Databases)));

    private async Task CloseListenersAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        var loops = Task.WhenAll(_loops);
        await loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var server in _servers) await server.DisposeAsync().ConfigureAwait(false);
        if (loops.Exception is { } failure) log.LogError("a background task failed: {Reason}", failure.GetBaseException().Message);
    }
}
