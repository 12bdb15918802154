using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>A database in a cluster. Any thread.</summary>
internal sealed class RemoteDatabase : DatabaseAccess
{
    private static readonly Statement[] Probe = SqlText.Split("SELECT 1");

    private readonly NodeClient _nodes;
    private readonly ReplicaLocator _replica;
    private readonly ReplicaPool _replicaPool;
    private readonly SharedProbe<Position?> _probe;
    private readonly WriterShortcut _shortcut;
    private readonly ReadFloor _floor = new();

    public RemoteDatabase(ConnectionSettings settings)
        : base(settings)
    {
        _nodes = new(settings);
        _replica = new(_nodes, settings);
        _replicaPool = new(settings.Pooling);
        _probe = new(ConfirmAsync, settings.TimeoutSeconds);
        _shortcut = new(_nodes, settings.Nodes);
        Lanes = new(_nodes, _shortcut);
    }

    public NodeRing Nodes => _nodes.Ring;

    public override Uri Node => Nodes.Current;

    public override WriteLanes Lanes { get; }

    public override async Task<PipelineReply> ExchangeAsync(StreamRequest request, Call call)
    {
        using var interruption = request.HasTransaction || request.Fields.Holds ? new Interruption(this, call.Cancellation) : null;
        Guid? client = request.HasTransaction ? _nodes.Shared.Presence.Use(_nodes) : null;
        var fields = request.Fields with { Id = interruption?.Id, Client = client };
        var pipeline = Hrana.Write(request.Baton, request.Statements, request.Closes, call, fields);
        try
        {
            var abort = interruption?.Abort ?? call.Cancellation;
            return await SendAsync(pipeline, request.MayCommit, call, abort, request.Begins).ConfigureAwait(false);
        }
        catch (Exception failure) when (interruption is not null)
        {
            // A baton has also expired if an earlier copy of this request has used it.
            if (failure as ClusterSqliteException is null or { IsUnanswered: true } or { IsStreamExpired: true })
                StreamRelease.OfRequest(this, interruption.Id);
            throw;
        }
    }

    public override void Release(string baton, WriteLanes.Lane? lane) => StreamRelease.OfBaton(this, baton, lane);

    /// <param name="begins">It may begin a transaction, and has no baton that works only once.</param>
    public async Task<PipelineReply> SendAsync(
        ReadOnlyMemory<byte> pipeline, bool mayCommit, Call call, CancellationToken abort, bool begins = false)
    {
        try
        {
            if (begins) await _nodes.Shared.Presence.AwaitStartAsync(call).ConfigureAwait(false);
            var request = new Request<PipelineReply>(HttpMethod.Post, "/v3/pipeline", Hrana.Read, pipeline, mayCommit);
            var reply = mayCommit ? null : await _shortcut.TrySendAsync(request, begins, call, abort).ConfigureAwait(false);
            if (reply is null)
            {
                reply = await _nodes.SendAsync(request, call, abort).ConfigureAwait(false);
                call.Lane?.MarkWarm(Nodes.Current);
            }

            if (reply.Position is { } position) _floor.Raise(position);
            if (reply.Schema is { } stamp) SchemaChanges.SeeWriter(stamp);
            if (reply.Error is { SqliteExtendedErrorCode: SQLitePCL.raw.SQLITE_BUSY_SNAPSHOT }) _floor.Doubt();
            return reply;
        }
        catch
        {
            _floor.Doubt();
            throw;
        }
    }

    public override async Task<ReplicaConnection?> TryOpenReplicaAsync(Call call)
    {
        if (!Settings.LocalReads || !_replica.IsFound()) return null;

        // A file that lacks even what this process has seen is not worth the question to the writer.
        if (_floor.Newest is { } seen && !_replica.Has(seen) && await _replica.FileWithAsync(seen, call).ConfigureAwait(false) is null)
            return null;

        // Only the writer can settle an unknown outcome, and begin a period of staleness.
        bool needsWriter = _floor.IsInDoubt || Settings.MaxStaleness > TimeSpan.Zero;
        if (!needsWriter && await _replica.CheckAsync(call).ConfigureAwait(false) is (true, var current, var state))
            return current is null ? null : Open(current, state);
        var floor = _floor.Within(Settings.MaxStaleness) ?? await _probe.AskAsync(call).ConfigureAwait(false);
        if (floor is null || await _replica.FileWithAsync(floor, call).ConfigureAwait(false) is not { } file) return null;
        return Open(file, floor.Snapshot);

        ReplicaConnection Open(ReplicaFile found, string? snapshot)
        {
            var connection = _replicaPool.Take(found);
            connection.Snapshot = snapshot;
            return connection;
        }
    }

    public override Task<bool> ExistsAsync(Call call, bool awaitsNodes = true) =>
        IsThereAsync(() => ConfirmAsync(call), call, awaitsNodes);

    public override Task CreateAsync(Call call) => IsThereAsync(() => ChangeAsync(HttpMethod.Put, call), call);

    public override Task DeleteAsync(Call call)
    {
        ClearPool();
        return IsThereAsync(() => ChangeAsync(HttpMethod.Delete, call), call);
    }

    /// <summary>Repeats an idempotent request. False if it finds no database.</summary>
    private static async Task<bool> IsThereAsync(Func<Task> request, Call call, bool awaitsNodes = true)
    {
        while (true)
        {
            try
            {
                await request().ConfigureAwait(false);
                return true;
            }
            catch (ClusterSqliteException error) when (error.IsMissingDatabase || (error.IsTransient && call.HasTime))
            {
                if (error.IsMissingDatabase) return false;
                if (error.IsUnreachable && !awaitsNodes) throw;
                await call.PauseAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task ChangeAsync(HttpMethod method, Call call)
    {
        try
        {
            await _nodes.SendAsync(new Request<bool>(method, "", _ => true), call, call.Cancellation).ConfigureAwait(false);
        }
        finally
        {
            _floor.Doubt();
        }
    }

    /// <summary>A position that covers every commit that was acknowledged before now.</summary>
    private async Task<Position?> ConfirmAsync(Call call)
    {
        long askedAt = TimeProvider.System.GetTimestamp();
        var reply = await SendAsync(Hrana.Write(null, Probe, closes: true, call), false, call, call.Cancellation).ConfigureAwait(false);
        if (reply.Error is { } error) throw error;
        if (reply.Position is not null) _floor.Confirm(askedAt);
        return reply.Position;
    }
}
