using System.Reflection;

namespace Cluster.Server;

internal static class Release
{
    /// <summary>Without the commit that the SDK appends.</summary>
    public static string Version { get; } =
        typeof(Release).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[0];
}
