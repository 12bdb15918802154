using Cluster.Actors;
using Cluster.Commands.Placement;
using Cluster.Server.Http;
using Cluster.Server.PageLogHosting;
using Cluster.Server.PageLogs;
using Cluster.Server.Settings;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Clocks;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Sources;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>The SQLite databases of this node, from the catalogs. Without any it never loads SQLite.</summary>
internal sealed class ClusterDatabases : IMonitored, IAsyncDisposable
{
    private readonly SqliteClusterSettings _settings;
    private readonly DatabaseRoot _root;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _stop = new();

    /// <summary>By shard, as a quorum has confirmed them.</summary>
    private readonly Dictionary<int, CatalogState> _catalogs = [];

    /// <summary>The databases that came from cluster.sqlite.databases. Their folders have no id, so no search can find them.</summary>
    private readonly HashSet<string> _listed;
    private readonly Action<ClusterDatabases> _onFirst;
    private volatile ClusterDatabase[] _all = [];
    private volatile Surroundings? _node;
    private volatile string? _problem;

    /// <summary>It has had databases, and has not yet read which exist now.</summary>
    private volatile bool _awaitsCatalogs;

    /// <summary>From then on, a database without a transaction is a new one, and has nothing to rebuild.</summary>
    private volatile bool _wasWhole;

    /// <summary>A catalog was read since the folders were last compared with the catalogs.</summary>
    private bool _mayHaveDeletedFolders;
    private Task? _watching;
    private Task _followingRole = Task.CompletedTask;
    private Task _closing = Task.CompletedTask;

    /// <param name="onFirst">Called when the node gets its first database.</param>
    public ClusterDatabases(ClusterSettings settings, Action<ClusterDatabases> onFirst)
    {
        (_settings, _root, _onFirst) = (settings.Sqlite, new DatabaseRoot(settings), onFirst);
        _listed = [.. _settings.Databases];
        _awaitsCatalogs = _root.WasUsed || _listed.Count > 0;
    }

    public SqlLimits Limits => _settings.Limits;

    public Sql.LostClients LostClients => field ?? LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>One creation at a time, so that a burst cannot pass the limit.</summary>
    public SemaphoreSlim Creating { get; } = new(1);

    /// <summary>Until then, only requests make this node read a catalog.</summary>
    public bool IsWatching => _watching is not null;

    /// <summary>Why it can neither run SQL nor change a catalog. Null if it can.</summary>
    public string? Unavailability => _stop.IsCancellationRequested ? "the node is stopping"
        : _node is null ? "the node is starting"
        : null;

    /// <summary>Empty until the shards run.</summary>
    public IReadOnlyList<ClusterDatabase> All => _all;

    public IEnumerable<string> Alarms => _all
        .Select(database => database.Problem is { } problem ? $"SQLite database {database.Name}: {problem}" : null)
        .Append(_problem).OfType<string>();

    /// <summary>What the node has yet to rebuild, in words; or null.</summary>
    public string? Rebuilding
    {
        get
        {
            if (_awaitsCatalogs) return "its SQLite databases";
            var awaited = Array.Find(_all, database => database.IsRebuilding && (!_wasWhole || database.Head.Position > 0));
            _wasWhole |= awaited is null;
            return awaited is null ? null : $"the SQLite database {awaited.Name}";
        }
    }

    public static string Missing(string name) => $"the cluster has no database {name}; create it with `cluster sqlite create`";

    public void Start(NodeContext context, PageLogHost host, PeerClient peers, ILoggerFactory logs)
    {
        var (router, directory) = (context.Shards!.Router, context.Shards.Directory);
        var clock = new MonotonicClock(context.Time);
        double patience = 3 * context.Membership.LinkHeartbeat.TotalMicroseconds;
        var node = new DatabaseNode(
            context.Contact.Self.Id,
            other => context.Links.All.Any(link => link.Node == other && link.Connected && clock.Now - link.HeardAt < patience),
            host.Watch)
        {
            IsReader = () => context.Topology?.Content.IsReader(context.Contact.Self.Id) == true,
            DatabaseCount = () => _all.Length,
            IsImpaired = other => context.Topology?.Penalties is { } penalties
                && penalties.GetValueOrDefault(other) > penalties.GetValueOrDefault(context.Contact.Self.Id),
        };
        lock (_gate)
        {
            if (_stop.IsCancellationRequested) return;
            var watch = new CatalogWatch(this, host.Self, peers, logs.CreateLogger("sqlite"));
            _node = new(node, router, directory, logs, watch, host.Self.Topology);
            if (_awaitsCatalogs) Watch();
            _followingRole = FollowRoleAsync(context, node);
        }
    }

    public ClusterDatabase? Find(string name) => Array.Find(_all, database => database.Name == name);

    /// <summary>Null only if a quorum has confirmed that it does not exist.</summary>
    /// <param name="confirm">Also asks about one that is open, which may have been deleted.</param>
    public async ValueTask<ClusterDatabase?> FindAsync(string name, bool confirm, CancellationToken cancellation)
    {
        if (Find(name) is { } open && !confirm) return open;
        await RefreshAsync(PageLogName.SlotOf(name), cancellation).ConfigureAwait(false);
        return Find(name);
    }

    /// <summary>If cluster.sqlite.databases names the database, gives it an entry in its catalog unless it was deleted.</summary>
    public Task AddListedAsync(string name, CancellationToken cancellation)
    {
        if (!_settings.Databases.Contains(name)) return Task.CompletedTask;
        var log = DatabaseContext.LogOf(_node!.Router, name);
        return new DatabaseCatalog(log.Keys).AddListedAsync(name, log, cancellation);
    }

    /// <summary>The serving shards that can have a catalog.</summary>
    public static IEnumerable<int> ShardsIn(ShardMap map) => map.Serving.Where(shard => map[shard].Keys.Has(0));

    /// <summary>Needs a quorum only if the catalog has changed. After a move it reads that of one of the shard's children.</summary>
    public async Task<CatalogState> FollowAsync(int shard, CancellationToken cancellation)
    {
        int slot = _node!.Router.Map[shard].Keys.SlotsOf(0).First;
        var local = await CatalogAt(slot).ReadAsync(local: true, cancellation).ConfigureAwait(false);
        lock (_gate)
        {
            if (_problem is null && _catalogs.TryGetValue(ShardAt(slot), out var known) && known.Revision >= local.Revision) return known;
        }

        return await RefreshAsync(slot, cancellation).ConfigureAwait(false);
    }

    /// <summary>Blocks. On Windows it fails while an application has a file open.</summary>
    public void RemoveDeletedFolders()
    {
        List<(string, string)> listed;
        lock (_gate)
        {
            if (!_mayHaveDeletedFolders || !_closing.IsCompleted) return;
            _mayHaveDeletedFolders = false;
            listed = [.. _listed.Select(name => (name, CatalogEntry.ListedId))];
        }

        try
        {
            foreach (var (name, id) in _root.ListCreated().Concat(listed))
                if (IsDeleted(name, id)) _root.Delete(name, id);
        }
        catch
        {
            lock (_gate) _mayHaveDeletedFolders = true;
            throw;
        }

        bool IsDeleted(string name, string id)
        {
            int slot = PageLogName.SlotOf(name);
            lock (_gate) return _closing.IsCompleted && _catalogs.TryGetValue(ShardAt(slot), out var catalog) && catalog.IdOf(name) != id;
        }
    }

    public void WriteMetrics(MetricWriter to) => DatabaseMetrics.Write(to, _all);

    /// <summary>Releases the leases. Call while the shards still run.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        Task[] ending;
        lock (_gate) ending = [_closing, _followingRole, _watching ?? Task.CompletedTask, .. _all.Select(CloseAsync)];
        await Task.WhenAll(ending).ConfigureAwait(false);
        _root.Dispose();
    }

    private static Task CloseAsync(ClusterDatabase database) => database.DisposeAsync().AsTask();

    /// <summary>A reader keeps no standby copies, so the databases have work when the node becomes a voter.</summary>
    private async Task FollowRoleAsync(NodeContext context, DatabaseNode node)
    {
        for (bool? wasReader = null; !_stop.IsCancellationRequested;)
        {
            var changed = context.TopologyNewerThanAsync(context.Topology!.Epoch);
            bool isReader = node.IsReader();
            foreach (var database in isReader == wasReader ? [] : _all) database.Wake();
            wasReader = isReader;
            await changed.WaitAsync(_stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private int ShardAt(int slot) => _node!.Router.Map.ShardOf(0, slot);

    private DatabaseCatalog CatalogAt(int slot) => new(new RoutedShardKeys(_node!.Router, slot));

    /// <summary>Reads the catalog of the shard that has the hash slot.</summary>
    private async Task<CatalogState> RefreshAsync(int slot, CancellationToken cancellation)
    {
        while (true)
        {
            int shard = ShardAt(slot);
            await AddAllListedAsync(shard, cancellation).ConfigureAwait(false);
            var state = await CatalogAt(slot).ReadAsync(local: false, cancellation).ConfigureAwait(false);
            lock (_gate)
            {
                // A parent's catalog must not undo what a child's has shown.
                if (ShardAt(slot) == shard) return Adopt(shard, state);
            }
        }
    }

    /// <summary>It precedes the first read of a shard's catalog, so no request finds a listed database missing.</summary>
    private async Task AddAllListedAsync(int shard, CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_catalogs.ContainsKey(shard)) return;
        }

        foreach (string name in _settings.Databases.Where(name => ShardAt(PageLogName.SlotOf(name)) == shard))
            await AddListedAsync(name, cancellation).ConfigureAwait(false);
    }

    private CatalogState Adopt(int shard, CatalogState state)
    {
        if (_stop.IsCancellationRequested) throw new PageLogException(PageLogProblem.Unavailable, "the node is stopping");
        if (_catalogs.TryGetValue(shard, out var known) && known.Revision > state.Revision) state = known;
        _catalogs[shard] = state;
        _mayHaveDeletedFolders = true;
        var gone = Array.FindAll(_all, open => open.Shard == shard && state.IdOf(open.Name) != open.Id);
        foreach (var deleted in gone) deleted.IsKept = false;
        if (gone is not []) (_all, _closing) = ([.. _all.Except(gone)], Task.WhenAll(gone.Select(CloseAsync).Append(_closing)));
        if (!state.Databases.IsEmpty) Watch();
        foreach (string name in state.Databases.Keys)
            if (state.IdOf(name) is { } id && Find(name) is null) Open(name, id);
        _problem = null;
        if (_awaitsCatalogs) _awaitsCatalogs = !ShardsIn(_node!.Router.Map).All(_catalogs.ContainsKey);
        return state;
    }

    private DatabaseFolder Prepare(string name, string id, ILogger logger)
    {
        try
        {
            return _root.Prepare(name, id, logger);
        }
        catch (SettingsException e)
        {
            throw new PageLogException(PageLogProblem.Unavailable, _problem = $"SQLite database {name}: {e.Message}");
        }
    }

    private void Open(string name, string id)
    {
        var (log, logger) = (DatabaseContext.LogOf(_node!.Router, name), _node.Logs.CreateLogger($"sqlite/{name}"));
        var folder = Prepare(name, id, logger);
        if (id == CatalogEntry.ListedId) _listed.Add(name);
        int slot = PageLogName.SlotOf(name);
        var context = new DatabaseContext(name, log, () => _node.Shards[ShardAt(slot)], folder, _settings, logger)
        {
            Id = id, KeepsSteps = () => _node.Topology.Features.Allows(Feature.EntrySteps),
            KeepsBatons = () => _node.Topology.Features.Allows(Feature.BegunBatons),
            Demand = SourceDemand.Of(_node.Router, log.Name, () => _node.Topology.Features.Allows(Feature.SourceSlots)),
        };
        _all = [.. _all, new ClusterDatabase(context, _node.Self)];
    }

    private void Watch()
    {
        if (IsWatching) return;
        _watching = Task.Run(() => _node!.Watch.RunAsync(_node.Router, _node.Shards, _stop.Token));
        _onFirst(this);
    }

    private sealed record Surroundings(
        DatabaseNode Self, ShardRouter Router, ShardDirectory Shards, ILoggerFactory Logs, CatalogWatch Watch, ITopologyView Topology);
}
