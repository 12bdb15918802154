using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Releases;

internal static class ReleaseDefaults
{
    extension(PastRelease release)
    {
        /// <summary>The definition for the defaults that its manual recommends.</summary>
        public string Defaults => release.HasSetOfDefaults ? Member.RecommendedDefaults : Member.OlderDefaults;
    }
}
