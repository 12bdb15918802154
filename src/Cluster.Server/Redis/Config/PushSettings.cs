using Cluster.Actors.PubSub;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Pipeline;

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

    /// <summary>The reply to a CONFIG SET that has succeeded. A change for the whole cluster waits until the other nodes have it.</summary>
    public static void Confirm(CommandRouter router, CommandArguments arguments)
    {
        for (int i = 2; i < arguments.Count; i += 2)
        {
            if (!arguments.Is(i, "notify-keyspace-events"u8) || router.Backend is null) continue;
            router.ChangeSubscriptions(ConfirmLate, arguments);
            return;
        }

        router.Ok();
    }

    private static void ConfirmLate(in LateCall call, ref RespOutput output)
    {
        output.Ok();
        call.Connection.Writer.AwaitPeers(call.Broker);
    }

    private static ConfigChange CheckNotifications(RespServices services, string text)
    {
        if (!NotificationFlags.TryParse(text, out var flags))
            return ConfigChange.Refused($"Invalid event class character. Use '{NotificationFlags.Allowed}'.");
        return services.Backend?.Router.Broker is { } broker
            ? ConfigChange.By(() => broker.SetNotifications(flags, TimeProvider.System.GetUtcNow()))
            : ConfigChange.Refused("the node is still starting");
    }
}
