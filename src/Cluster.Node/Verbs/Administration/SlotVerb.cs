using System.CommandLine;
using System.Globalization;
using Cluster.Server.Api.Slots;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`slot list | create | advance | drop | limits | history`: manages replication slots over any node's HTTP port.</summary>
internal static class SlotVerb
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly string[] Header = ["shard", "slot", "kind", "state", "restart LSN", "retained", "before loss", "last seen"];

    public static Command Create()
    {
        var command = new Command("slot", "Manages replication slots, which retain the log for replicas, archivers and change consumers.");
        command.Add(List());
        command.Add(Make());
        command.Add(Advance());
        command.Add(Drop());
        command.Add(Limits());
        command.Add(History());
        return command;
    }

    private static Option<int?> Shard() => new("--shard") { Description = "Shard number. Default: all shards.", HelpName = "N" };

    private static Argument<string> Name() => new("name") { Description = "Slot name: 1 to 64 characters from a-z, 0-9, '.', '_', '-'." };

    private static Command List()
    {
        var (node, json) = (SharedOptions.Http(), SharedOptions.Json());
        var command = new Command("list", "Lists all slots, as reported by the shard leaders.") { node, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var list = await AskAsync<SlotList>(HttpMethod.Get, parsed.GetValue(node)!, "", cancellation).ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json)) output.WriteLine(ApiJson.Indented(list));
            else TextTable.Write(output, [Header, .. list.Shards.SelectMany(shard => shard.Slots, CellsOf)]);
            return ExitCode.Ok;
        });
        return command;
    }

    private static Command Make()
    {
        var (node, shard, name) = (SharedOptions.Http(), Shard(), Name());
        var kind = new Option<string>("--kind")
        {
            Description = "elements suits every consumer of a feed. edits logs less, for one that takes them. A consumer or archiver "
                + "slot is read from its position, without a copy.",
            HelpName = "elements|edits|consumer|archiver",
            DefaultValueFactory = _ => "elements",
        };
        var from = new Option<long?>("--from")
        {
            Description = "First record that a consumer or archiver slot retains. Fails if it is gone. Default: the next record.",
            HelpName = "LSN",
        };
        var bytes = new Option<long?>("--max-bytes")
        {
            Description = "Bytes of log that the slot may retain before it is invalidated. Default: cluster.slots.max-bytes.",
            HelpName = "N",
        };
        var records = new Option<long?>("--max-records")
        {
            Description = "Records that the slot may retain before it is invalidated.",
            HelpName = "N",
        };
        var idle = new DurationOption("--max-idle", "Idle time before the slot is invalidated; 0: the default limit.", TimeSpan.Zero);
        var sqlite = new Option<string?>("--sqlite") { Description = "Follows the rows of this database.", HelpName = "NAME" };
        var bucket = new Option<string?>("--bucket") { Description = "Follows the documents of this bucket.", HelpName = "NAME" };
        var table = new Option<string[]>("--table", "--collection")
        {
            Description = "Follows only this table or collection. It may be repeated.", HelpName = "NAME",
        };
        var command = new Command("create", "Creates a slot, which retains records across leader changes. "
            + "Safe to repeat.") { name, node, shard, kind, sqlite, bucket, table, from, bytes, records, idle };
        command.Validators.Add(result =>
        {
            int sources = ((Option[])[sqlite, bucket]).Count(option => result.GetResult(option) is not null);
            if (sources + (result.GetResult(kind) is { Implicit: false } ? 1 : 0) > 1)
                result.AddError("Give only one of --kind, --sqlite and --bucket.");
            if (sources == 0 && result.GetResult(table) is not null) result.AddError("A table needs --sqlite, and a collection --bucket.");
        });
        command.SetAction((parsed, cancellation) => ChangeAsync(
            parsed, HttpMethod.Post, parsed.GetValue(node)!, parsed.GetValue(name)!, cancellation,
            [
                ("kind", parsed.GetValue(sqlite) is not null ? "sqlite"
                    : parsed.GetValue(bucket) is null ? parsed.GetValue(kind) : "bucket"),
                ("source", parsed.GetValue(sqlite) ?? parsed.GetValue(bucket)),
                .. (parsed.GetValue(table) ?? []).Select(static only => ("only", (object?)only)),
                ("shard", parsed.GetValue(shard)), ("from", parsed.GetValue(from)),
                ("maxBytes", parsed.GetValue(bytes)), ("maxRecords", parsed.GetValue(records)), ("maxIdle", idle.ReadSeconds(parsed)),
            ]));
        return command;
    }

    private static Command Advance()
    {
        var (node, name) = (SharedOptions.Http(), Name());
        var shard = new Option<int>("--shard") { Description = "Shard number.", HelpName = "N", Required = true };
        var through = new Argument<long>("lsn") { Description = "The last record that the slot's consumer no longer needs." };
        var command = new Command("advance", "Releases a slot's records up to an LSN.") { name, through, node, shard };
        command.SetAction((parsed, cancellation) => ChangeAsync(
            parsed, HttpMethod.Put, parsed.GetValue(node)!, parsed.GetValue(name)!, cancellation, ("shard", parsed.GetValue(shard)),
            ("through", parsed.GetValue(through)), ("now", "true")));
        return command;
    }

    private static Command Drop()
    {
        var (node, shard, name) = (SharedOptions.Http(), Shard(), Name());
        var command = new Command("drop", "Removes a slot and releases the log that it retained. Safe to repeat.") { name, node, shard };
        command.SetAction((parsed, cancellation) => ChangeAsync(parsed, HttpMethod.Delete, parsed.GetValue(node)!, parsed.GetValue(name)!,
            cancellation, ("shard", parsed.GetValue(shard))));
        return command;
    }

    private static Command Limits()
    {
        var node = SharedOptions.Http();
        var bytes = new Option<long>("--max-bytes")
        {
            Description = "Bytes of log that a slot may retain before it is invalidated; 0: no limit.",
            HelpName = "N",
            Required = true,
        };
        var records = new Option<long>("--max-records")
        {
            Description = "Records that a slot may retain before it is invalidated; 0: no limit.",
            HelpName = "N",
        };
        var idle = new DurationOption("--max-idle", "Idle time before a slot is invalidated; 0: no limit.", TimeSpan.Zero);
        var command = new Command("limits", "Sets the default limits of slots on all nodes. "
            + "They persist across restarts and override cluster.slots.") { node, bytes, records, idle };
        command.SetAction((parsed, cancellation) => SettingsAsync(
            parsed, HttpMethod.Put, parsed.GetValue(node)!,
            string.Create(CultureInfo.InvariantCulture,
                $"maxBytes={parsed.GetValue(bytes)}&maxRecords={parsed.GetValue(records)}&maxIdle={idle.ReadSeconds(parsed)}"),
                    withHistory: false, cancellation));
        return command;
    }

    private static Command History()
    {
        var node = SharedOptions.Http();
        var command = new Command("history", "Shows the node's slot limits and the slot events that it recorded as leader.") { node };
        command.SetAction((parsed, cancellation) =>
            SettingsAsync(parsed, HttpMethod.Get, parsed.GetValue(node)!, "view=history", withHistory: true, cancellation));
        return command;
    }

    private static async Task<int> SettingsAsync(
        ParseResult parsed, HttpMethod method, string node, string query, bool withHistory, CancellationToken cancellation)
    {
        var output = parsed.InvocationConfiguration.Output;
        try
        {
            var known = await AskAsync<SlotHistoryDocument>(method, node, $"?{query}", cancellation).ConfigureAwait(false);
            foreach (var one in withHistory ? known.History : [])
            {
                output.WriteLine($"{one.Time:u}  shard {one.Shard}  {one.Slot}  {WithCause(one.Event, one.Cause)}, "
                    + $"from LSN {one.RestartLsn}, {Megabytes(one.RetainedBytes)}");
            }

            output.WriteLine(
                $"default slot limits: {known.MaxBytes} bytes, {known.MaxRecords} records, {known.MaxIdleSeconds} s idle (0: no limit)");
            return ExitCode.Ok;
        }
        catch (ApiErrorException e)
        {
            parsed.InvocationConfiguration.Error.WriteLine($"cluster: {e.Message}");
            return ExitCode.Failed;
        }
    }

    private static async Task<int> ChangeAsync(
        ParseResult parsed, HttpMethod method, string node, string name, CancellationToken cancellation,
        params (string Name, object? Value)[] query)
    {
        // A drop is idempotent, so its reply does not say whether there was a slot.
        var before = method == HttpMethod.Delete
            ? (await AskAsync<SlotList>(HttpMethod.Get, node, "", cancellation).ConfigureAwait(false)).Shards
            : [];
        string text = string.Join('&', query.Where(part => part.Value is not null)
            .Select(part => $"{part.Name}={Uri.EscapeDataString($"{part.Value}")}"));
        var done = await AskAsync<SlotOutcome>(method, node, $"/{Uri.EscapeDataString(name)}?{text}", cancellation).ConfigureAwait(false);
        var (output, errors) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        foreach (var (shard, error, restart, warning) in done.Shards)
        {
            bool wasAbsent = before.Any(row => row.Shard == shard && row.View == "leader" && row.Slots.All(slot => slot.Name != name));
            if (warning is not null) errors.WriteLine($"shard {shard}: warning: {warning}");
            if (error is not null) errors.WriteLine($"shard {shard}: {error}");
            else if (restart is not null) output.WriteLine($"shard {shard}: {name} holds the log from LSN {restart} on");
            else output.WriteLine(wasAbsent ? $"shard {shard}: there is no {name}" : $"shard {shard}: {name} is dropped");
        }

        return done.Shards.All(row => row.Error is null) ? ExitCode.Ok : ExitCode.Failed;
    }

    private static Task<T> AskAsync<T>(HttpMethod method, string node, string rest, CancellationToken cancellation) =>
        AdminClient.AskAsync<T>(AdminClient.UrlOf(node), method, SlotsEndpoint.Path + rest, Patience, cancellation);

    private static string[] CellsOf(SlotList.ShardRow shard, SlotList.SlotRow slot) =>
    [
        WithCause($"{shard.Shard}", shard.Life), slot.Node is null ? slot.Name : $"replica of {slot.Node}", slot.Source ?? slot.Kind,
        WithCause(slot.State, slot.LostBecause),
        $"{slot.RestartLsn}", Megabytes(slot.RetainedBytes), slot.BytesBeforeLoss is { } left ? Megabytes(left) : "-", $"{slot.LastSeen:u}",
    ];

    private static string WithCause(string text, string? cause) => cause is null ? text : $"{text} ({cause})";

    private static string Megabytes(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:F1} MB");
}
