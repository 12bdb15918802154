using static Cluster.Node.Resp.ConfigSetting;

namespace Cluster.Node.Resp;

/// <summary>The <see cref="ClientLimits"/> that CONFIG SET changes.</summary>
internal static class LimitSettings
{
    private static readonly ConfigSetting Connections = Integer("maxclients", 1, int.MaxValue,
        services => services.Guard.Limits.ConnectionsMax,
        (services, value) => services.Guard.Limits = services.Guard.Limits with { ConnectionsMax = (int)value });

    public static readonly ConfigSetting[] All =
    [
        Connections with { Check = CheckConnections },
        Size("maxmemory-clients", 0, long.MaxValue,
            services => services.Guard.Limits.MemoryBytesMax is var bytes and < long.MaxValue ? bytes : 0,
            (services, value) => services.Guard.Limits = services.Guard.Limits with { MemoryBytesMax = value > 0 ? value : long.MaxValue }),
        Integer("timeout", 0, int.MaxValue,
            services => (long)services.Guard.Limits.IdleTimeout.TotalSeconds,
            (services, value) => services.Guard.Limits = services.Guard.Limits with { IdleTimeout = TimeSpan.FromSeconds(value) }),
    ];

    private static ConfigChange CheckConnections(RespServices services, string text) =>
        int.TryParse(text, out int wanted) && services.Guard.ConnectionCapacity is var most && wanted > most
            ? ConfigChange.Refused($"The operating system is not able to handle the specified number of clients, try with {most}")
            : Connections.Check(services, text);
}
