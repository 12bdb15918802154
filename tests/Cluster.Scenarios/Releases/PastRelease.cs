using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>The last release, which this build replaces node by node. .ci/releases builds its source tree below CLUSTER_RELEASES.</summary>
internal static class PastRelease
{
    public const string Version = "0.6.0";

    /// <summary>Its highest feature level.</summary>
    public const int Level = 10;

    public static string Program => ProgramOf("Cluster.Node");

    public static string ProgramOf(string project) => PathOf($"artifacts/bin/{project}/release/{project}");

    public static string PathOf(string file)
    {
        string folder = Environment.GetEnvironmentVariable("CLUSTER_RELEASES") ?? Path.Join(Path.GetTempPath(), "cluster-releases");
        Assert.True(File.Exists(Path.Join(folder, Version, "complete")), $"{folder} lacks {Version}: run .ci/releases");
        return Path.Join(folder, Version, file);
    }
}
