using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.Config;

/// <summary>What CONFIG SET changes about notifications and client-side caching.</summary>
internal static class PushSettings
{
    public static readonly ConfigSetting[] All =
    [
        new("notify-keyspace-events", services => services.Backend?.Router.Broker.Notifications.ToString() ?? "", CheckNotifications),
        ConfigSetting.Integer("tracking-table-max-keys", 0, int.MaxValue,
            services => services.Tracking.KeysMax, (services, value) => services.Tracking.KeysMax = (int)value),
    ];

    private static ConfigChange CheckNotifications(RespServices services, string text)
    {
        if (!NotificationFlags.TryParse(text, out var flags))
            return ConfigChange.Refused($"Invalid event class character. Use '{NotificationFlags.Allowed}'.");
        return services.Backend?.Router.Broker is { } broker
            ? ConfigChange.By(() => broker.SetNotifications(flags, TimeProvider.System.GetUtcNow()))
            : ConfigChange.Refused("the node is still starting");
    }
}
