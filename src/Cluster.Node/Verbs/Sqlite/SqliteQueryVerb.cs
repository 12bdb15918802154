using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cluster.Sqlite;
using Cluster.Sqlite.Restore;
using SQLitePCL;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite query`: runs SQL on a state of a replica, and prints the rows as they come.</summary>
internal static class SqliteQueryVerb
{
    public static Command Create()
    {
        var sql = new Argument<string>("SQL") { Description = "One or more statements." };
        var json = new Option<bool>("--json") { Description = "Prints one JSON object a line. Default: CSV with a header." };
        var stats = new Option<bool>("--stats") { Description = "Prints the TXID and the fetched bytes to standard error." };
        var trust = new Option<bool>("--allow-unchecked-pages")
        {
            Description = "Does not download a file of Litestream 0.5.16 or later to verify it. Damage can then give wrong results.",
        };
        var follow = new Option<bool>("-f", "--follow") { Description = "Runs the SQL again for each new state, until interrupted." };
        var interval = StateOptions.FollowInterval();
        var command = new Command("query", "Queries a replica at its latest state, a TXID or a time, without a restore.");
        var (state, source) = (new StateOptions(command, "Queries", IfCompacted.Nearest), new ReplicaArgument(command));
        command.Add(sql);
        Array.ForEach<Option>([json, stats, trust, follow, interval], command.Add);
        command.SetAction(async (parsed, cancellation) =>
        {
            var (at, streams) = (state.Parse(parsed), parsed.InvocationConfiguration);
            bool follows = parsed.GetValue(follow);
            if (follows && (at.TxId is not null || at.Timestamp is not null))
                throw new SettingsException("-f cannot be combined with -txid or -timestamp");
            using var timer = new PeriodicTimer(interval.Read(parsed));
            var options = new SqliteBackupOptions
            {
                TxId = at.TxId, Timestamp = at.Timestamp, Warning = at.Warning, AllowUncheckedPages = parsed.GetValue(trust),
                FollowInterval = follows ? Timeout.InfiniteTimeSpan : null,
            };
            await using var store = source.Open(parsed, out _);
            using var backup = await SqliteBackup.OpenAsync(store, options, cancellation).ConfigureAwait(false);
            while (true)
            {
                var shown = (backup.TxId, backup.Timestamp);
                Run(backup, parsed.GetRequiredValue(sql), parsed.GetValue(json), streams.Output);
                string time = SqliteRestorePlanner.Format(backup.Timestamp);
                if (parsed.GetValue(stats)) streams.Error.WriteLine($"fetched {backup.FetchedBytes} bytes of TXID {backup.TxId} of {time}");
                if (!follows) return ExitCode.Ok;
                streams.Output.Flush();
                while (shown == (backup.TxId, backup.Timestamp) && await timer.WaitForNextTickAsync(cancellation).ConfigureAwait(false))
                    await backup.PollAsync(cancellation).ConfigureAwait(false);
            }
        });
        return command;
    }

    private static void Run(SqliteBackup backup, string sql, bool json, TextWriter output)
    {
        // The URI makes the backup read-only. These flags are for the files of ATTACH.
        const int Flags = raw.SQLITE_OPEN_URI | raw.SQLITE_OPEN_READWRITE | raw.SQLITE_OPEN_CREATE;
        int code = raw.sqlite3_open_v2(backup.DataSource, out var database, Flags, null);
        using var connection = database;
        Check(code);
        raw.sqlite3_busy_timeout(database, 5000);
        Cluster.Sqlite.Client.EntityFunctions.Register(database);
        bool hasRun = false;
        while (!string.IsNullOrEmpty(sql))
        {
            Check(raw.sqlite3_prepare_v2(database, sql, out var prepared, out sql));
            using var row = prepared;
            if (row.IsInvalid) break;
            hasRun = true;
            string[] names = [.. Enumerable.Range(0, raw.sqlite3_column_count(row)).Select(i => NameOf(row, i))];
            if (!json && names.Length > 0) output.WriteLine(string.Join(',', names.Select(Csv)));
            var cells = names.Select((name, i) => json ? $"{Quote(name)}:{JsonOf(row, i)}" : Csv(TextOf(row, i)));
            while (Check(raw.sqlite3_step(row)) == raw.SQLITE_ROW)
                output.WriteLine(json ? $"{{{string.Join(',', cells)}}}" : string.Join(',', cells));
        }

        if (!hasRun) throw new SettingsException("there is no SQL statement");
        if (raw.sqlite3_get_autocommit(database) == 0) throw new SettingsException("the transaction has no COMMIT, and was rolled back");

        // PRAGMA integrity_check turns a failed read into a row.
        int Check(int result) => result is raw.SQLITE_OK or raw.SQLITE_ROW or raw.SQLITE_DONE && backup.LastError is null
            ? result
            : throw new IOException(backup.LastError?.Message ?? raw.sqlite3_errmsg(database).utf8_to_string());
    }

    private static string NameOf(sqlite3_stmt row, int column) => raw.sqlite3_column_name(row, column).utf8_to_string();

    private static string? TextOf(sqlite3_stmt row, int column) => raw.sqlite3_column_type(row, column) switch
    {
        raw.SQLITE_NULL => null,
        raw.SQLITE_BLOB => Convert.ToHexString(raw.sqlite3_column_blob(row, column)),
        raw.SQLITE_FLOAT when raw.sqlite3_column_double(row, column) is var real && double.IsFinite(real) => $"{real:R}",
        _ => raw.sqlite3_column_text(row, column).utf8_to_string(),
    };

    private static string JsonOf(sqlite3_stmt row, int column) => (raw.sqlite3_column_type(row, column), TextOf(row, column)) switch
    {
        (_, null) => "null",
        (raw.SQLITE_INTEGER or raw.SQLITE_FLOAT, [.., >= '0' and <= '9'] number) => number,
        var (_, text) => Quote(text),
    };

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";

    /// <summary>Empty text is quoted, so that it differs from NULL.</summary>
    private static string? Csv(string? text) =>
        text is "" || text.AsSpan().ContainsAny(",\"\r\n") ? $"\"{text!.Replace("\"", "\"\"")}\"" : text;
}
