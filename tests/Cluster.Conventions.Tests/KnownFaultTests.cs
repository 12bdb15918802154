using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

public class KnownFaultTests
{
    [Fact]
    public void Every_known_fault_has_a_number_of_its_own_below_the_next_one()
    {
        string page = Repository.Text("docs", "known-faults.md");
        int next = int.Parse(Regex.Match(page, @"(?<=The next one is )\d+").Value);
        string[] labels = [.. Regex.Matches(page, @"(?<=^- )\S+", RegexOptions.Multiline).Select(match => match.Value)];
        Assert.NotEmpty(labels);
        Assert.Distinct(labels);
        Assert.Empty(labels.Except(Enumerable.Range(1, next - 1).Select(number => $"**{number}**")));
    }

    /// <summary>A limit for each entry keeps the page short without making a further fault costly to list.</summary>
    [Fact]
    public void No_known_fault_takes_more_than_three_lines() =>
        Assert.DoesNotMatch(@"\n- .*(\n  .*){3}", Repository.Text("docs", "known-faults.md"));
}
