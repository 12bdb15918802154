using System.CommandLine;
using Cluster.Server.Sqlite;
using Cluster.Sqlite;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite ltx`: lists the files of a replica.</summary>
internal static class SqliteLtxVerb
{
    public static Command Create()
    {
        var level = new Option<string>("--level") { Description = "Level 9 has the snapshots. Default: 0.", HelpName = "0-9|all" };
        var command = new Command("ltx", "Lists the LTX files of a replica.") { level };
        command.Aliases.Add("wal");
        var source = new ReplicaArgument(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            await using var store = source.Open(parsed, out _);
            if (store.Type == "file" && !Path.Exists(store.Address)) throw new SettingsException($"{store.Address} does not exist");
            if (store is PageLogStore log && await log.ListAsync(0, cancellation).ConfigureAwait(false) is [])
                throw ReplicaArgument.NoSuchDatabase(log);
            WriteTable(parsed.InvocationConfiguration.Output, (parsed.GetValue(level) ?? "0").Trim().ToLowerInvariant() switch
            {
                "all" => await store.ListAllAsync(cancellation).ConfigureAwait(false),
                [>= '0' and <= '9' and var digit] => await store.ListAsync(digit - '0', cancellation).ConfigureAwait(false),
                var text => throw new SettingsException($"-level: expected 0 to 9 or all, got '{text}'"),
            });
            return ExitCode.Ok;
        });
        return command;
    }

    public static void WriteTable(TextWriter output, IEnumerable<LtxFileInfo> files) =>
        TextTable.Write(output, [["level", "min_txid", "max_txid", "size", "created"], .. files.Select(Row)]);

    private static string[] Row(LtxFileInfo file) =>
        [$"{file.Level}", $"{file.MinTxId}", $"{file.MaxTxId}", $"{file.Bytes}", $"{file.CreatedAt.UtcDateTime:s}Z"];
}
