using System.CommandLine;
using Cluster.Sqlite;
using Cluster.Sqlite.Replication;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite databases`, `status` and `reset`. They use local files only.</summary>
internal static class DatabaseVerbs
{
    public static Command[] Create() => [CreateDatabases(), CreateStatus(), CreateReset()];

    private static Command CreateDatabases()
    {
        var command = new Command("databases", "Lists the databases of the configuration.");
        var config = new ConfigOptions(command);
        command.SetAction(parsed => TextTable.Write(
            parsed.InvocationConfiguration.Output,
            [["path", "replica", "location"], .. config.Load(parsed).Discover().Select(RowOf)]));
        return command;

        static string[] RowOf(DatabaseConfig database) => [database.Path, database.Replica.Type, $"{database.Replica}"];
    }

    private static Command CreateStatus()
    {
        var path = new Argument<string?>("DB") { Description = "One database. Default: all.", Arity = ArgumentArity.ZeroOrOne };
        var command = new Command("status", "Prints how far each database is captured and uploaded.") { path };
        var config = new ConfigOptions(command);
        command.SetAction(parsed =>
        {
            var databases = parsed.GetValue(path) is { } one ? [config.FindLocal(parsed, one)]
                : config.Load(parsed).Discover().Select(database => (database.Path, database.MetaPath));
            string[] header = ["database", "status", "local txid", "wal size", "replicated txid"];
            TextTable.Write(parsed.InvocationConfiguration.Output, [header, .. databases.Select(StatusOf)]);
        });
        return command;
    }

    private static string[] StatusOf((string Path, string MetaPath) database)
    {
        if (!File.Exists(database.Path)) return [database.Path, "no database", "-", "-", "-"];
        string wal = SizeOf(new FileInfo(database.Path + "-wal") is { Exists: true } file ? file.Length : 0);
        return StagingFolder.Peek(database.MetaPath) is { TxId.IsZero: false } position
            ? [database.Path, position.IsFileForeign ? "replaced" : "ok", $"{position.TxId}", wal, $"{position.ReplicatedTxId}"]
            : [database.Path, "not initialized", "-", wal, "-"];
    }

    private static string SizeOf(long bytes) => bytes switch
    {
        < 1_000 => $"{bytes} B",
        < 1_000_000 => $"{bytes / 1e3:0.#} kB",
        < 1_000_000_000 => $"{bytes / 1e6:0.#} MB",
        _ => $"{bytes / 1e9:0.#} GB",
    };

    private static Command CreateReset()
    {
        var path = new Argument<string>("DB") { Description = "A database that is not being replicated." };
        var command = new Command("reset", "Clears the local replication state. The database and the replica are not changed.") { path };
        var config = new ConfigOptions(command);
        command.SetAction(parsed =>
        {
            var (database, meta) = config.FindLocal(parsed, parsed.GetValue(path)!);
            SqliteReplicator.Reset(database, new() { MetaPath = meta });
            parsed.InvocationConfiguration.Output.WriteLine(
                $"{database}: the local state is cleared. If the file differs from the backup, the next start needs -supersede.");
        });
        return command;
    }
}
