using System.Text;
using Cluster.Platform.Threading;
using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Replication;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Restore;

/// <summary>
/// Keeps a read-only copy of a replicated database current. One caller at a time.
/// The position in <c>PATH-txid</c> is written after the copy is synced, so a crash at most repeats changes.
/// Each catch-up is applied as one merged file, which covers every page that an interrupted one has touched.
/// A replica that has lost files reuses TXIDs. So a position includes its timestamp, stored as the modification time of that file.
/// </summary>
internal sealed class ReplicaFollower(IReplicaStore store, string path, SqliteFollowOptions? options = null) : IDisposable
{
    public const string PositionSuffix = "-txid";

    private readonly string _path = SqliteRestore.FullPath(path);
    private DatabaseCopy? _copy;
    private long _positionMillis;

    /// <summary>A file that is known to end at the position. While it is listed, no timestamp has to be read.</summary>
    private LtxFileInfo? _anchor;

    public TxId Position { get; private set; }

    private string Folder => Path.GetDirectoryName(_path)!;

    /// <summary>Creates or updates the copy and returns its position, which is zero while the replica is empty.</summary>
    public async Task<TxId> CatchUpAsync(CancellationToken cancellation = default)
    {
        var before = Position;
        var running = _copy is { IsDetached: false };
        if (!running && !await OpenAsync(cancellation).ConfigureAwait(false))
            return Position;

        // A follower that keeps up finds all it needs in level 0.
        var from = _anchor is { Level: 0 } ? _anchor.MinTxId : Position;
        var syncs = running ? await store.ListFromAsync(0, from, cancellation).ConfigureAwait(false) : [];
        var chain = LtxChain.From(Position, syncs);
        if (syncs.Count == 0 || syncs[^1].MaxTxId != (chain.Count > 0 ? chain[^1].MaxTxId : Position))
            chain = await LtxChain.ToLatestAsync(store, Position, cancellation).ConfigureAwait(false);
        if (!syncs.Contains(_anchor) && await FindStartAsync(cancellation).ConfigureAwait(false) is var start && start != Position)
            chain = await LtxChain.ToLatestAsync(store, start, cancellation).ConfigureAwait(false);
        if (chain.Count > 0)
            await WorkerPool.Shared.RunAsync(() => Apply([.. chain], cancellation), cancellation).ConfigureAwait(false);
        if (Position != before || chain.Count > 0)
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
        (Position, _anchor) = (TxId.Zero, null);
        var restore = (options?.Restore ?? new()) with
        {
            BeforePublish = (database, plan) =>
            {
                if (plan.TxId.IsZero)
                    throw new SqliteRestoreException(SqliteRestoreProblem.NotAvailable, "a replica of Litestream 0.3 cannot be followed");
                CopyFile.UseWalMode(database);
                WritePosition(plan.TxId, plan.Timestamp);
            },
        };
        try
        {
            if (!File.Exists(_path))
                await new RestoreJob(store, _path, restore, cancellation).RunAsync().ConfigureAwait(false);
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
        _positionMillis = new DateTimeOffset(File.GetLastWriteTimeUtc(_path + PositionSuffix)).ToUnixTimeMilliseconds();
        PendingFile.DeleteAbandoned(Folder, Path.GetFileName(_path));
        return true;
    }

    /// <summary>
    /// The last TXID that the copy shares with the replica's history, or zero if that cannot be shown.
    /// Another history begins with a full copy, so the files after a shared TXID replace every page that differs.
    /// Or it begins with a restore, and then a file ends at its first TXID (<see cref="ReplicaUploader"/>).
    /// </summary>
    private async Task<TxId> FindStartAsync(CancellationToken cancellation)
    {
        var files = await store.ListAllAsync(cancellation).ConfigureAwait(false);
        var end = files.Where(file => file.MaxTxId <= Position).MaxBy(file => file.MaxTxId)?.MaxTxId;
        files.RemoveAll(file => file.MaxTxId != end);
        foreach (var file in files)
        {
            var millis = await store.FindMillisAsync(file, cancellation).ConfigureAwait(false);
            if (end == Position ? millis == _positionMillis : millis <= _positionMillis)
            {
                _anchor = end == Position ? files[0] : null;
                return file.MaxTxId;
            }
        }

        return TxId.Zero;
    }

    private void Apply(LtxFileInfo[] chain, CancellationToken cancellation)
    {
        using var spool = new Spool(Folder, cancellation);
        using (var inputs = new MergeInputs(file => store.OpenAsync(file, cancellation), Folder, cancellation))
            inputs.Open(chain).WriteTo(spool, Folder, cancellation);
        using var changes = spool.OpenRead();
        var time = LtxHeader.Read(changes).Timestamp;
        changes.Position = 0;
        _copy!.Apply(changes, cancellation);
        WritePosition(chain[^1].MaxTxId, time);
        (Position, _positionMillis, _anchor) = (chain[^1].MaxTxId, time.ToUnixTimeMilliseconds(), chain[^1]);
    }

    private void WritePosition(TxId position, DateTimeOffset time)
    {
        using var file = new PendingFile(_path + PositionSuffix);
        file.Write(Encoding.ASCII.GetBytes($"{position}\n"));
        File.SetLastWriteTimeUtc(file.Content.Path, time.UtcDateTime);
        file.Publish(replace: true);
    }
}
