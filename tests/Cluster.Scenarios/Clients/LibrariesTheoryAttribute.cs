using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Clients;

/// <summary>Skipped without the clients that docs/clients.md installs. CLUSTER_TESTS_MUST_NOT_SKIP=1 lets it fail instead.</summary>
internal sealed class LibrariesTheoryAttribute : TheoryAttribute
{
    /// <summary>The interpreter that sees the system's packages.</summary>
    public const string Python = "/usr/bin/python3";

    public LibrariesTheoryAttribute()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_TESTS_MUST_NOT_SKIP") == "1") return;
        Skip = Shell.Try("redis-cli", "--version")
            ?? Shell.Try(Python, "-c", "import redis.cluster")
            ?? Shell.Try("node", "-e", "for (const name of ['redis4', 'redis5', 'ioredis']) require.resolve(name)");
    }
}
