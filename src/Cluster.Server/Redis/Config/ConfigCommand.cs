using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;

namespace Cluster.Server.Redis.Config;

/// <summary>CONFIG and its subcommands, over <see cref="ConfigSettings"/>.</summary>
internal static class ConfigCommand
{
    public const int ValueBytesMax = 16 * 1024;

    private const int PatternsMax = 1024;

    public static void Config(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "SET"u8) && arguments.Count >= 4)
        {
            if (Set(router, arguments) is { } error) router.Fail(error);
            return;
        }

        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        if (arguments.Is(1, "GET"u8) && arguments.Count >= 3) Get(ref output, router.Services, arguments);
        else if (arguments.Is(1, "RESETSTAT"u8) && arguments.Count == 2)
        {
            router.Services.Statistics.Reset();
            output.Ok();
        }
        else if (arguments.Is(1, "REWRITE"u8) && arguments.Count == 2) output.Ok(); // Every change is stored already.
        else Subcommands.HelpOrRefuse(ref output, "config", arguments);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    private static void Get(ref RespOutput output, RespServices services, CommandArguments arguments)
    {
        if (arguments.Count - 2 > PatternsMax)
        {
            output.Error($"ERR CONFIG GET takes at most {PatternsMax} patterns");
            return;
        }

        var patterns = new List<byte[]>();
        for (int i = 2; i < arguments.Count; i++) patterns.Add(Encoding.ASCII.GetBytes(arguments.Text(i).ToLowerInvariant()));
        var found = new SortedList<string, string>(StringComparer.Ordinal);
        foreach (var setting in ConfigSettings.All)
        {
            foreach (string name in setting.Alias is null ? [setting.Name] : (string[])[setting.Name, setting.Alias])
            {
                byte[] bytes = Encoding.ASCII.GetBytes(name);
                bool isWanted = patterns.Exists(pattern => GlobPattern.Matches(pattern, bytes));
                if (isWanted && setting.Get(services) is { } value) found.Add(name, value);
            }
        }

        foreach (var (key, value) in StoredSettingCommands.Matching(services, patterns)) found.Add(key, value);
        output.MapHeader(found.Count);
        foreach (var (name, value) in found) output.Pair(name, value);
    }

    /// <summary>Stores all values or none. Returns an error, or null if it has replied.</summary>
    private static string? Set(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count % 2 != 0) return "ERR syntax error";
        if (StoredSettingCommands.KeyOf(arguments.Text(2)) is not null) return StoredSettingCommands.Set(router, arguments);
        if (Check(router.Services, arguments, out var changes) is { } error) return error;
        SharedCommands.SetSettings(router, changes);
        return null;
    }

    /// <summary>Takes the values of a CONFIG SET that has names of Redis. Returns an error, or null.</summary>
    public static string? Check(RespServices services, CommandArguments arguments, out List<(ConfigSetting Setting, string Value)> changes)
    {
        changes = [];
        var settings = new List<ConfigSetting>();
        for (int i = 2; i < arguments.Count; i += 2)
        {
            if (ConfigSettings.Find(arguments.Text(i).ToLowerInvariant()) is not { } setting)
                return $"ERR Unknown option or number of arguments for CONFIG SET - '{arguments.Text(i)}'";
            if (settings.Contains(setting)) return Failure(arguments.Text(i), "duplicate parameter");
            if (arguments[i + 1].Length > ValueBytesMax) return Failure(arguments.Text(i), $"a value has at most {ValueBytesMax} bytes");
            settings.Add(setting);
        }

        for (int i = 2; i < arguments.Count; i += 2)
        {
            string value = Encoding.Latin1.GetString(arguments[i + 1]);
            if (settings[changes.Count].Check(services, value).Refusal is { } refusal) return Failure(arguments.Text(i), refusal);
            changes.Add((settings[changes.Count], value));
        }

        return null;
    }

    public static string Unchanged(string cause) => $"ERR CONFIG SET failed - nothing was changed: {cause.ReplaceLineEndings(" ")}";

    public static string Failure(string name, string reason) =>
        $"ERR CONFIG SET failed (possibly related to argument '{name}') - {reason}";
}
