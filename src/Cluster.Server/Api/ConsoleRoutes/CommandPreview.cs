using System.Globalization;
using System.Text;
using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.Administration;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Config;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Index">Of its command in the request.</param>
/// <param name="Text">What the command does.</param>
/// <param name="Refusal">Why it would change nothing.</param>
/// <param name="Keys">How many keys a flush would delete.</param>
/// <param name="Plan">The dry run of a resharding.</param>
internal sealed record CommandEffect(
    int Index, string Text, string[] Warnings, string? Refusal = null, SettingEffect[]? Settings = null, long? Keys = null,
    DrainCost? Drain = null, string[]? Plan = null);

/// <param name="Effects">One for each command that changes the cluster, its users, its settings or a whole database.</param>
internal sealed record CommandEffectsDocument(CommandEffect[] Effects);

/// <param name="Allowed">For each command, whether the caller's rules allow it.</param>
internal sealed record CommandRightsDocument(bool[] Allowed);

/// <summary>Answers questions about commands without running them.</summary>
internal sealed class CommandPreview(NodeHandle self, LocalPort port, ConfigPreview config, DrainEndpoint drains)
{
    public static async Task<CommandRightsDocument> RightsAsync(ConsoleRequest request) => new([..
        (await ReadAsync(request).ConfigureAwait(false)).Select(one => one.Named is not null && MayRun(request, one.Database, one.Words))]);

    public async Task<CommandEffectsDocument> EffectsAsync(ConsoleRequest request)
    {
        List<CommandEffect> effects = [];
        foreach (var (index, (words, named, database)) in (await ReadAsync(request).ConfigureAwait(false)).Index())
        {
            if (named is null) continue;
            if (!AuditLog.Logs(named, ArgumentsOf(words)) || (named.Name == "cluster|reshard" && Has(words, "DRYRUN"))) continue;
            var effect = new CommandEffect(index, named.Summary, []);
            effects.Add(MayRun(request, database, words)
                ? await DetailAsync(request, effect, named.Name, database, words).ConfigureAwait(false)
                : effect with { Refusal = $"the user {request.Caller.Name} may not run it" });
        }

        return new([.. effects]);
    }

    /// <summary>Each command with the database that the SELECTs before it would have chosen.</summary>
    private static async Task<List<(byte[][] Words, CommandSpec? Named, int Database)>> ReadAsync(ConsoleRequest request)
    {
        List<(byte[][], CommandSpec?, int)> commands = [];
        int database = request.Database;
        foreach (byte[][] words in await CommandEndpoint.ReadCommandsAsync(request).ConfigureAwait(false))
        {
            var named = Resolve(words);
            commands.Add((words, named, database));
            if (named?.Name == "select" && int.TryParse(words[1], CultureInfo.InvariantCulture, out int selected)
                && selected is >= 0 and < Databases.CountMax && request.Caller.MayRun(database, words))
                database = selected;
        }

        return commands;
    }

    private static CommandArguments ArgumentsOf(byte[][] words)
    {
        var list = new ArgumentList();
        foreach (byte[] word in words) list.Add(word);
        return list.Arguments;
    }

    /// <summary>Null for a command that the node would refuse for its name or the number of its arguments.</summary>
    private static CommandSpec? Resolve(byte[][] words) =>
        CommandTable.Find(words[0])?.Resolve(ArgumentsOf(words)) is { } named && named.Accepts(words.Length) ? named : null;

    private static bool MayRun(ConsoleRequest request, int database, byte[][] words) =>
        request.Caller.MaySelect(database) && request.Caller.MayRun(database, words);

    private static bool Has(byte[][] words, string word) => words.Skip(2).Any(other => Ascii.EqualsIgnoreCase(other, word));

    private async Task<CommandEffect> DetailAsync(ConsoleRequest request, CommandEffect effect, string name, int database, byte[][] words)
    {
        try
        {
            switch (name)
            {
                case "config|set":
                    var change = await config.OfAsync(ArgumentsOf(words)).ConfigureAwait(false);
                    return effect with { Settings = change.Settings, Warnings = change.Warnings, Refusal = change.Refusal };
                case "flushdb" or "flushall":
                    int[] flushed = name == "flushdb" ? [database] : [.. Enumerable.Range(0, self.Databases)];
                    return effect with { Keys = await CountKeysAsync(request, flushed).ConfigureAwait(false) };
                case "cluster|drain" when !Has(words, "CANCEL"):
                    var cost = drains.Judge(Encoding.UTF8.GetString(words[2]));
                    return effect with { Drain = cost, Warnings = cost.Warnings };
                case "cluster|reshard" when !Has(words, "CANCEL"):
                    var plan = await AsCallerAsync(request, client => client.CallAsync([.. words, "DRYRUN"])).ConfigureAwait(false);
                    return effect with { Plan = ReshardEndpoint.LinesOf(plan) };
                default:
                    return effect;
            }
        }
        catch (RequestRefusedException e)
        {
            return effect with { Warnings = [$"its effect is unknown: {e.Message}"] };
        }
    }

    /// <summary>Null if the caller may not count them.</summary>
    private async Task<long?> CountKeysAsync(ConsoleRequest request, int[] databases)
    {
        if (!databases.All(database => MayRun(request, database, ConsoleRequest.Words("DBSIZE")))) return null;
        return await AsCallerAsync(request, async client =>
        {
            long keys = 0;
            foreach (int database in databases)
            {
                if (databases is not [var only] || only != request.Database)
                    await client.CallAsync("SELECT", database).ConfigureAwait(false);
                keys += (await client.CallAsync("DBSIZE").ConfigureAwait(false)).ToNumber();
            }

            return keys;
        }).ConfigureAwait(false);
    }

    private Task<T> AsCallerAsync<T>(ConsoleRequest request, Func<LocalClient, Task<T>> use) =>
        LocalClient.RunAsync(port, request, request.Caller.User, use, ReplyReader.Unbounded);
}
