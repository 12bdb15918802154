using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>Checks the rule codes in documents and comments. docs/design/README.md#rule-codes describes the scheme.</summary>
public partial class RuleCodeTests
{
    private const string DocumentLetters = "CGMRS";

    private static readonly Passage[] Passages = [.. Read()];

    [Fact]
    public void No_code_is_defined_twice()
    {
        var repeated = Passages.SelectMany(Definitions).CountBy(code => code).Where(code => code.Value > 1);
        Assert.Empty(repeated);
    }

    [Fact]
    public void Every_cited_code_is_defined()
    {
        var defined = Passages.SelectMany(Definitions).ToHashSet();
        Assert.Contains("R1", defined);
        Assert.Contains("ReplicaCore.I1", defined);
        var cited = Passages.SelectMany(passage => Citations(passage).Select(code => (passage.File, Code: code)));
        Assert.All(cited, citation => Assert.True(defined.Contains(citation.Code), $"{citation.Code} has no definition"));
    }

    private static IEnumerable<Passage> Read()
    {
        foreach (string file in Repository.Documents())
            yield return new Passage(file, null, File.ReadAllText(file));
        foreach (string file in Repository.Sources("src").Concat(Repository.Sources("tests")).Concat(Repository.Sources("bench")))
            foreach (Match comment in Comment().Matches(File.ReadAllText(file)))
                yield return new Passage(file, Path.GetFileName(file).Split('.')[0], comment.Value);
    }

    private static IEnumerable<string> Definitions(Passage passage)
    {
        if (passage.Type is null) return Rule().Matches(passage.Text).Select(match => match.Groups["code"].Value);
        if (!passage.Text.Contains("invariant", StringComparison.OrdinalIgnoreCase)) return [];
        return Invariant().Matches(passage.Text).Select(match => FullCode(passage, match.Groups["code"].Value));
    }

    /// <summary>A document has no type, so other bare letters there are names of products and the like.</summary>
    private static IEnumerable<string> Citations(Passage passage) => Citation().Matches(passage.Text)
        .Where(match => passage.Type is not null || IsComplete(match.Value))
        .Select(match => FullCode(passage, match.Value));

    private static bool IsComplete(string code) => code.Contains('.') || DocumentLetters.Contains(code[0]);

    private static string FullCode(Passage passage, string code) => IsComplete(code) ? code : $"{passage.Type}.{code}";

    [GeneratedRegex(@"(?<!\S)//.*(\n *//.*)*")]
    private static partial Regex Comment();

    [GeneratedRegex(@"^- \*\*(?<code>[A-Z]\d+)\*\*", RegexOptions.Multiline)]
    private static partial Regex Rule();

    /// <summary>A code that starts a line or a sentence.</summary>
    [GeneratedRegex(@"(//|Invariants?:?|[.;]) +\(?(?<code>[A-Z][1-9]\d?)[.:)]? ")]
    private static partial Regex Invariant();

    [GeneratedRegex(@"(?<![\w./""-])([A-Z]\w+\.)?[A-Z][1-9]\d?\b")]
    private static partial Regex Citation();

    /// <summary>A whole document, or one comment in a file of <paramref name="Type"/>.</summary>
    private sealed record Passage(string File, string? Type, string Text);
}
