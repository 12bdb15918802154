using System.CommandLine;
using System.Globalization;
using Cluster.Server.Sqlite;
using Cluster.Sqlite;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Sqlite.Restore;
using static Cluster.Node.Verbs.Sqlite.StateOptions;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite restore`: creates a database from a replica, prints the plan for that, or follows the replica.</summary>
internal sealed class SqliteRestoreVerb
{
    private readonly Command _command = new("restore", "Restores a database to its latest state, a TXID or a time.");
    private readonly ReplicaArgument _source;
    private readonly StateOptions _state;
    private readonly Option<string> _output, _integrity, _parallelism;
    private readonly DurationOption _interval = StateOptions.FollowInterval();
    private readonly Option<bool> _dryRun, _follow, _ifMissing, _ifReplica;

    private SqliteRestoreVerb()
    {
        _output = Add<string>("-o", "The file to create. Default: the database's own path.", "PATH");
        _state = new StateOptions(_command, "Restores", IfCompacted.NearestUnlessExact);
        _dryRun = Add<bool>("--dry-run", "Prints the plan and writes nothing.");
        _integrity = Add<string>("--integrity-check", "Has SQLite check the result. Default: structure.", "none|structure|quick|full");
        _parallelism = Add<string>("--parallelism", "How many files are downloaded at once. Default: 8.", "N");
        _ifMissing = Add<bool>("--if-db-not-exists", "Succeeds without restoring if the output exists.");
        _ifReplica = Add<bool>("--if-replica-exists", "Succeeds without restoring if the replica is empty.");
        _follow = Add<bool>("-f", "Keeps the output current as a read-only copy, until interrupted.");
        _command.Add(_interval);
        _output.Aliases.Add("--output");
        _follow.Aliases.Add("--follow");
        _source = new ReplicaArgument(_command);
        _command.SetAction(RunAsync);
    }

    public static Command Create() => new SqliteRestoreVerb()._command;

    public static string OutputPath(string text, string name = "-o") =>
        string.IsNullOrWhiteSpace(text) || Path.EndsInDirectorySeparator(text) || Directory.Exists(text)
            ? throw new SettingsException($"{name}: expected the path of a file, got '{text}'")
            : SqliteConfig.ExpandPath(text);

    public static string Describe(SqliteRestorePlan plan) =>
        $"{(plan.TxId.IsZero ? "the state" : $"TXID {plan.TxId}")} of {SqliteRestorePlanner.Format(plan.Timestamp)}";

    private static void WritePlan(TextWriter output, SqliteRestorePlan plan)
    {
        var legacy = plan.LegacyFiles.Select(file => new[] { file.Name, $"{file.Bytes}", SqliteRestorePlanner.Format(file.CreatedAt) });
        if (plan.Files.Count > 0) SqliteLtxVerb.WriteTable(output, plan.Files);
        else TextTable.Write(output, [["name", "size", "created"], .. legacy]);
        output.WriteLine($"would restore {Describe(plan)}");
    }

    private static int? ParseParallelism(string text) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out int count) && count is > 0 and <= SqliteRestoreOptions.ParallelismMax
            ? count
            : null;

    private static IntegrityCheck? ParseCheck(string text) =>
        text.All(char.IsAsciiLetter) && Enum.TryParse(text, ignoreCase: true, out IntegrityCheck check) ? check : null;

    private Option<T> Add<T>(string name, string description, string? value = null)
    {
        var option = new Option<T>(name) { Description = description, HelpName = value };
        _command.Add(option);
        return option;
    }

    private SqliteRestoreOptions ReadOptions(ParseResult parsed)
    {
        var options = _state.Parse(parsed) with
        {
            IntegrityCheck = Read(parsed, _integrity, ParseCheck, "none, structure, quick or full") ?? IntegrityCheck.Structure,
            IfDatabaseNotExists = parsed.GetValue(_ifMissing),
            IfReplicaExists = parsed.GetValue(_ifReplica),
        };
        if (parsed.GetValue(_follow) && (options.TxId is not null || options.Timestamp is not null || parsed.GetValue(_dryRun)))
            throw new SettingsException("-f cannot be combined with -txid, -timestamp or -dry-run");
        int? parallelism = Read(parsed, _parallelism, ParseParallelism, $"a number from 1 to {SqliteRestoreOptions.ParallelismMax}");
        return options with { Parallelism = parallelism ?? options.Parallelism };
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var (output, errors) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        var options = ReadOptions(parsed);
        await using var store = _source.Open(parsed, out string? database);
        string? path = parsed.GetValue(_output) is { } given ? OutputPath(given) : database;
        if (path is null && !parsed.GetValue(_dryRun)) throw new SettingsException("output path required with a replica URL: add -o PATH");
        using var signals = new StopSignals(cancellation);
        try
        {
            if (options.IfDatabaseNotExists && path is not null
                && (parsed.GetValue(_follow) ? SqliteRestore.Exists(path) : SqliteRestore.HasContent(path)))
                output.WriteLine("database already exists, skipping");
            else if (parsed.GetValue(_dryRun))
                WritePlan(output, await SqliteRestore.PlanAsync(store, options, signals.Token).ConfigureAwait(false));
            else
                await RestoreAsync(parsed, store, path!, options with { IfReplicaExists = false }, signals.Token).ConfigureAwait(false);
        }
        catch (SqliteRestoreException e) when (e.Problem == SqliteRestoreProblem.NoBackup && options.IfReplicaExists)
        {
            output.WriteLine("no matching backups found");
        }
        catch (SqliteRestoreException e) when (e.Problem == SqliteRestoreProblem.NoBackup && store is PageLogStore log)
        {
            throw ReplicaArgument.NoSuchDatabase(log);
        }
        catch (OperationCanceledException) when (signals.Token.IsCancellationRequested)
        {
            errors.WriteLine("cluster: interrupted; nothing was restored");
            return ExitCode.Interrupted;
        }

        return ExitCode.Ok;
    }

    private async Task RestoreAsync(
        ParseResult parsed, IReplicaStore store, string path, SqliteRestoreOptions options, CancellationToken cancellation)
    {
        using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
        options = options with { Progress = (done, total) => progress.Show("restore", done, total) };
        var follow = new SqliteFollowOptions { Restore = options, Applied = id => Print($"{path} is at TXID {id}") };
        follow = follow with { Interval = _interval.Read(parsed) };
        if (parsed.GetValue(_follow))
            await SqliteRestore.FollowAsync(store, path, follow, cancellation).ConfigureAwait(false);
        else if (await SqliteRestore.RestoreAsync(store, path, options, cancellation).ConfigureAwait(false) is { } plan)
            Print($"restored {Describe(plan)} to {path}");

        void Print(string line)
        {
            progress.Dispose();
            parsed.InvocationConfiguration.Output.WriteLine(line);
        }
    }
}
