using Cluster.Node.Configuration;
using Cluster.Server.Redis.Access;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Api.Access;

/// <summary>Compares what the HTTP port and the client port demand.</summary>
internal static class HttpExposure
{
    /// <summary>With require-credentials = auto this follows the users.</summary>
    public static bool NeedsCredentials(ClusterSettings settings, AccessControl access) =>
        AlwaysNeedsCredentials(settings) || (settings.HttpFollowsClients && IsClientPortNarrower(settings, access));

    /// <summary>Somebody may reach the HTTP port who cannot reach the client port.</summary>
    public static bool ReachesFarther(ClusterSettings settings) =>
        !SettingsRules.IsLoopback(settings.Http.Host) && !SettingsRules.IsAny(settings.Resp.Host)
        && settings.Http.Host != settings.Resp.Host;

    /// <summary>Unless the operator asks for it, a password of the client port opens nothing here that is closed without it.</summary>
    public static bool UsersNeedGrants(ClusterSettings settings) =>
        !settings.HttpRequireCredentials && !settings.HttpFollowsClients && (AlwaysNeedsCredentials(settings) || ReachesFarther(settings));

    /// <summary>Warns once of each gap: now, or when a change of the users opens it.</summary>
    public static void Watch(ClusterSettings settings, AccessControl access, ILogger log)
    {
        var reported = new HashSet<string>();
        access.Changed += Report;
        Report();

        void Report()
        {
            lock (reported)
                foreach (string gap in Gaps(settings, access).Where(reported.Add))
                    log.LogWarning("the HTTP port is more open than the client port: {Gap}", gap);
        }
    }

    private static bool AlwaysNeedsCredentials(ClusterSettings settings) =>
        settings.HttpRequireCredentials || (settings.Secret.AreNeeded && !SettingsRules.IsLoopback(settings.Http.Host));

    private static bool IsClientPortNarrower(ClusterSettings settings, AccessControl access) =>
        ReachesFarther(settings) || !access.Default.Rules.IsUnprotected;

    private static IEnumerable<string> Gaps(ClusterSettings settings, AccessControl access)
    {
        if (!NeedsCredentials(settings, access) && IsClientPortNarrower(settings, access))
            yield return "whoever reaches it can read values without a password, and change buckets and slots"
                + (settings.Get(HttpSection.AnonymousWrites) || !access.NeedsPassword ? " and SQLite databases" : "")
                + ". Set cluster.http.require-credentials = on";
        if (settings.RespTls && !settings.HttpRequireTls) yield return "it accepts plain HTTP. Set cluster.http.require-tls = on";
    }
}
