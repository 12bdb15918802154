using System.Text;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>
/// Keeps a read-only copy of a replicated database current. One caller at a time.
/// The position in <c>PATH-txid</c> is written after the copy is synced, so a crash at most repeats changes.
/// Each catch-up is applied as one merged file, which covers every page that an interrupted one has touched.
/// </summary>
internal sealed class ReplicaFollower(IReplicaStore store, string path, SqliteFollowOptions? options = null) : IDisposable
{
    public const string PositionSuffix = "-txid";

    private readonly string _path = SqliteRestore.FullPath(path);
    private DatabaseCopy? _copy;

    public TxId Position { get; private set; }

    private string Folder => Path.GetDirectoryName(_path)!;

    /// <summary>Creates or updates the copy and returns its position, which is zero while the replica is empty.</summary>
    public async Task<TxId> CatchUpAsync(CancellationToken cancellation = default)
    {
        var before = Position;
        var running = _copy is not null && File.Exists(_path);
        if (!running && !await OpenAsync(cancellation).ConfigureAwait(false))
            return Position;

        // A follower that keeps up finds all it needs in level 0.
        var syncs = running ? await store.ListAsync(0, cancellation).ConfigureAwait(false) : [];
        var chain = LtxChain.From(Position, syncs);
        if (syncs.Count == 0 || syncs[^1].MaxTxId != (chain.Count > 0 ? chain[^1].MaxTxId : Position))
            chain = await LtxChain.ToLatestAsync(store, Position, cancellation).ConfigureAwait(false);
        if (chain.Count > 0)
            await BlockingWork.RunAsync(() => Apply([.. chain], cancellation), cancellation).ConfigureAwait(false);
        if (Position != before)
            options?.Applied?.Invoke(Position);
        return Position;
    }

    public void Dispose()
    {
        _copy?.Dispose();
        _copy = null;
    }

    private async Task<bool> OpenAsync(CancellationToken cancellation)
    {
        Dispose();
        Position = TxId.Zero;
        var restore = new RestoreJob(store, _path, options?.Restore ?? new(), cancellation)
        {
            BeforePublish = (database, plan) =>
            {
                if (plan.TxId.IsZero)
                    throw new SqliteRestoreException(SqliteRestoreProblem.NotAvailable, "a replica of Litestream 0.3 cannot be followed");
                DatabaseCopy.UseRollbackJournal(database);
                WritePosition(plan.TxId);
            },
        };
        try
        {
            if (!File.Exists(_path))
                await restore.RunAsync().ConfigureAwait(false);
        }
        catch (SqliteRestoreException error) when (error.Problem == SqliteRestoreProblem.NoBackup)
        {
            return false;
        }

        if (!File.Exists(_path + PositionSuffix) || !TxId.TryParse(File.ReadAllText(_path + PositionSuffix).Trim(), out var position))
        {
            throw new SqliteRestoreException(SqliteRestoreProblem.OutputExists,
                $"{_path} exists without a valid {PositionSuffix} file, so it cannot follow; delete it to restore it again");
        }

        (_copy, Position) = (new DatabaseCopy(_path), position);
        PendingFile.DeleteAbandoned(Folder, Path.GetFileName(_path));
        return true;
    }

    private void Apply(LtxFileInfo[] chain, CancellationToken cancellation)
    {
        using var spool = new Spool(Folder, cancellation);
        using (var inputs = new MergeInputs(file => store.OpenAsync(file, cancellation), Folder, cancellation))
            inputs.Open(chain).WriteTo(spool, Folder, cancellation);
        using var changes = spool.OpenRead();
        _copy!.Apply(changes, cancellation);
        WritePosition(chain[^1].MaxTxId);
        Position = chain[^1].MaxTxId;
    }

    private void WritePosition(TxId position)
    {
        using var file = new PendingFile(_path + PositionSuffix);
        file.Write(Encoding.ASCII.GetBytes($"{position}\n"));
        file.Publish(replace: true);
    }
}
