using Cluster.Storage;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>Restores a SQLite database from a replica. It never writes to the replica.</summary>
public static class SqliteRestore
{
    /// <summary>Chooses the files of a restore without applying them.</summary>
    /// <exception cref="SqliteRestoreException">The replica does not have the requested state.</exception>
    public static async Task<SqliteRestorePlan> PlanAsync(
        IReplicaStore store, SqliteRestoreOptions? options = null, CancellationToken cancellation = default)
    {
        (options ??= new()).Validate();
        var files = await LtxChain.ListAsync(store, cancellation).ConfigureAwait(false);
        return await new SqliteRestorePlanner(store, files, options, cancellation).PlanAsync().ConfigureAwait(false);
    }

    /// <summary>The first and the last state that can be restored. Null if the replica is empty.</summary>
    /// <exception cref="SqliteRestoreException">A file that the last state needs is missing.</exception>
    public static async Task<SqliteRestoreRange?> GetRangeAsync(IReplicaStore store, CancellationToken cancellation = default)
    {
        var files = await LtxChain.ListAsync(store, cancellation).ConfigureAwait(false);
        return await new SqliteRestorePlanner(store, files, new(), cancellation).RangeAsync().ConfigureAwait(false);
    }

    /// <summary>Creates the database file, and returns the plan that was applied. Null if an option skips the restore.</summary>
    /// <exception cref="SqliteRestoreException">The output exists, or the replica does not have the requested state.</exception>
    public static async Task<SqliteRestorePlan?> RestoreAsync(
        IReplicaStore store, string outputPath, SqliteRestoreOptions? options = null, CancellationToken cancellation = default)
    {
        (options ??= new()).Validate();
        if (options.IfDatabaseNotExists && HasContent(outputPath)) return null;
        try
        {
            var job = new RestoreJob(store, FullPath(outputPath), options, cancellation) { FillsEmptyFile = options.IfDatabaseNotExists };
            return await job.RunAsync().ConfigureAwait(false);
        }
        catch (SqliteRestoreException error) when (error.Problem == SqliteRestoreProblem.NoBackup && options.IfReplicaExists)
        {
            return null;
        }
    }

    /// <summary>
    /// Restores the latest state or continues an earlier copy, and keeps it current. It returns when it is cancelled.
    /// An error of the first poll is thrown. Later errors are reported as warnings and retried.
    /// </summary>
    public static async Task FollowAsync(
        IReplicaStore store, string outputPath, SqliteFollowOptions? options = null, CancellationToken cancellation = default)
    {
        (options ??= new()).Restore.Validate();
        if (options.Restore.TxId is not null || options.Restore.Timestamp is not null)
            throw new ArgumentException("A copy that follows cannot have a TXID or a timestamp.", nameof(options));
        if (options.Restore.IfDatabaseNotExists && Exists(outputPath))
            return;
        using var timer = new PeriodicTimer(options.Interval);
        using var follower = new ReplicaFollower(store, outputPath, options);
        try
        {
            if (await follower.CatchUpAsync(cancellation).ConfigureAwait(false) != TxId.Zero)
                await PollAsync(follower, timer, options.Restore.Warning, cancellation).ConfigureAwait(false);
            else if (!options.Restore.IfReplicaExists)
                throw new SqliteRestoreException(SqliteRestoreProblem.NoBackup, $"no snapshots available in {store.Address}");
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // Cancellation is the normal way to stop following.
        }
    }

    /// <summary>Follows a symbolic link, as SQLite does. The link to a lost database often outlives it.</summary>
    internal static string FullPath(string path)
    {
        var file = new FileInfo(path);
        return file.LinkTarget is null ? file.FullName : file.ResolveLinkTarget(returnFinalTarget: true)!.FullName;
    }

    /// <summary>Unlike <see cref="File.Exists"/>, it is false for a link whose target is missing.</summary>
    internal static bool Exists(string path) => File.Exists(FullPath(path));

    /// <summary>False for a missing or empty database, also behind a link.</summary>
    internal static bool HasContent(string path) => new FileInfo(FullPath(path)) is { Exists: true, Length: > 0 };

    private static async Task PollAsync(ReplicaFollower follower, PeriodicTimer timer, Action<string>? warn, CancellationToken cancellation)
    {
        string? reported = null;
        while (await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false))
        {
            try
            {
                await follower.CatchUpAsync(cancellation).ConfigureAwait(false);
                reported = null;
            }
            catch (Exception error) when (error is StorageException or IOException)
            {
                if (error.Message != reported)
                    warn?.Invoke($"the copy stays at TXID {follower.Position}: {error.Message}");
                reported = error.Message;
            }
        }
    }
}
