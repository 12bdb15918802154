using System.Globalization;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;

namespace Cluster.Server.Redis.Config;

/// <summary>The present values of the cluster's settings, by key. Commands change some of them while a node runs.</summary>
internal static class SettingValues
{
    private const string MaxMemory = "cluster.maxmemory";

    /// <summary>Those that Redis has too, with its names. A change of one holds at once.</summary>
    private static readonly Dictionary<string, string> RedisNames = new()
    {
        [MaxMemory] = "maxmemory",
        ["cluster.maxmemory-policy"] = "maxmemory-policy",
        [ClientSettings.NotificationsKey] = "notify-keyspace-events",
        [RespSection.Databases.Key] = SharedDocument.DatabasesName,
    };

    /// <summary>What this node acts on.</summary>
    public static Dictionary<string, string> InForce(RespServices services, NodeSettings settings) =>
        WithChanges(services, SettingScopes.Stored.ToDictionary(key => key, settings.InForce.ValueOf));

    /// <summary>What it would act on after a restart.</summary>
    public static Dictionary<string, string> OfCluster(RespServices services, NodeSettings settings)
    {
        var stored = settings.Stored.Values;
        return WithChanges(
            services, SettingScopes.Stored.ToDictionary(key => key, key => stored.GetValueOrDefault(key) ?? settings.InForce.ValueOf(key)));
    }

    public static bool HoldsAtOnce(string key) => RedisNames.ContainsKey(key);

    /// <summary>Those of the values that CONFIG SET knows under a name of Redis, as it takes them.</summary>
    public static Dictionary<string, string> ForRedis(IReadOnlyDictionary<string, string> values) =>
        values.Where(setting => HoldsAtOnce(setting.Key)).ToDictionary(
            setting => RedisNames[setting.Key],
            setting => setting.Key == MaxMemory
                ? Quantities.Size(setting.Value)!.Value.ToString(CultureInfo.InvariantCulture)
                : setting.Value);

    /// <summary>The reverse of <see cref="ForRedis"/>, for values that have passed their checks.</summary>
    public static Dictionary<string, string> FromRedis(IReadOnlyDictionary<string, string> values) =>
        RedisNames.Where(names => values.ContainsKey(names.Value)).ToDictionary(
            names => names.Key,
            names => names.Key == MaxMemory && ConfigSetting.TryParseSize(values[names.Value], out long bytes)
                ? Quantities.TextOf(bytes)
                : values[names.Value].ToLowerInvariant());

    private static Dictionary<string, string> WithChanges(RespServices services, Dictionary<string, string> values)
    {
        values["cluster.identity"] = services.Identity == Identity.Standalone ? "standalone" : "cluster";
        values[MaxMemory] = Quantities.TextOf(services.Config.DataLimit.Bytes);
        values["cluster.maxmemory-policy"] = services.Config.DataLimit.Policy.Name;
        if (services.Backend is not { Router: var router }) return values;
        values[ClientSettings.NotificationsKey] = router.Broker.Notifications.ToString();
        values[RespSection.Databases.Key] = $"{router.Databases}";
        return values;
    }
}
