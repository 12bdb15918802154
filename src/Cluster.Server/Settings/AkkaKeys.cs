using Akka.Configuration;

namespace Cluster.Server.Settings;

/// <summary>The keys of Akka.NET, from the references in its packages. They are parsed on first use, which a usual start avoids.</summary>
internal static class AkkaKeys
{
    /// <summary>Prefixes whose keys are user-defined or not fully listed in the references.</summary>
    private static readonly string[] Open =
    [
        "akka.actor.deployment.", "akka.actor.serializers.", "akka.actor.serialization-bindings.", "akka.actor.serialization-identifiers.",
        "akka.actor.serialization-settings.", "akka.actor.mailbox.", "akka.actor.default-dispatcher.", "akka.actor.internal-dispatcher.",
        "akka.actor.default-blocking-io-dispatcher.", "akka.coordinated-shutdown.phases.", "akka.cluster.role.",
        "akka.remote.default-remote-dispatcher.", "akka.remote.dot-netty.ssl.", "akka.remote.dot-netty.tcp.ssl.", "akka.remote.sockets.",
        "akka.actor.shard-dispatcher.", "akka.persistence.", "akka.test.",
    ];

    private static readonly Lazy<Config> References = new(() => ConfigurationFactory.Default()
        .WithFallback(ConfigurationFactory.FromResource<Akka.Remote.RemoteSettings>("Akka.Remote.Configuration.Remote.conf"))
        .WithFallback(ConfigurationFactory.FromResource<Akka.Cluster.ClusterSettings>("Akka.Cluster.Configuration.Cluster.conf"))
        .WithFallback(Akka.Persistence.Persistence.DefaultConfig()));

    public static Config Defaults => References.Value;

    public static bool IsKnown(string path) => Array.Exists(Open, path.StartsWith) || Defaults.HasPath(path);

    public static bool IsDispatcher(string path, SettingsReader reader) =>
        path is "" or "akka.actor.default-dispatcher"
        || (!path.Contains('"') && (reader.HasSection(path) || Defaults.GetValue(path)?.IsObject() == true));

    public static string Nearest(string path) => EditDistance.Nearest(path, KeyPaths.Of(Defaults).Order(StringComparer.Ordinal));
}
