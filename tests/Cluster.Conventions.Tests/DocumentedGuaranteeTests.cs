using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>Traits tie tests to the promises of docs/guarantees.md. Deleting a test must leave no promise unchecked.</summary>
public partial class DocumentedGuaranteeTests
{
    private static readonly string[] Promised =
        [.. Promise().Matches(File.ReadAllText(Repository.Path("docs", "guarantees.md"))).Select(match => match.Value.Trim('*'))];

    private static readonly string[] Tested =
        [.. Repository.Sources("tests").SelectMany(file => TraitValue().Matches(File.ReadAllText(file))).Select(match => match.Value)];

    [Fact]
    public void Every_promise_has_a_test()
    {
        Assert.NotEmpty(Promised);
        Assert.Empty(Promised.Except(Tested));
    }

    [Fact]
    public void Every_trait_names_a_promise() => Assert.Empty(Tested.Except(Promised));

    /// <summary>The first word of a top-level list item, so that a promise without a code counts as untested.</summary>
    [GeneratedRegex(@"(?<=^- )\S+", RegexOptions.Multiline)]
    private static partial Regex Promise();

    [GeneratedRegex(@"(?<=Trait\(""Guarantee"", "")\w+")]
    private static partial Regex TraitValue();
}
