using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Applications;

/// <summary>Skipped without the software that docs/applications.md installs. CLUSTER_TESTS_MUST_NOT_SKIP=1 lets it fail instead.</summary>
internal sealed class ApplicationsFactAttribute : FactAttribute
{
    public ApplicationsFactAttribute()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_TESTS_MUST_NOT_SKIP") == "1") return;
        Skip = Shell.Try("node", "-e", "for (const name of ['bullmq', 'connect-redis', '@socket.io/redis-adapter']) require.resolve(name)")
            ?? Shell.Try(Application.Python, "-c", "import celery, redis, django.core.cache.backends.redis")
            ?? Shell.Try("ruby", "-e", "gem 'sidekiq'");
    }
}
