using Cluster.Commands.Keys;
using Cluster.Server.Control.StoredConfig;

namespace Cluster.Server.Redis.Config;

/// <summary>CONFIG SET databases. The meta leader refuses a lower number, because only it sees the changes in order.</summary>
internal static class DatabaseSettings
{
    public static readonly ConfigSetting Count =
        ConfigSetting.Integer(SharedDocument.DatabasesName, 1, Databases.CountMax, static services => services.Node.Databases, Raise);

    /// <param name="settings">By their names in Redis.</param>
    public static string? RefusalOf(RespServices services, IReadOnlyDictionary<string, string> settings) =>
        settings.ContainsKey(Count.Name) && !services.Topology.Features.Allows(Feature.DatabaseCount)
            ? $"another number of databases needs {Features.Lacking(Feature.DatabaseCount)}"
            : null;

    private static void Raise(RespServices services, long count)
    {
        if (services.Backend?.Router is { } router && count > router.Databases) router.Databases = (int)count;
    }
}
