namespace Cluster.Server.Settings;

internal static class DefaultSets
{
    public const string Key = "cluster.defaults", Newest = "0.5";
}
