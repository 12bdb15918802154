using Cluster.Server.Users;
using static Cluster.Server.Redis.Config.ConfigSetting;

namespace Cluster.Server.Redis.Config;

/// <summary>The settings of <see cref="AccessControl"/>.</summary>
internal static class AccessSettings
{
    public const string Password = "requirepass";

    public static readonly ConfigSetting[] All =
    [
        Immutable("aclfile", services => services.Access.File?.Path ?? ""),
        Integer("acllog-max-len", 0, 100_000,
            services => services.Access.Log.LengthMax, (services, value) => services.Access.Log.LengthMax = (int)value),
        Choice("acl-pubsub-default", ["allchannels", "resetchannels"],
            services => services.Access.StartsWithAllChannels ? "allchannels" : "resetchannels",
            (services, value) => services.Access.StartsWithAllChannels = value == "allchannels"),
        // Only hashes are kept, so a password cannot be shown. A tool that restores settings would remove it if it read "".
        // It is stored as a change of the user `default`, so there is nothing to apply as a setting.
        new(Password, services => services.Access.Default.Rules.NeedsNoPassword ? "" : null, (_, _) => ConfigChange.By(() => { })),
    ];

    public static string[] RulesOf(string password) => password.Length == 0 ? ["nopass"] : ["resetpass", ">" + password];
}
