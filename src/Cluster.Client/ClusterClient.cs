using System.Data.Common;
using Cluster.Buckets;
using Cluster.Feed;
using Cluster.Sqlite.Client;
using ClusterConnections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>
/// Gives the clients for Redis, SQL, documents and feeds from one connection string (docs/client.md). Thread-safe: keep one for the life
/// of the application. It owns what its Get methods return. Its ActivitySource and Meter have the name "Cluster.Client".
/// </summary>
public sealed class ClusterClient : IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan UsualTimeout = TimeSpan.FromSeconds(30), AttemptTimeoutMin = TimeSpan.FromSeconds(2);

    private readonly Dictionary<(Type, string), IDisposable> _parts = [];
    private readonly LocalFiles? _files;
    private readonly SocketsHttpHandler _http;
    private Task<IConnectionMultiplexer>? _ownRedis;
    private Action? _stopLogging;
    private bool _isDisposed;

    /// <summary>It contacts no node yet.</summary>
    /// <param name="connectionString">
    /// Such as <c>Hosts=db1,db2,db3;User=shop;Password=…;Authority=authority.pem</c>. With <c>Data Source=FOLDER</c> or
    /// <c>Data Source=:memory:</c>, SQL and documents are local.
    /// </param>
    /// <param name="loggerFactory">Gets a line for each change of node.</param>
    /// <exception cref="ArgumentException">The message names the wrong key.</exception>
    public ClusterClient(string connectionString, ILoggerFactory? loggerFactory = null)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        Settings = new(connectionString);
        Log = (loggerFactory ?? NullLoggerFactory.Instance).CreateLogger("Cluster.Client");
        _files = Settings.DataSource is null ? null : new(Settings);
        bool usesTls = Array.Exists(Settings.Hosts, host => host.Http.Scheme == Uri.UriSchemeHttps);
        _http = NodeHandlers.Shared(usesTls ? Settings.Trust : null, AttemptTimeout / 3);
    }

    internal ClientSettings Settings { get; }

    internal ILogger Log { get; }

    internal RedisSpans RedisSpans { get; } = new();

    private TimeSpan RetryFor => Settings.Timeout ?? UsualTimeout;

    private TimeSpan AttemptTimeout => RetryFor / 6 > AttemptTimeoutMin ? RetryFor / 6 : AttemptTimeoutMin;

    /// <summary>Opens a multiplexer, which the caller shares and disposes. If no node can be reached, it keeps trying.</summary>
    /// <param name="configure">Changes the recommended options.</param>
    /// <exception cref="RedisConnectionException">The password or the certificates were refused.</exception>
    public Task<IConnectionMultiplexer> ConnectRedisAsync(Action<ConfigurationOptions>? configure = null)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        Settings.RequireHosts("Redis");
        return RedisConnector.ConnectAsync(Settings, configure, RedisSpans, Log);
    }

    /// <summary>A SQLite database for ADO.NET and Dapper. Its first command creates it.</summary>
    public DbDataSource GetDatabase(string name) => Part(name, () =>
    {
        StoreName.Check(name);
        if (_files is not null) return _files.OpenDatabase(name);
        string text = Settings.ForSql(name);
        var nodes = ((RemoteDatabase)DatabaseAccess.Of(text)).Nodes;
        var moved = LogOfMoves($"The database {name}");
        nodes.Moved += moved;
        _stopLogging += () => nodes.Moved -= moved;
        return ClusterSqliteFactory.Instance.CreateDataSource(text);
    });

    /// <summary>The document store in the bucket of that name. Its first write creates it.</summary>
    public DocumentStore GetDocuments(string name) => Part(name, () => _files?.OpenDocuments(name) ?? DocumentStore.Connect(
        Settings.HttpAddresses, name, new()
        {
            User = Settings.User,
            Password = Settings.Password,
            RetryFor = RetryFor,
            AttemptTimeout = AttemptTimeout,
            Handler = _http,
            Moved = LogOfMoves($"The document store {name}"),
        }));

    /// <summary>The feed of changes to Redis keys that this slot keeps.</summary>
    /// <param name="takesEdits">As <see cref="FeedClientOptions.TakesEdits"/>. The first call for a slot decides.</param>
    public FeedClient GetFeed(string slot, bool takesEdits = false) => Part(slot, () => CreateFeed(slot, takesEdits, source: null));

    public void Dispose()
    {
        lock (_parts)
        {
            if (_isDisposed) return;
            _isDisposed = true;
        }

        _ = _ownRedis?.ContinueWith(
            static done => done.Result.Dispose(), default,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        RedisSpans.ReportEnded();
        _stopLogging?.Invoke();
        foreach (var part in _parts.Values) part.Dispose();
        _files?.Dispose();
    }

    /// <summary>Closing files may wait for the disk.</summary>
    public ValueTask DisposeAsync() => new(Task.Run(Dispose));

    /// <summary>The caller disposes it.</summary>
    internal FeedClient CreateFeed(string slot, bool takesEdits, FeedSource? source, Func<string>? createSpoolFile = null)
    {
        Settings.RequireHosts("A feed");
        var usual = new FeedClientOptions();
        return new FeedClient(slot, Settings.Hosts.Select(host => host.Http), new()
        {
            User = Settings.User ?? usual.User,
            Password = Settings.Password,
            RetryFor = Settings.Timeout ?? usual.RetryFor,
            TakesEdits = takesEdits,
            Source = source,
            CreateSpoolFile = createSpoolFile,
            Handler = _http,
            Moved = LogOfMoves($"The feed {slot}"),
            AdvisesDevelopers = true,
        });
    }

    /// <summary>The multiplexer for what the client itself keeps in Redis. No option of the application changes it.</summary>
    internal Task<IConnectionMultiplexer> GetOwnRedisAsync()
    {
        lock (_parts) return _ownRedis is null or { IsFaulted: true } ? _ownRedis = ConnectRedisAsync() : _ownRedis;
    }

    /// <summary>Returns when the writer has answered, also if that finds no database yet.</summary>
    internal async Task ProbeDatabaseAsync(string name, CancellationToken cancellation)
    {
        var database = GetDatabase(name);
        if (_files is null)
        {
            var call = new Call(isAsync: true, (int)RetryFor.TotalSeconds, cancellation);
            await DatabaseAccess.Of(database.ConnectionString).ExistsAsync(call, awaitsNodes: false).ConfigureAwait(false);
            return;
        }

        using var command = database.CreateCommand("PRAGMA schema_version");
        await command.ExecuteScalarAsync(cancellation).ConfigureAwait(false);
    }

    private Action<Uri, Uri> LogOfMoves(string subject) => (former, present) => Log.Moved(subject, former.Authority, present.Authority);

    private T Part<T>(string name, Func<T> create)
        where T : IDisposable
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        lock (_parts)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_parts.TryGetValue((typeof(T), name), out var part)) _parts[(typeof(T), name)] = part = create();
            return (T)part;
        }
    }
}
