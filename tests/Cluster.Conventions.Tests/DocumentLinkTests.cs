using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>References between documents and sources must survive moves and renames.</summary>
public partial class DocumentLinkTests
{
    [Fact]
    public void Relative_links_and_their_anchors_resolve() => Assert.All(Find(Repository.Documents(), Link()), link =>
        AssertResolves(link.Text[0] == '#' ? link.File + link.Text : Path.Combine(Path.GetDirectoryName(link.File)!, link.Text)));

    [Fact]
    public void Documents_named_in_sources_exist() =>
        Assert.All(Find(Repository.Files(), DocumentPath()), path => AssertResolves(Repository.Path(path.Text)));

    [Fact]
    public void Paths_named_in_documents_exist() =>
        Assert.All(Find(Repository.Documents(), SourcePath()), path => AssertResolves(Repository.Path(path.Text)));

    private static List<(string File, string Text)> Find(IEnumerable<string> files, Regex pattern)
    {
        var found = files.SelectMany(file => pattern.Matches(File.ReadAllText(file)).Select(match => (file, match.Value))).ToList();
        Assert.NotEmpty(found);
        return found;
    }

    private static void AssertResolves(string target)
    {
        string[] parts = target.Split('#');
        Assert.True(Path.Exists(parts[0]), $"{parts[0]} does not exist");
        if (parts.Length > 1) Assert.Contains(parts[1], Anchors(parts[0]));
    }

    private static IEnumerable<string> Anchors(string document) => Heading().Matches(File.ReadAllText(document))
        .Select(heading => Punctuation().Replace(heading.Value, "").Replace(' ', '-').ToLowerInvariant());

    [GeneratedRegex(@"(?<=\]\()[^):\s]+(?=\))")]
    private static partial Regex Link();

    [GeneratedRegex(@"(?<![\w/.-])docs/[\w/-]+(\.(md|png|svg)(#[\w-]+)?)?")]
    private static partial Regex DocumentPath();

    [GeneratedRegex(@"(?<=`)(src|tests|bench|hocon|examples|\.ci)/[\w./-]+(?=`)")]
    private static partial Regex SourcePath();

    [GeneratedRegex(@"(?<=^#+ ).*", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();
}
