using System.Collections.Concurrent;

namespace Cluster.Sqlite.Client;

/// <summary>Statements for the stream of a baton, or for a new one. The first error ends them.</summary>
internal sealed record StreamRequest(string? Baton, Statement[] Statements, SessionFields Fields)
{
    /// <summary>No later request needs the stream.</summary>
    public bool Closes { get; init; }

    /// <summary>Whether the outcome is unknown if the reply is lost.</summary>
    public bool MayCommit { get; init; }

    /// <summary>A transaction may be open while the statements run.</summary>
    public bool HasTransaction { get; init; }

    /// <summary>It may begin a transaction, and has no baton that works only once.</summary>
    public bool Begins { get; init; }
}

/// <summary>What the connections of one connection string share in a process. Any thread.</summary>
internal abstract class DatabaseAccess(ConnectionSettings settings)
{
    private static readonly ConcurrentDictionary<string, DatabaseAccess> Known = new();

    private readonly ConcurrentStack<Session> _pool = new();

    /// <summary>The hashes of queries under whose readers other commands have run. A collision costs only a request.</summary>
    private readonly int[] _outerQueries = new int[4096];

    public ConnectionSettings Settings => settings;

    public SchemaChanges SchemaChanges { get; } = new();

    /// <summary>Null if requests need no thread but their caller's.</summary>
    public virtual WriteLanes? Lanes => null;

    /// <summary>The one that gets the next request.</summary>
    public virtual Uri? Node => null;

    public static DatabaseAccess Of(string connectionString) => Known.GetOrAdd(connectionString, Create);

    /// <summary>For a connection string that will not be used again.</summary>
    public static void Forget(string connectionString) => Known.TryRemove(connectionString, out _);

    public bool IsOuterQuery(int hash) => _outerQueries[(uint)hash % _outerQueries.Length] == hash;

    public void AddOuterQuery(int hash) => _outerQueries[(uint)hash % _outerQueries.Length] = hash;

    public Session TakeSession() => _pool.TryPop(out var session) ? session : new(this);

    /// <summary>It holds no lock, and there are never more than were in use at once.</summary>
    public void Return(Session session)
    {
        if (settings.Pooling) _pool.Push(session);
    }

    /// <summary>A request that fails as a whole leaves no transaction whose baton nobody has (Session.I7).</summary>
    public abstract Task<PipelineReply> ExchangeAsync(StreamRequest request, Call call);

    /// <summary>Ends a stream without waiting.</summary>
    /// <param name="lane">That of its transaction. It is given back.</param>
    public abstract void Release(string baton, WriteLanes.Lane? lane);

    /// <summary>A connection to a replica file that is new enough. Null if the writer has to answer.</summary>
    public virtual Task<ReplicaConnection?> TryOpenReplicaAsync(Call call) => Task.FromResult<ReplicaConnection?>(null);

    /// <param name="awaitsNodes">False fails at once if no node can be reached.</param>
    public abstract Task<bool> ExistsAsync(Call call, bool awaitsNodes = true);

    public abstract Task CreateAsync(Call call);

    public abstract Task DeleteAsync(Call call);

    /// <summary>Returns the sessions that it had.</summary>
    protected List<Session> ClearPool()
    {
        List<Session> idle = [];
        while (_pool.TryPop(out var session)) idle.Add(session);
        return idle;
    }

    private static DatabaseAccess Create(string connectionString)
    {
        var parsed = new ConnectionSettings(connectionString);
        return parsed.Folder is null ? new RemoteDatabase(parsed) : new FileDatabase(parsed);
    }
}
