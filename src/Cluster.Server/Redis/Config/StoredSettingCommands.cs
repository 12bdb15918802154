using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Redis.Config;

/// <summary>CONFIG GET and CONFIG SET for the keys of reference.conf that belong to the cluster.</summary>
internal static class StoredSettingCommands
{
    private static readonly byte[] Prefix = Encoding.ASCII.GetBytes(SettingScopes.Prefix);

    /// <summary>The whole key for a name that may lack "cluster.". Null for a name of Redis, and for one that is neither.</summary>
    public static string? KeyOf(string typed)
    {
        string name = typed.ToLowerInvariant();
        if (name.StartsWith(SettingScopes.Prefix, StringComparison.Ordinal)) return name;
        return ConfigSettings.Find(name) is null ? SettingTable.Find(SettingScopes.Prefix + name)?.Key : null;
    }

    /// <summary>Only for whole names, and for patterns that begin with "cluster.", because tools write back all that `*` gives.</summary>
    public static IEnumerable<KeyValuePair<string, string>> Matching(RespServices services, List<byte[]> patterns)
    {
        var own = patterns.FindAll(pattern => pattern.AsSpan().StartsWith(Prefix));
        string[] names = [.. patterns.Except(own).Select(Encoding.ASCII.GetString).Distinct().Where(name => KeyOf(name) is not null)];
        if ((own is [] && names is []) || services.Config.Settings is not { } settings) return [];
        var values = SettingValues.OfCluster(services, settings);
        var named = names.Where(name => values.ContainsKey(KeyOf(name)!)).ToDictionary(name => name, name => values[KeyOf(name)!]);
        return values.Where(setting => own.Exists(pattern => GlobPattern.Matches(pattern, Encoding.ASCII.GetBytes(setting.Key))))
            .Concat(named);
    }

    /// <summary>Stores all values or none. Returns an error, or null if it has replied.</summary>
    public static string? Set(CommandRouter router, CommandArguments arguments)
    {
        var services = router.Services;
        if (Read(services, arguments, out var typed) is { } error) return error;

        // The check reads files.
        SharedCommands.Commit(router, () => Task.Run(() => CommitAsync(services, typed, isKeyProven: false)), repliesWithCount: false);
        return null;
    }

    /// <summary>Takes the values of a CONFIG SET by key. Returns an error, or null.</summary>
    public static string? Read(RespServices services, CommandArguments arguments, out Dictionary<string, string> typed)
    {
        typed = [];
        if (services.Config.Settings is null) return "ERR this port has no settings of a cluster";
        for (int i = 2; i < arguments.Count; i += 2)
        {
            string name = arguments.Text(i).ToLowerInvariant();
            string key = KeyOf(name) ?? name;
            string? refusal = arguments[i + 1].Length > ConfigCommand.ValueBytesMax
                ? $"a value has at most {ConfigCommand.ValueBytesMax} bytes"
                : RefusalOf(key);
            if (refusal is not null) return ConfigCommand.Failure(name, refusal);
            if (!typed.TryAdd(key, Encoding.UTF8.GetString(arguments[i + 1]).Trim()))
                return ConfigCommand.Failure(name, "duplicate parameter");
        }

        return null;
    }

    private static string? RefusalOf(string key)
    {
        if (SettingScopes.OtherCommandFor(key) is { } command) return $"`{command}` changes it";
        if (SettingScopes.Stored.Contains(key)) return null;
        if (RetiredKeys.Contain(key)) return "it is no longer a setting";
        if (KeyOf(key) is null) return "names of Redis and keys that begin with \"cluster.\" need separate commands";
        return SettingScopes.BelongsToNode(key)
            ? "it belongs to each node: set it in the node's file or with -D"
            : $"unknown key; did you mean {EditDistance.Nearest(key, SettingScopes.Stored)}?";
    }

    /// <summary>Checks, tries and stores the values. The port must have a node behind it.</summary>
    /// <param name="isKeyProven">The caller has shown that it holds a key of the new recipients.</param>
    public static async Task<(string? Error, int Deleted)> CommitAsync(
        RespServices services, Dictionary<string, string> typed, bool isKeyProven)
    {
        // Taken first, so that the meta leader refuses the values if another change comes between their check and their commit.
        var stored = services.Config.Settings!.Stored;
        var (error, values) = await TryAsync(services, typed, isKeyProven).ConfigureAwait(false);
        if (error is not null) return (error, 0);
        var change = new SharedChange { Config = stored.With(values), Settings = SettingValues.ForRedis(values) };
        return await services.Config.Share(change).ConfigureAwait(false);
    }

    /// <summary>Checks and tries the values. Returns an error, or the values as the cluster would store them.</summary>
    public static async Task<(string? Error, Dictionary<string, string> Values)> TryAsync(
        RespServices services, Dictionary<string, string> typed, bool isKeyProven)
    {
        var settings = services.Config.Settings!;
        var stored = settings.Stored;

        // A node of level 10 that finds any stored setting ignores its files for all of them.
        if (!stored.AreKept && !services.Topology.Features.Allows(Feature.SingleSettings))
            return ("ERR each node of this cluster follows its own files. "
                + $"Storing a setting needs {Features.Lacking(Feature.SingleSettings)}", []);

        // CLUSTER IDENTITY may have chosen another, and the new values must fit that.
        const string IdentityKey = "cluster.identity";
        string identity = SettingValues.OfCluster(services, settings)[IdentityKey];
        if (identity != stored.Values.GetValueOrDefault(IdentityKey, settings.InForce.ValueOf(IdentityKey))) typed[IdentityKey] = identity;
        LoadedSettings next;
        try
        {
            next = StoredSettings.Override(stored.ApplyTo(settings.Own), typed);
        }
        catch (SettingsException e)
        {
            return ($"ERR CONFIG SET failed - {e.Message}", []);
        }

        var values = typed.Keys.ToDictionary(key => key, next.ValueOf);
        string? refusal = isKeyProven ? null : ArchiveKeyChange.RefusalWithoutProof(SettingValues.OfCluster(services, settings), values);
        if (typed.ContainsKey(Protection.ArchiveKey) && next.Settings.Archive is { } archive)
            refusal ??= ArchiveTrial.WhyAmbiguous(archive.Address);
        var forRedis = SettingValues.ForRedis(values);
        refusal ??= EvictionSettings.RefusalOf(services, forRedis) ?? DatabaseSettings.RefusalOf(services, forRedis);
        if (services.Config.Trials is { } trials) refusal ??= await trials.RefusalAsync(values).ConfigureAwait(false);
        return (refusal is null ? null : ConfigCommand.Unchanged(refusal), values);
    }
}
