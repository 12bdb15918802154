using Akka.Configuration;
using Cluster.Server.Settings;

namespace Cluster.Actors.Tests.Remoting;

/// <summary>The configuration that a node gives its ActorSystem, on a free port.</summary>
internal static class NodeConfig
{
    public static Config With(string overrides) => ConfigurationFactory.ParseString(overrides)
        .WithFallback(SettingsLoader.Load([], ["akka.remote.dot-netty.tcp.port=0"], null).AkkaConfig);
}
