using System.CommandLine;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Sqlite;
using Cluster.Sqlite.Capture;
using SQLitePCL;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite import` and `sqlite export`: a whole database goes into the cluster, or comes out.</summary>
internal static class FileVerbs
{
    private const string PageSize = "4096", UrlHelp = "cluster://HOST:PORT/NAME, with a port of any node.";
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(30);

    public static IEnumerable<Command> Create() => [Import(), Export()];

    private static Command Import()
    {
        var command = new Command("import", "Copies a SQLite file, or a state of a replica, into a database of the cluster.");
        var (state, source) = (new StateOptions(command, "Imports", IfCompacted.FailUnlessNearest), new ReplicaArgument(command));
        var url = new Argument<string>("url") { Description = UrlHelp + " A missing database is created." };
        var replace = new Option<bool>("--replace") { Description = "Replaces all that the database holds, in one transaction." };
        command.Arguments[0].Description = "A SQLite file, a replica's folder or URL (s3, abs, gs), or cluster://HOST:PORT/NAME.";
        command.Add(url);
        command.Add(replace);
        var archive = new ArchiveFallback(command);
        SetAction(command, async (parsed, cancellation) =>
        {
            using var target = new DatabaseUpload(parsed.GetRequiredValue(url), parsed.GetValue(replace));
            var (at, name, folder) = (state.Parse(parsed), source.TextOf(parsed), Directory.CreateTempSubdirectory("cluster-import-"));
            try
            {
                string file = Path.Combine(folder.FullName, "restored.db"), copy = Path.Combine(folder.FullName, "copy.db");
                var fallback = archive.IsGiven(parsed, at, name) ? archive : null;
                if (at is { TxId: null, Timestamp: null } && File.Exists(name))
                {
                    file = Path.GetFullPath(name);
                }
                else
                {
                    await using var store = source.Open(parsed, out _);
                    name = await RestoreAsync(parsed, store, fallback, file, at, cancellation).ConfigureAwait(false);
                }

                Copy(file, copy);
                using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
                await target.RunAsync(copy, (done, total) => progress.Show("import", done, total), cancellation).ConfigureAwait(false);
                return $"imported {name} into {parsed.GetValue(url)}";
            }
            catch (IOException e) when (e.Message.Contains("no such collation", StringComparison.Ordinal))
            {
                throw new IOException($"{e.Message}. The cluster has BINARY, NOCASE and RTRIM; rebuild the tables and indexes with those");
            }
            finally
            {
                folder.Delete(recursive: true);
            }
        });
        return command;
    }

    private static Command Export()
    {
        var url = new Argument<string>("url") { Description = UrlHelp };
        var file = new Argument<string>("file") { Description = "The file to create." };
        var command = new Command("export", "Copies a database of the cluster into a file, as it is or as it was.") { url, file };
        var (state, archive) = (new StateOptions(command, "Exports", IfCompacted.FailUnlessNearest), new ArchiveFallback(command));
        SetAction(command, async (parsed, cancellation) =>
        {
            await using IReplicaStore store = new PageLogStore(new HttpPageLog(parsed.GetRequiredValue(url)));
            string path = SqliteRestoreVerb.OutputPath(parsed.GetRequiredValue(file), file.Name);

            // An export is also the way to repair a damaged database.
            var at = state.Parse(parsed) with { IntegrityCheck = IntegrityCheck.None };
            var fallback = archive.IsGiven(parsed, at, store.Address) ? archive : null;
            return $"exported {await RestoreAsync(parsed, store, fallback, path, at, cancellation).ConfigureAwait(false)} to {path}";
        });
        return command;
    }

    private static void SetAction(Command command, Func<ParseResult, CancellationToken, Task<string>> run) =>
        command.SetAction(async (parsed, cancellation) =>
        {
            using var signals = new StopSignals(cancellation);
            try
            {
                parsed.InvocationConfiguration.Output.WriteLine(await run(parsed, signals.Token).ConfigureAwait(false));
                return ExitCode.Ok;
            }
            catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"cluster: interrupted; nothing was {command.Name}ed");
                return ExitCode.Interrupted;
            }
        });

    private static async Task<string> RestoreAsync(
        ParseResult parsed, IReplicaStore store, ArchiveFallback? archive, string path, SqliteRestoreOptions at, CancellationToken end)
    {
        try
        {
            return SqliteRestoreVerb.Describe((await SqliteRestore.RestoreAsync(store, path, at, end).ConfigureAwait(false))!);
        }
        catch (SqliteRestoreException e) when (archive is not null && e.Problem != SqliteRestoreProblem.OutputExists)
        {
            parsed.InvocationConfiguration.Error.WriteLine($"cluster: reading the archive, because the cluster says: {e.Message}");
            return SqliteRestoreVerb.Describe(await archive.RestoreAsync(parsed, store.Address, path, at, end).ConfigureAwait(false));
        }
        catch (SqliteRestoreException e) when (e.Problem == SqliteRestoreProblem.NoBackup && store is PageLogStore log)
        {
            throw ReplicaArgument.NoSuchDatabase(log);
        }
        catch (SqliteRestoreException e) when (e.Problem == SqliteRestoreProblem.NotAvailable && at.IsExact)
        {
            string fromArchive = store is PageLogStore ? "-archive URL reads that state from the cluster's archive. " : "";
            throw new SettingsException($"{e.Message}. Nothing was changed. {fromArchive}-nearest accepts an earlier state, if any");
        }
    }

    /// <summary>One state of a file that may be in use, with its WAL, in pages of the cluster's size. Rowids stay.</summary>
    private static void Copy(string path, string to)
    {
        if (!SqliteConnection.IsDatabase(path)) throw new SettingsException($"{path} is not a SQLite database, or is empty or encrypted");
        using var source = SqliteConnection.Open(path, BusyTimeout);
        if (File.Exists(source.FilePath + "-wal")) raw.sqlite3_db_config(source.Handle, raw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, out _);
        if (source.Execute("PRAGMA page_size") != PageSize)
        {
            Cluster.Sqlite.Client.EntityFunctions.Register(source.Handle);
            source.Execute($"PRAGMA page_size = {PageSize}");
            source.Execute($"VACUUM INTO '{to.Replace("'", "''")}'");
            return;
        }

        using var copy = SqliteConnection.Open(to, BusyTimeout, create: true);
        try
        {
            if (!Upload.TryCopy(source.Handle, copy.Handle)) throw new IOException($"{path}: database is locked");
        }
        catch (StatementException e)
        {
            throw new IOException($"{path} cannot be copied to {to}: {e.Message}");
        }
    }
}
