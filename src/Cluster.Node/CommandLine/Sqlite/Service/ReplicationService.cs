using System.Net;
using Microsoft.Extensions.Logging;

namespace Cluster.Node.CommandLine.Sqlite;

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
        var removals = Databases.All.Select(database => Databases.TryRemoveAsync(database.Config.Path, cancellation));
        return (await Task.WhenAll(removals).ConfigureAwait(false)).All(isSynced => isSynced) && Databases.WatchErrors.IsEmpty;
    }

    private async Task OpenAsync(SqliteConfig config, CancellationToken cancellation)
    {
        var databases = await config.DiscoverForWritingAsync(cancellation).ConfigureAwait(false);
        if (config.SocketPath is { } path) _servers.Add(await ServeControlAsync(path, config).ConfigureAwait(false));
        if (config.MetricsAddress is { } address) _servers.Add(await ServeMetricsAsync(address).ConfigureAwait(false));
        foreach (var batch in databases.Chunk(8))
            await Task.WhenAll(batch.Select(database => Databases.AddAsync(database, cancellation))).ConfigureAwait(false);

        var discovered = databases.Except(config.Databases).Select(database => database.Path).ToList();
        foreach (var folder in config.Folders.Where(folder => folder.Watch))
        {
            log.LogInformation("watching {Folder}", folder.Root.Path);
            _watches.Add(new FolderWatch(folder, Databases, discovered.Where(folder.Covers), log));
            _loops.Add(_watches[^1].RunAsync(_stopping.Token));
        }

        if (config.HeartbeatUrl is { } url)
            _loops.Add(new Heartbeat(url, config.HeartbeatInterval, Databases, log, TimeProvider.System).RunAsync(_stopping.Token));
        Databases.IsStarting = false;
        _started.SetResult();
        log.LogInformation("ready, databases: {Count}", databases.Count);
    }

    private Task<IAsyncDisposable> ServeControlAsync(string path, SqliteConfig config)
    {
        var api = new ControlApi(Databases, config);
        return SmallHttpServer.StartAsync(ControlSocket.AddressOf(path), async context =>
        {
            await _started.Task.WaitAsync(_stopping.Token).ConfigureAwait(false);
            await api.HandleAsync(context).ConfigureAwait(false);
        }, _ => ControlSocket.Bind(path, config.SocketMode));
    }

    private Task<IAsyncDisposable> ServeMetricsAsync(IPEndPoint address) =>
        SmallHttpServer.StartAsync(address, context => SqliteMetrics.HandleAsync(context, Databases));

    private async Task CloseListenersAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        foreach (var server in _servers) await server.DisposeAsync().ConfigureAwait(false);
        var loops = Task.WhenAll(_loops);
        await loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (loops.Exception is { } failure) log.LogError("a background task failed: {Reason}", failure.GetBaseException().Message);
    }
}
