using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Platform.Threading;
using Cluster.Sqlite.Capture;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Files;

namespace Cluster.Sqlite.Restore;

/// <summary>
/// One restore. The output gets its name only when it is complete, checked and synced.
/// A crash leaves a temporary file, which the next restore to that path deletes.
/// </summary>
internal sealed class RestoreJob(IReplicaStore store, string path, SqliteRestoreOptions options, CancellationToken cancellation)
{
    /// <summary>Retention on a live replica can delete a planned file. The restore is then planned again.</summary>
    private const int AttemptsMax = 5;

    private const int HeaderBytes = 100;

    private static readonly string[] JournalSuffixes = ["-wal", "-journal"];

    /// <summary>Images often ship an empty placeholder, and opening a database creates one.</summary>
    public bool FillsEmptyFile { get; init; }

    private bool IsOutputTaken => Path.Exists(path) && !(FillsEmptyFile && new FileInfo(path) is { Exists: true, Length: 0 });

    public async Task<SqliteRestorePlan> RunAsync()
    {
        if (IsOutputTaken)
            throw OutputExists();
        for (var attempt = 1; ; attempt++)
        {
            var files = await LtxChain.ListAsync(store, cancellation).ConfigureAwait(false);
            try
            {
                return await RestoreFromAsync(files).ConfigureAwait(false);
            }
            catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound && attempt < AttemptsMax)
            {
                options.Warning?.Invoke($"a file was deleted during the restore, which starts again: {error.Message}");
            }
        }
    }

    /// <summary>Levels repeat each other's content, so other files may lead around a damaged one to the same TXID.</summary>
    private async Task<SqliteRestorePlan> RestoreFromAsync(List<LtxFileInfo> files)
    {
        var plan = await new SqliteRestorePlanner(store, files, options, cancellation).PlanAsync().ConfigureAwait(false);
        while (true)
        {
            try
            {
                await WorkerPool.Shared.RunAsync(() => Execute(plan), cancellation).ConfigureAwait(false);
                return plan;
            }
            catch (SqliteRestoreException error) when (error.DamagedFile is { } damaged)
            {
                files.RemoveAll(file => file == damaged || file.MaxTxId > plan.TxId);
                var detour = LtxChain.From(default, files);
                if (detour.Count == 0)
                    throw;
                if (detour[^1].MaxTxId != plan.TxId)
                    throw new SqliteRestoreException(error.Problem, $"{error.Message}; TXID {detour[^1].MaxTxId} does not need it", error);
                options.Warning?.Invoke($"{error.Message}; using other files instead");
                plan = new SqliteRestorePlan(detour, [], plan.Timestamp);
            }
        }
    }

    private void Execute(SqliteRestorePlan plan)
    {
        var folder = Path.GetDirectoryName(path)!;
        DurableFolder.Ensure(CurrentPlatform.Files, folder);
        PendingFile.DeleteAbandoned(folder, Path.GetFileName(path));
        using var output = new PendingFile(path, cancellation);
        if (store is ObjectReplicaStore objects && plan.LegacyFiles.Count > 0)
            new LegacyDatabaseBuilder(output, options.Progress).Build(objects, plan.LegacyFiles, options.Parallelism, cancellation);
        else
            new DatabaseBuilder(output, options.Progress).Build(store, plan.Files, options.Parallelism, cancellation);
        if (options.IntegrityCheck != IntegrityCheck.None)
        {
            output.AdmitSqlite();
            if (options.IntegrityCheck == IntegrityCheck.Structure) CheckStructure(output.Content.Path, plan);
            else CheckIntegrity(output.Content.Path);
        }

        cancellation.ThrowIfCancellationRequested();
        if (IsOutputTaken)
            throw new SqliteRestoreException(SqliteRestoreProblem.OutputExists, $"another process created {path} during the restore");
        ClearSideFiles();
        options.BeforePublish?.Invoke(output.Content, plan);
        if (IsOutputTaken)
            throw OutputExists();
        if (Path.Exists(path))
            Fill(output.Content);
        else if (!output.Publish(replace: false))
            throw OutputExists();
    }

    /// <summary>
    /// An application may have the empty file open, and would go on with it if another file took its name. The header is written last, so
    /// a crash leaves a file that SQLite refuses, and never a part of the database.
    /// </summary>
    private void Fill(IDataFile restored)
    {
        using var file = CurrentPlatform.Files.Wrap(CurrentPlatform.Files.OpenHandle(path, FileMode.Open), path);
        var buffer = new byte[1 << 20];
        Copy(from: HeaderBytes, to: restored.Length);
        Copy(from: 0, to: Math.Min(HeaderBytes, restored.Length));

        void Copy(long from, long to)
        {
            for (long at = from; at < to; at += buffer.Length)
            {
                var piece = buffer.AsSpan(0, (int)Math.Min(buffer.Length, to - at));
                restored.Read(at, piece);
                file.Write(at, piece);
            }

            file.Sync();
        }
    }

    /// <summary>A backup's checksums hold also if its database was damaged before the upload.</summary>
    private void CheckStructure(string database, SqliteRestorePlan plan)
    {
        // SQLite itself refuses every use of a file without its header.
        if (!SqliteConnection.IsDatabase(database)) return;
        string? damage;
        using (var connection = SqliteConnection.OpenWithoutLocks(database))
        {
            // Rows that break a constraint pass anyway.
            connection.Execute("PRAGMA ignore_check_constraints = ON");
            damage = connection.FindBrokenTree(options.Warning, cancellation);
        }

        File.Delete(database + "-wal");
        if (damage is null) return;
        string state = plan.TxId.IsZero ? "this state" : $"TXID {plan.TxId}";
        throw new SqliteRestoreException(
            SqliteRestoreProblem.Damaged,
            $"the database was already damaged when {state} was uploaded: {damage}. That happens if a file is replaced and its old -wal "
            + $"file stays. {options.AdviceOnDamage}");
    }

    private void CheckIntegrity(string database)
    {
        string? result;
        var needsApplication = false;
        try
        {
            using var connection = SqliteConnection.OpenWithoutLocks(database);
            result = connection.Execute(
                $"PRAGMA {(options.IntegrityCheck == IntegrityCheck.Quick ? "quick_check" : "integrity_check")}(1)");
        }
        catch (SqliteException error)
        {
            result = error.Reason;

            // The schema names a collation, function, module or tokenizer that the application registers.
            needsApplication = !error.IsDamage
                && (result.Contains("no such ", StringComparison.Ordinal) || result.Contains("unknown function", StringComparison.Ordinal));
        }

        if (needsApplication)
        {
            using var connection = SqliteConnection.OpenWithoutLocks(database);
            if (connection.FindBrokenTree(options.Warning, cancellation) is { } damage) (result, needsApplication) = (damage, false);
        }

        File.Delete(database + "-wal");
        File.Delete(database + "-shm");
        if (needsApplication)
            options.Warning?.Invoke($"the whole integrity check cannot run outside the application ({result}); the other checks passed");
        else if (result != "ok")
            throw new SqliteRestoreException(SqliteRestoreProblem.Damaged, $"integrity check failed: {result}");
    }

    /// <summary>SQLite would apply a lost database's journal to the restored file. It is kept, as it may have the last commits.</summary>
    private void ClearSideFiles()
    {
        foreach (var journal in JournalSuffixes.Select(suffix => path + suffix).Where(File.Exists))
        {
            var kept = $"{journal}.orphaned-{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}";
            if (new FileInfo(journal).Length == 0)
            {
                File.Delete(journal);
                continue;
            }

            File.Move(journal, kept);
            options.Warning?.Invoke($"{journal} belongs to an earlier database and was renamed to {Path.GetFileName(kept)}");
        }

        File.Delete(path + "-shm");
        File.Delete(path + ReplicaFollower.PositionSuffix);
        CurrentPlatform.Files.SyncFolder(Path.GetDirectoryName(path)!);
    }

    private SqliteRestoreException OutputExists() =>
        new(SqliteRestoreProblem.OutputExists, $"cannot restore, output path already exists: {path}");
}
