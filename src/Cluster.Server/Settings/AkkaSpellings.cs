using System.Text.Json;
using Akka.Configuration;
using Cluster.Node.Hosting;
using Cluster.Server.Settings.Hocon;

namespace Cluster.Server.Settings;

/// <summary>Translates akka.* settings that a node accepts but Akka.NET would reject or misread.</summary>
internal static class AkkaSpellings
{
    private const string ThreadCount = ".dedicated-thread-pool.thread-count";
    private const string ForkJoin = ".fork-join-executor";

    public static Config Translate(Config merged, IEnumerable<string> keys)
    {
        foreach (string key in keys)
        {
            if (key == "akka.loggers" && merged.GetStringList(key) is var loggers && loggers.Any(type => Logger(type) != type))
                merged = HoconParser.Parse($"{key} = {JsonSerializer.Serialize(loggers.Select(Logger))}").WithFallback(merged);
            if (merged.GetString(key) is not { } text) continue;
            if (Replacement(key, text) is { } replacement) Set(key, replacement);
            if (!key.EndsWith(ThreadCount, StringComparison.Ordinal)) continue;

            // Akka's fork-join-executor takes its size from the parallelism.
            string executor = key[..^ThreadCount.Length].Replace(ForkJoin, "", StringComparison.Ordinal) + ForkJoin;
            Set($"{executor}.parallelism-min", text);
            Set($"{executor}.parallelism-max", text);
        }

        return merged;

        void Set(string key, string value) => merged = Definition.Of(key, value).WithFallback(merged);
    }

    /// <summary>Configurations may name the node's logger with the program's assembly, which an embedded node does not have.</summary>
    private static string? Logger(string? type) =>
        type?.Split(',')[0].Trim() == typeof(AkkaLogger).FullName ? SettingsLoader.Reference.GetStringList("akka.loggers")[0] : type;

    /// <summary>These keys also take other values, and Akka accepts different words for "off" in each.</summary>
    private static bool IsSwitch(string key) => key[(key.LastIndexOf('.') + 1)..] is "log-dead-letters" or "log-remote-lifecycle-events"
        or "log-frame-size-exceeding" or "log-buffer-size-exceeding" or "allow-weakly-up-members" or "down-all-when-unstable"
        or "retry-unsuccessful-join-after" or "shutdown-after-unsuccessful-join-seed-nodes" or "auto-down-unreachable-after"
        or "down-removal-margin" or "publish-stats-interval";

    private static string? Replacement(string key, string text) => (key, text.Split(',')[0].Trim().ToLowerInvariant()) switch
    {
        ("akka.loglevel" or "akka.stdout-loglevel" or "akka.remote.log-remote-lifecycle-events", "warn") => "WARNING",
        ("akka.remote.log-remote-lifecycle-events", "") => "on",
        ("akka.cluster.allow-weakly-up-members", _) when Quantities.Duration(text) == TimeSpan.Zero => "off",
        (_, "on" or "true" or "yes") when IsSwitch(key) => "on",
        (_, "off" or "false" or "no") when IsSwitch(key) => "off",

        // These names stand for the node's own transport and default serializer.
        ("akka.remote.dot-netty.tcp.transport-class", "akka.remote.transport.dotnetty.tcptransport")
            or ("akka.actor.serializers.json", "akka.serialization.defaultjsonserializer") => SettingsLoader.Reference.GetString(key),
        _ => null,
    };
}
