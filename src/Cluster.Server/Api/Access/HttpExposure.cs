using Cluster.Server.Settings;
using Cluster.Server.Users;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Api.Access;

/// <summary>The HTTP port is never more open than the client port.</summary>
internal static class HttpExposure
{
    /// <summary>It follows the users. False only if the caller could do anything on the client port without a password.</summary>
    public static bool NeedsCredentials(ClusterSettings settings, AccessControl access) =>
        settings.HttpRequireCredentials || IsGuardedOnNetwork(settings) || !access.Default.Rules.IsUnprotected;

    /// <summary>A user with all rights on the client port has only those on HTTP that its rules name.</summary>
    public static bool UsersNeedGrants(ClusterSettings settings) => settings.HttpNeedsRules && IsGuardedOnNetwork(settings);

    public static void WarnOfPlainHttp(ClusterSettings settings, ILogger log)
    {
        if (settings.RespTls && !settings.HttpRequireTls)
            log.LogWarning("cluster.http.require-tls is off, so HTTP takes passwords unencrypted although the client port does not");
    }

    private static bool IsGuardedOnNetwork(ClusterSettings settings)
    {
        bool reachesFarther = !SettingsRules.IsAny(settings.Resp.Host) && settings.Http.Host != settings.Resp.Host;
        return !SettingsRules.IsLoopback(settings.Http.Host) && (settings.Secret.AreNeeded || reachesFarther);
    }
}
