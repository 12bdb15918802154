using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>The pages for users have one limit together. A word is what `wc -w` counts. CONTRIBUTING.md says where a fact goes.</summary>
public class ManualTests
{
    private const int UserWordsMax = 50_000;

    private static readonly string[] GuideFolders = ["akka", "buckets", "operations", "redis", "sqlite"];

    private static readonly string[] OtherUserPages =
    [
        "README.md", "CHANGELOG.md", "docs/README.md", "docs/client.md", "docs/glossary.md", "docs/guarantees.md", "docs/known-faults.md",
        "docs/limits.md", "docs/performance.md", "docs/subscriptions.md",
    ];

    /// <summary>Their subjects are older clusters, or nodes that `cluster start` does not start.</summary>
    private static readonly string[] AboutOtherSetUps =
        ["docs/akka/embedding.md", "docs/operations/helm.md", "docs/operations/upgrading.md"];

    [Fact]
    public void The_pages_for_users_fit_their_limit()
    {
        int words = Guides().Concat(OtherUserPages).Sum(page => Regex.Count(Repository.Text(page), @"\S+"));
        Assert.InRange(words, 1, UserWordsMax);
    }

    [Fact]
    public void Guides_use_only_cluster_start_and_name_no_release() =>
        Assert.All(Guides().Except(AboutOtherSetUps), guide => Assert.DoesNotMatch(
            @"(?<![\d.])0\.[1-5]\.[01]\b|[Ff]eature\s+level|(`|\./|    )cluster (node|local)\b", Repository.Text(guide)));

    private static IEnumerable<string> Guides() => GuideFolders
        .SelectMany(folder => Directory.EnumerateFiles(Path.Combine(Repository.Root, "docs", folder), "*.md", SearchOption.AllDirectories))
        .Select(file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'))
        .Append("docs/tour.md");
}
