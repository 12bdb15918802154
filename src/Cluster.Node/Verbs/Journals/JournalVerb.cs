using System.CommandLine;
using System.Text.Json;
using Akka.Persistence.Replicated;
using Akka.Persistence.Replicated.Queries;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Api.Journals;

namespace Cluster.Node.Verbs.Journals;

/// <summary>`journal …`: the journals of Akka.Persistence. Rows are printed as they arrive, with tabs or as JSON lines.</summary>
internal static class JournalVerb
{
    public static Command Create() =>
        new("journal", "Lists, shows, drops and migrates the journals of Akka.Persistence.")
        {
            List(), Ids(), Events(), Drop(), MigrateVerb.Create(), Offset(),
        };

    public static Argument<string> Name() =>
        new("JOURNAL") { Description = "Its name: default, unless the application sets akka.persistence.replicated.name." };

    private static Command List() => Verb(new("list", "Lists the journals and their states.") { SharedOptions.Json() }, async call =>
    {
        foreach (var journal in await call.ListAsync()) call.Print(journal, $"{journal.Name}\t{journal.State}");
    });

    private static Command Ids() => Verb(
        new("ids", "Lists persistence ids with their highest number and latest snapshot.") { Name(), SharedOptions.Json() }, async call =>
        {
            int count = 0;
            for (string? cursor = "0-0"; cursor is not null;)
            {
                (var ids, cursor) = await call.AskAsync<JournalIdsDocument>(HttpMethod.Get, $"/ids?{call.Query}&cursor={cursor}");
                foreach (var id in ids) call.Print(id, $"{id.Id}\thighest={id.Highest}\tsnapshot={(object?)id.Snapshot ?? "none"}");
                count += ids.Length;
            }

            if (count == 0) await call.RequireJournalAsync();
        });

    private static Command Events()
    {
        var id = new Argument<string>("ID") { Description = "A persistence id, as `ids` prints it." };
        var from = new Option<long>("--from") { Description = "The first sequence number.", HelpName = "N" };
        return Verb(new("events", "Prints the stored events of a persistence id.") { Name(), id, from, SharedOptions.Json() }, async call =>
        {
            string target = $"/events?{call.Query}&id={Uri.EscapeDataString(call.Parsed.GetValue(id)!)}";
            for (long? next = call.Parsed.GetValue(from); next is not null;)
            {
                (var events, long highest, next) = await call.AskAsync<JournalEventsDocument>(HttpMethod.Get, $"{target}&from={next}");
                if (highest == 0) await call.RequireJournalAsync();
                if (highest == 0) throw new SettingsException($"'{call.Parsed.GetValue(id)}' has never had an event in {call.Journal}");
                foreach (var one in events)
                {
                    call.Print(one, $"{one.Number}\t{one.Time:O}\toffset={one.Offset}\ttags={string.Join(',', one.Tags)}\tserializer="
                        + $"{one.Serializer}\tmanifest={one.Manifest}\t{one.Payload}{(one.Omitted > 0 ? $"… +{one.Omitted} bytes" : "")}");
                }
            }
        });
    }

    private static Command Drop()
    {
        var yes = new Option<bool>("--yes") { Description = "Confirms it." };
        return Verb(new("drop", "Deletes all events, snapshots and leases of a journal.") { Name(), yes }, async call =>
        {
            await call.RequireJournalAsync();
            if (!call.Parsed.GetValue(yes))
                throw new SettingsException($"this deletes all of the journal {call.Journal}: stop its application, and add --yes");
            await call.AskAsync<CommandReply>(HttpMethod.Delete, $"?{call.Query}");
            call.Parsed.InvocationConfiguration.Output.WriteLine($"{call.Journal} is dropped");
        });
    }

    private static Command Offset()
    {
        var old = new Argument<long>("OFFSET") { Description = "What a projection has stored under Akka.Persistence.Sql." };
        var verb = new Command("offset", "Prints the offset at which a projection goes on after `migrate`.") { old };
        verb.SetAction(parsed => parsed.InvocationConfiguration.Output.WriteLine(parsed.GetValue(old) is >= 0 and <= Tail.OrderingMax
            ? ReplicatedReadJournal.FromSqlOffset(parsed.GetValue(old)).Value
            : throw new SettingsException($"{parsed.GetValue(old)} is no offset of Akka.Persistence.Sql")));
        return verb;
    }

    private static Command Verb(Command verb, Func<Call, Task> run)
    {
        var at = SharedOptions.Http();
        verb.Add(at);
        verb.SetAction((parsed, cancellation) => run(new Call(parsed, AdminClient.UrlOf(parsed.GetValue(at)!), cancellation)));
        return verb;
    }

    private sealed record Call(ParseResult Parsed, Uri Node, CancellationToken Cancellation)
    {
        public string Journal => Parsed.GetValue<string>("JOURNAL")!;

        public string Query => $"journal={Uri.EscapeDataString(Journal)}";

        /// <summary>A scan takes as long as the journals are large. The node limits each of its steps.</summary>
        public Task<T> AskAsync<T>(HttpMethod method, string target) =>
            AdminClient.AskAsync<T>(Node, method, "/api/journals" + target, Timeout.InfiniteTimeSpan, Cancellation);

        public async Task<JournalsDocument.JournalRow[]> ListAsync() => (await AskAsync<JournalsDocument>(HttpMethod.Get, "")).Journals;

        public async Task RequireJournalAsync()
        {
            if ((await ListAsync()).All(journal => journal.Name != Journal))
                throw new SettingsException($"there is no journal '{Journal}' that this user may read: see `cluster journal list`");
        }

        public void Print(object row, string text) => Parsed.InvocationConfiguration.Output.WriteLine(
            Parsed.GetValue<bool>("--json") ? JsonSerializer.Serialize(row, ApiJson.Compact) : text);
    }
}
