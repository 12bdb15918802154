using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Cluster.Node.Http;

namespace Cluster.Node.CommandLine;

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

    private static Option<string> Node() => new("--http")
    {
        Description = "HTTP address of any node of the cluster.",
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => "127.0.0.1:8379",
    };

    private static Option<int?> Shard() => new("--shard") { Description = "Shard number. Default: all shards.", HelpName = "N" };

    private static Argument<string> Name() => new("name") { Description = "Slot name: 1 to 64 characters from a-z, 0-9, '.', '_', '-'." };

    private static Command List()
    {
        var (node, json) = (Node(), SharedOptions.Json());
        var command = new Command("list", "Lists all slots, as reported by the shard leaders.") { node, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var document = await AskAsync(HttpMethod.Get, parsed.GetValue(node)!, SlotsEndpoint.Path, cancellation)
                .ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json))
                await output.WriteLineAsync(JsonSerializer.Serialize(document.RootElement, JsonText.Indented)).ConfigureAwait(false);
            else Table(output, document.RootElement);
            return ExitCode.Ok;
        });
        return command;
    }

    private static Command Make()
    {
        var (node, shard, name) = (Node(), Shard(), Name());
        var kind = new Option<string>("--kind")
        {
            Description = "What the slot is for.",
            HelpName = "archiver|consumer",
            DefaultValueFactory = _ => "consumer",
        };
        var from = new Option<long?>("--from")
        {
            Description = "First record to retain, if every replica still has it. Default: the next record.",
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
        var idle = new Option<long?>("--max-idle") { Description = "Idle seconds before the slot is invalidated.", HelpName = "N" };
        var command = new Command("create", "Creates a slot, which retains records across leader changes. "
            + "Safe to repeat.") { name, node, shard, kind, from, bytes, records, idle };
        command.SetAction((parsed, cancellation) => ChangeAsync(
            parsed, HttpMethod.Post, parsed.GetValue(node)!, parsed.GetValue(name)!, cancellation,
            ("shard", parsed.GetValue(shard)), ("kind", parsed.GetValue(kind)), ("from", parsed.GetValue(from)),
            ("maxBytes", parsed.GetValue(bytes)), ("maxRecords", parsed.GetValue(records)), ("maxIdle", parsed.GetValue(idle))));
        return command;
    }

    private static Command Advance()
    {
        var (node, name) = (Node(), Name());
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
        var (node, shard, name) = (Node(), Shard(), Name());
        var command = new Command("drop", "Removes a slot and releases the log that it retained. Safe to repeat.") { name, node, shard };
        command.SetAction((parsed, cancellation) => ChangeAsync(parsed, HttpMethod.Delete, parsed.GetValue(node)!, parsed.GetValue(name)!,
            cancellation, ("shard", parsed.GetValue(shard))));
        return command;
    }

    private static Command Limits()
    {
        var node = Node();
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
        var idle = new Option<long>("--max-idle")
        {
            Description = "Idle seconds before a slot is invalidated; 0: no limit.",
            HelpName = "N",
        };
        var command = new Command("limits", "Sets the default limits of archiver and consumer slots on all nodes. "
            + "They persist across restarts and override cluster.slots.") { node, bytes, records, idle };
        command.SetAction((parsed, cancellation) => SettingsAsync(
            parsed, HttpMethod.Put, parsed.GetValue(node)!,
            string.Create(CultureInfo.InvariantCulture,
                $"maxBytes={parsed.GetValue(bytes)}&maxRecords={parsed.GetValue(records)}&maxIdle={parsed.GetValue(idle)}"),
                    withHistory: false, cancellation));
        return command;
    }

    private static Command History()
    {
        var node = Node();
        var command = new Command("history", "Shows the node's slot limits and the slot events that it recorded as leader.") { node };
        command.SetAction((parsed, cancellation) =>
            SettingsAsync(parsed, HttpMethod.Get, parsed.GetValue(node)!, "view=history", withHistory: true, cancellation));
        return command;
    }

    private static async Task<int> SettingsAsync(
        ParseResult parsed, HttpMethod method, string node, string query, bool withHistory, CancellationToken cancellation)
    {
        using var document = await AskAsync(method, node, $"{SlotsEndpoint.Path}?{query}", cancellation).ConfigureAwait(false);
        var (output, root) = (parsed.InvocationConfiguration.Output, document.RootElement);
        if (root.TryGetProperty("error", out var error))
        {
            await parsed.InvocationConfiguration.Error.WriteLineAsync($"cluster: {error.GetString()}").ConfigureAwait(false);
            return ExitCode.Failed;
        }

        foreach (var happened in withHistory ? root.GetProperty("history").EnumerateArray().ToArray() : [])
        {
            string cause = happened.TryGetProperty("cause", out var why) ? $" ({why.GetString()})" : "";
            await output.WriteLineAsync(string.Create(
                CultureInfo.InvariantCulture,
                $"{happened.GetProperty("time").GetDateTime():u}  shard {happened.GetProperty("shard").GetInt32()}  "
                + $"{happened.GetProperty("slot").GetString()}  {happened.GetProperty("event").GetString()}{cause}, "
                + $"from LSN {happened.GetProperty("restartLsn").GetInt64()}, "
                + $"{Megabytes(happened.GetProperty("retainedBytes").GetInt64())}")).ConfigureAwait(false);
        }

        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"default slot limits: {root.GetProperty("maxBytes").GetInt64()} bytes, {root.GetProperty("maxRecords").GetInt64()} records, "
            + $"{root.GetProperty("maxIdleSeconds").GetInt64()} s idle (0: no limit)")).ConfigureAwait(false);
        return ExitCode.Ok;
    }

    private static async Task<int> ChangeAsync(
        ParseResult parsed, HttpMethod method, string node, string name, CancellationToken cancellation,
        params (string Name, object? Value)[] query)
    {
        string text = string.Join('&', query.Where(static part => part.Value is not null).Select(static part =>
            string.Create(CultureInfo.InvariantCulture, $"{part.Name}={part.Value}")));
        using var document = await AskAsync(method, node, $"{SlotsEndpoint.Path}/{Uri.EscapeDataString(name)}?{text}", cancellation)
            .ConfigureAwait(false);
        var (output, errors) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        if (document.RootElement.TryGetProperty("error", out var error))
        {
            await errors.WriteLineAsync($"cluster: {error.GetString()}").ConfigureAwait(false);
            return ExitCode.Refused;
        }

        bool all = true;
        foreach (var shard in document.RootElement.GetProperty("shards").EnumerateArray())
        {
            int number = shard.GetProperty("shard").GetInt32();
            all &= !shard.TryGetProperty("error", out var refusal);
            if (refusal.ValueKind == JsonValueKind.String)
                await errors.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"shard {number}: {refusal.GetString()}"))
                    .ConfigureAwait(false);
            else if (shard.TryGetProperty("restartLsn", out var restart))
                await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture,
                    $"shard {number}: {name} holds the log from LSN {restart.GetInt64()} on")).ConfigureAwait(false);
            else await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"shard {number}: there is no {name}"))
                .ConfigureAwait(false);
        }

        return all ? ExitCode.Ok : ExitCode.Failed;
    }

    private static async Task<JsonDocument> AskAsync(HttpMethod method, string node, string path, CancellationToken cancellation)
    {
        using var client = OperatorHttp.NewClient(Patience);
        try
        {
            using var request = new HttpRequestMessage(method, OperatorHttp.UrlOf(node) + path);
            using var response = await client.SendAsync(request, cancellation).ConfigureAwait(false);
            using var content = await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
            return await JsonDocument.ParseAsync(content, cancellationToken: cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or JsonException
            || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            throw new NodeRefusedException($"no node answers at {OperatorHttp.UrlOf(node)}: {e.Message}. "
                + "Specify a running node with --http HOST:PORT (see http= in its ready line)");
        }
    }

    private static void Table(TextWriter output, JsonElement root)
    {
        var rows = new List<string[]> { Header };
        foreach (var shard in root.GetProperty("shards").EnumerateArray())
        {
            foreach (var slot in shard.GetProperty("slots").EnumerateArray())
            {
                string name = slot.TryGetProperty("node", out var replica)
                    ? $"replica of {replica.GetString()}"
                    : slot.GetProperty("name").GetString()!;
                string state = slot.GetProperty("state").GetString()!;
                if (slot.TryGetProperty("lostBecause", out var cause)) state += $" ({cause.GetString()})";
                var left = slot.GetProperty("bytesBeforeLoss");
                rows.Add(
                [
                    shard.GetProperty("shard").GetRawText(), name, slot.GetProperty("kind").GetString()!, state,
                    slot.GetProperty("restartLsn").GetRawText(),
                    Megabytes(slot.GetProperty("retainedBytes").GetInt64()),
                    left.ValueKind == JsonValueKind.Null ? "-" : Megabytes(left.GetInt64()),
                    slot.GetProperty("lastSeen").GetDateTime().ToString("u", CultureInfo.InvariantCulture),
                ]);
            }
        }

        var widths = Header.Select((_, column) => rows.Max(row => row[column].Length)).ToArray();
        foreach (var row in rows)
            output.WriteLine(string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }

    private static string Megabytes(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:F1} MB");

    private static class JsonText
    {
        public static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };
    }
}
