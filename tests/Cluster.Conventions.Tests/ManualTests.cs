using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>
/// Every Markdown file has a budget in budgets.txt. Words may move between pages, but the totals here never rise. A word is what
/// `wc -w` counts. CONTRIBUTING.md says where a fact goes.
/// </summary>
public class ManualTests
{
    private const int UserWordsMax = 50_000, ReferenceWordsMax = 26_000, AllWordsMax = 165_000;

    private static readonly Page[] Pages = [.. ReadBudgets()];

    /// <summary>Their subjects are older clusters, or nodes that `cluster start` does not start.</summary>
    private static readonly string[] AboutOtherSetUps =
        ["docs/akka/embedding.md", "docs/operations/helm.md", "docs/operations/upgrading.md"];

    [Fact]
    public void The_budgets_list_exactly_the_Markdown_files_of_the_repository()
    {
        string[] files = [.. MarkdownFiles()];
        string[] listed = [.. Pages.Select(page => page.Path)];
        Assert.Distinct(listed);
        Assert.Empty(files.Except(listed));
        Assert.Empty(listed.Except(files));
    }

    [Fact]
    public void No_page_exceeds_its_budget() => Assert.All(Pages, page =>
        Assert.True(page.Words <= page.Budget, $"{page.Path} has {page.Words} words, and a budget of {page.Budget}"));

    [Fact]
    public void The_budgets_of_the_pages_for_users_fit_their_total() =>
        Assert.InRange(Pages.Where(page => page.Group == "users").Sum(page => page.Budget), 1, UserWordsMax);

    [Fact]
    public void The_budgets_of_the_reference_fit_its_total() =>
        Assert.InRange(Pages.Where(page => page.Group == "reference").Sum(page => page.Budget), 1, ReferenceWordsMax);

    [Fact]
    public void All_Markdown_fits_its_total() => Assert.InRange(Pages.Sum(page => page.Words), 1, AllWordsMax);

    [Fact]
    public void Every_guide_counts_as_a_page_for_users() => Assert.All(Guides(), guide => Assert.Equal("users", guide.Group));

    [Fact]
    public void Guides_use_only_cluster_start_and_name_no_release() =>
        Assert.All(Guides().Where(guide => !AboutOtherSetUps.Contains(guide.Path)), guide => Assert.DoesNotMatch(
            @"(?<![\d.])0\.[1-5]\.[01]\b|[Ff]eature\s+level|(`|\./|    )cluster (node|local)\b", Repository.Text(guide.Path)));

    private static IEnumerable<Page> Guides() =>
        Pages.Where(page => Regex.IsMatch(page.Path, "^docs/(tour.md|(akka|buckets|operations|redis|sqlite)/)"));

    /// <summary>The other folders at the root belong to Git, to the build and to a node that was started there.</summary>
    private static IEnumerable<string> MarkdownFiles() => Directory.GetDirectories(Repository.Root)
        .Where(folder => Path.GetFileName(folder) is not (".git" or "artifacts" or "data"))
        .SelectMany(folder => Directory.EnumerateFiles(folder, "*.md", SearchOption.AllDirectories))
        .Concat(Directory.EnumerateFiles(Repository.Root, "*.md"))
        .Select(file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'))
        .Where(path => !path.Split('/').Any(part => part is "bin" or "obj" or "node_modules"));

    private static IEnumerable<Page> ReadBudgets()
    {
        string group = "";
        foreach (string line in Repository.Text("tests", "Cluster.Conventions.Tests", "budgets.txt").Split('\n'))
        {
            if (line is "" or ['#', ..]) continue;
            if (line is ['[', .., ']']) group = line[1..^1];
            else if (line.Trim().Split(' ') is [var budget, var path]) yield return new Page(group, path, int.Parse(budget));
            else throw new InvalidDataException($"budgets.txt: expected a budget and a path in '{line}'");
        }
    }

    private sealed record Page(string Group, string Path, int Budget)
    {
        public int Words => Regex.Count(Repository.Text(Path), @"\S+");
    }
}
