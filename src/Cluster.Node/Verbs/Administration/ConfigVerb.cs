using System.CommandLine;
using Cluster.Server.Api.Administration;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Redis.Config;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`config`, `config get` and `config set`: the settings that belong to the cluster.</summary>
internal static class ConfigVerb
{
    private const string Restart = "`cluster restart` takes them one at a time.";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public static Command Create()
    {
        var (http, json) = (SharedOptions.Http(), SharedOptions.Json());
        var command = new Command("config", "Shows and changes the settings that belong to the cluster.")
            { http, json, CreateGet(), CreateSet() };
        command.SetAction(async (parsed, cancellation) =>
        {
            var config = await ReadAsync(parsed.GetValue(http)!, cancellation).ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json)) output.WriteLine(ApiJson.Indented(config));
            else Write(config, output);
            return ExitCode.Ok;
        });
        return command;
    }

    private static Command CreateGet()
    {
        var (http, key) = (SharedOptions.Http(), new Argument<string>("KEY") { Description = "Such as archive.keep-for." });
        var command = new Command("get", "Prints one value.") { key, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            string wanted = KeyOf(parsed.GetValue(key)!);
            var rows = (await ReadAsync(parsed.GetValue(http)!, cancellation).ConfigureAwait(false)).Settings;
            var row = Array.Find(rows, one => one.Key == wanted) ?? throw new NodeRefusedException(SettingScopes.BelongsToNode(wanted)
                ? $"{wanted} belongs to each node: see its file"
                : $"the cluster shows no {wanted}; did you mean {EditDistance.Nearest(wanted, rows.Select(one => one.Key))}?");
            parsed.InvocationConfiguration.Output.WriteLine(row.Value);
            return ExitCode.Ok;
        });
        return command;
    }

    private static Command CreateSet()
    {
        var at = SharedOptions.At();
        var pairs = new Argument<string[]>("KEY VALUE")
        {
            Description = "Such as archive.keep-for 30d, or KEY=VALUE. Several are changed together. Values are written as for -D.",
            Arity = ArgumentArity.OneOrMore,
        };
        var restart = new Option<bool>("--restart") { Description = "Then restarts the nodes that need it, as `cluster restart` does." };
        var timeout = RestartVerb.Timeout();
        var command = new Command("set", "Changes settings for all nodes.") { pairs, at, restart, timeout };
        command.SetAction(async (parsed, cancellation) =>
        {
            var (address, values) = (parsed.GetValue(at)!, PairsOf(parsed.GetValue(pairs)!));
            if (values.Exists(pair => pair.Key == KeyOf("requirepass")))
                throw new NodeRefusedException("a password belongs to a user: send `CONFIG SET requirepass` with a Redis client");
            if (SettingWarnings.LackOfUnit(values) is { } lack) throw new NodeRefusedException(lack);
            var roll = parsed.GetValue(restart)
                ? new RollingRestart(address, parsed.InvocationConfiguration) { Patience = timeout.Read(parsed) }
                : null;
            if (roll is not null)
            {
                await roll.CheckAsync(cancellation).ConfigureAwait(false);
                if ((await ReadAsync(address, cancellation, values).ConfigureAwait(false)).Warnings is [var harm, ..])
                    throw new NodeRefusedException($"nothing was changed, because {harm}");
            }
            else if (parsed.GetResult(timeout) is { Implicit: false }) throw new NodeRefusedException("--timeout goes with --restart");

            string left = values.Exists(pair => pair.Key == Protection.ArchiveKey)
                ? ArchiveUrlIn(await ReadAsync(address, cancellation).ConfigureAwait(false))
                : "";
            using (var client = await AdminClient.OpenRespAsync(address, "--at", cancellation).ConfigureAwait(false))
                client.Call(["CONFIG", "SET", .. values.SelectMany(pair => new[] { pair.Key, pair.Value })]);
            var output = parsed.InvocationConfiguration.Output;
            output.WriteLine("OK");
            var config = await ReadAsync(address, cancellation, values).ConfigureAwait(false);
            var changed = config.Settings.Where(row => values.Exists(pair => pair.Key == row.Key));
            string[] pending = [.. changed.SelectMany(row => row.Differing).Distinct().Order()];
            if (roll is null && pending is not [])
                output.WriteLine($"These take it at their next start: {string.Join(", ", pending)}. {Restart}");
            var after = config.Settings.ToDictionary(row => row.Key, row => row.Value);
            string[] warnings = [.. config.Warnings ?? [], .. SettingWarnings.OfArchive(values.Select(pair => pair.Key), left, after)];
            foreach (string warning in warnings) output.WriteLine($"Warning: {warning}");
            if (roll is null) return ExitCode.Ok;

            // A node that has not answered may still run with the old value.
            string[] unsure = changed.All(row => SettingValues.HoldsAtOnce(row.Key)) ? [] : config.Silent ?? [];
            return await roll.RunAsync([.. pending, .. unsure], cancellation).ConfigureAwait(false);
        });
        return command;
    }

    private static string ArchiveUrlIn(ConfigDocument config) => config.Settings.Single(row => row.Key == Protection.ArchiveKey).Value;

    private static List<KeyValuePair<string, string>> PairsOf(string[] words)
    {
        List<KeyValuePair<string, string>> pairs = [];
        for (int i = 0; i < words.Length; i++)
        {
            if (words[i].Split('=', 2) is [var key, var value]) pairs.Add(new(KeyOf(key), value));
            else if (i + 1 < words.Length) pairs.Add(new(KeyOf(words[i]), words[++i]));
            else throw new NodeRefusedException("expected KEY VALUE, and a value is missing. Quote one that has spaces");
        }

        return pairs;
    }

    private static string KeyOf(string typed) => SettingScopes.Prefix + NameOf(typed.Trim().ToLowerInvariant());

    private static string NameOf(string key) =>
        key.StartsWith(SettingScopes.Prefix, StringComparison.Ordinal) ? key[SettingScopes.Prefix.Length..] : key;

    /// <param name="changes">The document warns of those that stop writes.</param>
    public static Task<ConfigDocument> ReadAsync(
        string address, CancellationToken cancellation, params IEnumerable<KeyValuePair<string, string>> changes)
    {
        var query = QueryString.Create(changes.Where(pair => SettingsWatch.MayStopWrites(pair.Key))
            .Select(pair => KeyValuePair.Create("with", (string?)$"{pair.Key}={pair.Value}")));
        return AdminClient.AskAsync<ConfigDocument>(
            AdminClient.RootOf(address), HttpMethod.Get, ConfigEndpoint.Path + query, Patience, cancellation,
            "runs a release without this command");
    }

    private static void Write(ConfigDocument config, TextWriter output)
    {
        bool isStored = config.Defaults.Length > 0;
        // The value is last, because a list can be long.
        TextTable.Write(output,
        [
            ["setting", "chosen", "value"],
            .. config.Settings.Select(row =>
                new[] { NameOf(row.Key), row.Value == row.Default ? "" : "*", SettingFindings.Shown(row.Value) }),
        ]);
        output.WriteLine();
        string difference = isStored ? "takes effect at the next start of" : "differs on";
        foreach (var row in config.Settings.Where(row => row.Differing is not []))
            output.WriteLine($"{NameOf(row.Key)}: {difference} {string.Join(", ", row.Differing)}");
        output.WriteLine(isStored
            ? "The cluster stores these settings. `cluster config set` changes them."
            : "Each node follows its own files, except for what `cluster config set` has stored.");
    }
}
