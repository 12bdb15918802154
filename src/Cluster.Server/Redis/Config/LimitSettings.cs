using Cluster.Commands.Execution;
using Cluster.Server.Settings;
using static Cluster.Server.Redis.Config.ConfigSetting;

namespace Cluster.Server.Redis.Config;

/// <summary>The <see cref="ClientLimits"/> that CONFIG SET changes.</summary>
internal static class LimitSettings
{
    public const string OutputLimits = "client-output-buffer-limit";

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
        Integer("tcp-keepalive", 0, ClientLimits.KeepAliveSecondsMax,
            services => (long)services.Guard.Limits.KeepAlive.TotalSeconds,
            (services, value) => services.Guard.Limits = services.Guard.Limits with { KeepAlive = TimeSpan.FromSeconds(value) }),
        new(OutputLimits, services => DescribeOutputLimits(services.Guard.Limits), CheckOutputLimits),
    ];

    /// <summary>Replicas are no clients here, so their class has no limits.</summary>
    private static string DescribeOutputLimits(ClientLimits limits)
    {
        static string Text(OutputLimit limit) => $"{limit.HardBytes} {limit.SoftBytes} {(long)limit.SoftTime.TotalSeconds}";
        var pushes = limits.SoftPushLimit with { HardBytes = limits.PushBytesMax == long.MaxValue ? 0 : limits.PushBytesMax };
        return $"normal {Text(limits.ReplyBuffer)} slave 0 0 0 pubsub {Text(pushes)}";
    }

    /// <summary>class hard soft seconds [class hard soft seconds …]</summary>
    private static ConfigChange CheckOutputLimits(RespServices services, string text)
    {
        string[] words = text.ToLowerInvariant().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (words.Length % 4 != 0) return ConfigChange.Refused("Wrong number of arguments in buffer limit configuration.");
        var byClass = new Dictionary<string, OutputLimit>();
        foreach (string[] part in words.Chunk(4))
        {
            if (part[0] is not ("normal" or "pubsub" or "replica" or "slave"))
                return ConfigChange.Refused("Invalid client class specified in buffer limit configuration.");
            if (!TryParseSize(part[1], out long hard) || !TryParseSize(part[2], out long soft) || !uint.TryParse(part[3], out uint seconds))
                return ConfigChange.Refused("Error in hard, soft or soft_seconds setting in buffer limit configuration.");
            byClass[part[0]] = new OutputLimit(hard, soft, TimeSpan.FromSeconds(seconds));
        }

        return ConfigChange.By(() =>
        {
            var limits = services.Guard.Limits;
            if (byClass.TryGetValue("normal", out var replies)) limits = limits with { ReplyBuffer = replies };
            if (byClass.TryGetValue("pubsub", out var pushes))
                limits = limits with { SoftPushLimit = pushes, PushBytesMax = pushes.HardBytes > 0 ? pushes.HardBytes : long.MaxValue };
            services.Guard.Limits = limits;
        });
    }

    private static ConfigChange CheckConnections(RespServices services, string text) =>
        int.TryParse(text, out int wanted) && services.Guard.ConnectionCapacity is var most && wanted > most
            ? ConfigChange.Refused($"The operating system is not able to handle the specified number of clients, try with {most}")
            : Connections.Check(services, text);
}
