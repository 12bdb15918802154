using System.CommandLine;
using System.Data.Common;
using System.Net.Sockets;
using Akka.Persistence.Replicated.Client;

namespace Cluster.Node.Verbs.Journals;

/// <summary>`journal migrate`: makes a journal equal to the tables of Akka.Persistence.Sql.</summary>
internal static class MigrateVerb
{
    private static readonly string[] Engines = [SqlDatabase.PostgreSql, SqlDatabase.SqlServer, SqlDatabase.Sqlite];

    public static Command Create()
    {
        string connection = $"The application's connection string. The password may be in {SqlDatabase.PasswordVariable}.";
        var verb = new Command("migrate", "Copies the tables of Akka.Persistence.Sql, and compares both sides. Run it again to go on.")
        {
            JournalVerb.Name(), SharedOptions.At(),
            Text(SqlDatabase.PostgreSql, "CONNECTION", connection), Text(SqlDatabase.SqlServer, "CONNECTION", connection),
            Text(SqlDatabase.Sqlite, "FILE", "The database, or its connection string."),
            new Option<bool>("--follow") { Description = "Keeps copying new events until it is stopped. The journal stays closed." },
            new Option<bool>("--again") { Description = "Repeats a finished migration, unless an application has written since." },
            Text("--snapshots-from", "CONNECTION", "Another database of the same kind, which has the snapshots."),
            Text("--schema", "NAME", "The schema of the tables."),
            Text("--journal-table", "NAME", "For a table that has none of the plugin's usual names."),
            Text("--snapshot-table", "NAME", "Likewise, or none."), Text("--tag-table", "NAME", "Likewise, or none."),
            Text("--metadata-table", "NAME", "Likewise, or none."),
            Text("--tag-separator", "TEXT", "Between the tags in the journal's own column. The default is a semicolon."),
            new Option<int?>("--serializer-id") { Description = "For old rows that have none. Akka's JSON is 1.", HelpName = "N" },
        };
        verb.SetAction(RunAsync);
        return verb;

        static Option<string?> Text(string name, string value, string text) => new(name) { HelpName = value, Description = text };
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        if (Array.FindAll(Engines, option => parsed.GetValue<string?>(option) is not null) is not [var engine])
            throw new SettingsException($"name the source with one of {string.Join(", ", Engines)}");
        var console = parsed.InvocationConfiguration;
        using var interrupt = new StopSignals(cancellation);
        using var life = new Lifetime(interrupt.Token);
        try
        {
            var events = new SqlDatabase(engine, parsed.GetValue<string?>(engine)!, life.Token);
            var snapshots = parsed.GetValue<string?>("--snapshots-from") is { } other ? new SqlDatabase(engine, other, life.Token) : events;
            var tables = await SqlTables.FindAsync(events, snapshots, parsed.GetValue<string?>);
            var source = new SqlJournal(
                tables, parsed.GetValue<string?>("--tag-separator") ?? ";", parsed.GetValue<int?>("--serializer-id"));
            console.Output.WriteLine($"reading {events.Name}: {tables}");
            string address = await AdminClient.FindClientPortAsync(parsed.GetValue<string>("--at")!, "--at", life.Token);
            var store = MigrationTarget.OpenStore(address, parsed.GetValue<string>("JOURNAL")!, life.Token);
            var target = await MigrationTarget.ClaimAsync(
                store, $"{tables.Journal.Name} of {events.Name}", parsed.GetValue<bool>("--again"));
            using var progress = new ProgressLine(console.Error);
            var migration = new Migration(source, target, console.Output, progress, life.Token);
            return await migration.RunAsync(parsed.GetValue<bool>("--follow")) ? ExitCode.Ok : ExitCode.Failed;
        }
        catch (Exception e) when (e is OperationCanceledException or DbException or IOException && interrupt.Token.IsCancellationRequested)
        {
            console.Output.WriteLine("stopped: the next run goes on from here, and one without --follow finishes");
            return ExitCode.Interrupted;
        }
        catch (Exception e) when (e is DbException or IOException or InvalidDataException or NotSupportedException or SocketException)
        {
            console.Error.WriteLine($"cluster: {(e is IOException ? "" : "the source: ")}{e.Message.ReplaceLineEndings(" ")}");
            return ExitCode.Failed;
        }
    }
}
