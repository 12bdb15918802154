using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>The guides stay short, and describe only today's product. CONTRIBUTING.md says where the rest goes.</summary>
public class ManualTests
{
    private const int WordsMax = 1600;

    private static readonly string[] Products = ["akka", "operations", "redis", "sqlite"];

    /// <summary>A page leaves this list when it meets both rules. None is added.</summary>
    private static readonly string[] Exempt =
        ["operations/sizing.md", "operations/slots.md", "redis/failover.md", "sqlite/dotnet.md", "sqlite/sql.md"];

    [Fact]
    public void No_guide_exceeds_its_budget_of_words() => Assert.All(Guides(), guide =>
        Assert.InRange(Regex.Count(Repository.Text("docs", guide), @"\S*\w\S*"), 1, WordsMax));

    [Fact]
    public void Only_the_page_of_upgrades_names_old_releases_or_feature_levels() =>
        Assert.All(Guides().Except(["operations/upgrading.md"]), guide =>
            Assert.DoesNotMatch(@"(?<![\d.])0\.[1-4]\.0\b|[Ff]eature\s+level", Repository.Text("docs", guide)));

    private static IEnumerable<string> Guides() =>
        (from product in Products
         from file in Directory.GetFiles(Repository.Path("docs", product), "*.md")
         select $"{product}/{Path.GetFileName(file)}").Except(Exempt);
}
