using System.Diagnostics;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Clients;
using Cluster.Scenarios.Life.Machines;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Life;

/// <summary>The life run's judges notice what they are meant to.</summary>
public class JudgingTests
{
    [Theory]
    [InlineData("a.0.1 a.0.5", null)]
    [InlineData("a.0.1 a.0.3 a.0.4 a.0.5", null)]
    [InlineData("a.0.1", null)]
    [InlineData("a.0.5", "1 entries are acknowledged, and missing: a.0.1")]
    [InlineData("a.0.1 a.0.3 a.0.3", "1 entries are stored twice: a.0.3")]
    [InlineData("a.0.1 a.0.2", "1 entries are refused, and stored: a.0.2 (-TRYAGAIN later)")]
    [InlineData("a.0.1 a.0.6", "1 entries are stored before they were written: a.0.6")]
    [InlineData("a.0.1 b.0.1", "1 entries are stored, and never written: b.0.1")]
    public void A_store_must_have_what_was_acknowledged_once_and_nothing_that_was_refused(string stored, string? difference)
    {
        var ledger = new Ledger();
        string[] lines =
        [
            "Begun a.0.1 10", "Acknowledged a.0.1 11", "Begun a.0.2 20", "Refused a.0.2 21 -TRYAGAIN later", "Begun a.0.3 30",
            "Unknown a.0.3 31 closed", "Begun a.0.4 40", "not open yet: refused", "Begun a.0.5 50", "Acknowledged a.0.5 61",
            "Begun a.0.6 71",
        ];
        foreach (string line in lines) ledger.Read(line);
        var (lost, wrong) = ledger.Compare(stored.Split(' '), from: 60, to: 70);
        Assert.Equal(difference, lost ?? wrong ?? ledger.DescribeStrangers(stored.Split(' ')));
    }

    [Fact]
    public void A_pause_is_excused_by_two_impaired_nodes_or_by_a_fault_of_that_application_and_not_by_one_node()
    {
        using var folder = new Folder();
        var machine = new Machine("db", 0, Host.Loopback, folder.Path, "hosts");
        NodeMachine[] nodes = [new(machine, fakesClock: false), new(machine, fakesClock: false)];
        var outages = new Outages();
        Assert.Equal(1, OwedSeconds("shop", outages.Impair(nodes[0], nodes[0])));
        Assert.Equal(0, OwedSeconds("shop", outages.Impair(nodes)));
        Assert.Equal(0, OwedSeconds("shop", outages.Excuse("shop")));
        Assert.Equal(1, OwedSeconds("shop", outages.Excuse("other")));
        Assert.Equal(0, OwedSeconds("shop", outages.ExcuseAll()));

        double OwedSeconds(string application, IDisposable outage)
        {
            long now = Stopwatch.GetTimestamp();
            using (outage) return outages.LongestOwed(application, now, now + Stopwatch.Frequency).TotalSeconds;
        }
    }

    [Theory]
    [InlineData(new[] { 4, 8, 12, 16 }, "a queue, in which all lanes had 4 commits and none for 4 s")]
    [InlineData(new[] { 1, 19 }, "a stall, in which all lanes had 2 commits and none for 18 s")]
    [InlineData(new[] { 0, 20, 21 }, "a stall, in which all lanes had 0 commits and none for 20 s")]
    public void The_commits_of_all_lanes_tell_a_queue_from_a_stall(int[] seconds, string explanation)
    {
        LedgerEntry[] entries =
        [
            .. seconds.Select(second => new LedgerEntry($"b#1.0.{second}", Outcome.Acknowledged, 0, second * Stopwatch.Frequency)),
            new("a#1.0.1", Outcome.Refused, 0, 10 * Stopwatch.Frequency),
        ];
        Assert.Equal(explanation, new Commits(entries).Explain(0, 20 * Stopwatch.Frequency));
    }

    [Fact]
    public void Each_expected_failure_is_a_known_fault()
    {
        var known = Regex.Matches(Repository.Text("docs", "known-faults.md"), @"^- \*\*(\d+)\*\*", RegexOptions.Multiline)
            .Select(line => int.Parse(line.Groups[1].Value));
        Assert.Empty(ExpectedFailures.Entries.Select(entry => entry.Fault).Except(known));
    }
}
