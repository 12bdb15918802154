using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>The source tree of a release with its built program, below CLUSTER_RELEASES.</summary>
/// <param name="Level">Its highest feature level.</param>
internal sealed record PastRelease(string Version, int Level)
{
    /// <summary>Those that this build replaces node by node.</summary>
    private static readonly PastRelease[] All = [new("0.2.0", 6), new("0.3.0", 7), new("0.4.0", 8), new("0.5.0", 9)];

    /// <summary>All releases, or only the newest with CLUSTER_COMPARE=latest.</summary>
    public static PastRelease[] Compared => Environment.GetEnvironmentVariable("CLUSTER_COMPARE") == "latest" ? All[^1..] : All;

    public static TheoryData<string> Versions => [.. Compared.Select(release => release.Version)];

    public string Program => PathOf("artifacts/bin/Cluster.Node/release/Cluster.Node");

    public bool HasSetOfDefaults => Level >= 9;

    public bool HasSqlOverHttp => Level >= 7;

    public bool HasFeedOfElements => Level >= 9;

    public static PastRelease Of(string version) => All.Single(release => release.Version == version);

    public string PathOf(string file)
    {
        string folder = Environment.GetEnvironmentVariable("CLUSTER_RELEASES") ?? Path.Join(Path.GetTempPath(), "cluster-releases");
        Assert.True(File.Exists(Path.Join(folder, Version, "complete")), $"{folder} lacks {Version}: run .ci/releases");
        return Path.Join(folder, Version, file);
    }
}
