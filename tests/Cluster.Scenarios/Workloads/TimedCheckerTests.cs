using System.Diagnostics;
using System.Globalization;
using Xunit;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Tests the expiry, SCAN and policy checkers on fixed histories. Times are in seconds. A write is <c>BEGIN END</c>, with <c>?</c> for an
/// unknown outcome and <c>!</c> for a rejection. A read that found the key is <c>BEGIN END +</c>.
/// </summary>
public class TimedCheckerTests
{
    [Theory]
    [InlineData("1 2|3 4 -", "was gone after")]
    [InlineData("1 ?|3 4 +|5 6 -", "was gone after")]
    [InlineData("1 2|14 15 +", "still there")]
    [InlineData("1 ?|3 4 +|16 17 +", "still there")]
    [InlineData("1 2|10 11 -|12 13 +", "came back")]
    [InlineData("1 !|3 4 +", "refused")]
    [InlineData("1 2|9 10 +|12 13 -", null)]
    [InlineData("1 30|39 60 +", null)]
    [InlineData("1 2|3 30 -", null)]
    [InlineData("1 ?|3 4 -|50 51 +|70 71 -", null)]
    public void A_key_must_live_for_its_ten_seconds_and_no_longer(string history, string? violation) =>
        Says(violation, ExpiryChecker.Check(Key(history), TimeSpan.FromSeconds(10)));

    [Theory]
    [InlineData("1 2", null, "", "missed")]
    [InlineData("1 2", "3 !", "", "missed")]
    [InlineData("1 2", "21 22", "", "missed")]
    [InlineData("1 2", "3 4", "key", "deleted")]
    [InlineData("1 !", null, "key", "not written")]
    [InlineData("21 22", null, "key", "not written")]
    [InlineData("1 2", null, "key other", "not written")]
    [InlineData("1 2", null, "key", null)]
    [InlineData("1 11", null, "", null)]
    [InlineData("1 ?", null, "", null)]
    [InlineData("1 ?", null, "key", null)]
    [InlineData("1 2", "3 ?", "", null)]
    [InlineData("1 2", "3 ?", "key", null)]
    [InlineData("1 2", "19 21", "", null)]
    public void A_scan_from_10_to_20_must_agree_with_the_model(string set, string? delete, string returned, string? violation)
    {
        var model = new Dictionary<string, KeyWrites> { ["key"] = new(Write(set), delete is null ? null : Write(delete)) };
        Says(violation, ScanChecker.Check(model, At(10), At(20), returned.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToHashSet()));
    }

    /// <summary>Voters are a, b, c and so on; b is alone in its region. The absent ones are out from 10 to 20.</summary>
    [Theory]
    [InlineData("all", "a", "11 12", "without a")]
    [InlineData("ack-n 2", "a", "11 12", "without a")]
    [InlineData("ack-n 1", "ab", "11 12", "without a, b")]
    [InlineData("quorum", "ab", "11 12", "without a, b")]
    [InlineData("regions 2", "b", "11 12", "without b")]
    [InlineData("local", "abc", "11 12", "without a, b, c")]
    [InlineData("all", "a", "9 12", null)]
    [InlineData("all", "a", "11 21", null)]
    [InlineData("all", "a", "11 ?|13 14 +", null)]
    [InlineData("all", "d", "11 12", null)]
    [InlineData("ack-n 1", "a", "11 12", null)]
    [InlineData("quorum", "a", "11 12", null)]
    [InlineData("regions 2", "a", "11 12", null)]
    [InlineData("local", "ab", "11 12", null)]
    public void An_acknowledgement_needs_the_voters_of_its_policy(string policy, string absent, string history, string? violation)
    {
        var cluster = History(3, hasFailover: true);
        cluster.Outages.AddRange(absent.Select(node => new Outage($"{node}", At(10), At(20))));
        Says(violation, new PolicyChecker(policy, cluster).Check(Key(history)));
    }

    [Theory]
    [InlineData("quorum", 3, true, "1 2|3 4 -", "is lost")]
    [InlineData("all", 3, true, "1 2|3 4 -", "is lost")]
    [InlineData("regions 2", 3, true, "1 2|3 4 -", "is lost")]
    [InlineData("ack-n 1", 3, true, "1 2|3 4 -", "is lost")]
    [InlineData("local", 1, true, "1 2|3 4 -", "is lost")]
    [InlineData("local", 3, false, "1 2|3 4 -", "without a failover")]
    [InlineData("local", 3, true, "1 2|3 4 +|5 6 -", "was read")]
    [InlineData("local", 3, true, "1 2|3 4 -|5 6 +", "came back")]
    [InlineData("local", 3, true, "1 !|3 4 +", "refused")]
    [InlineData("local", 3, true, "1 2|3 4 -", null)]
    [InlineData("ack-n 1", 5, true, "1 2|3 4 -", null)]
    [InlineData("all", 3, false, "1 ?|3 4 -|5 6 +", null)]
    public void A_write_may_be_lost_only_as_its_policy_says(string policy, int voters, bool failover, string history, string? violation) =>
        Says(violation, new PolicyChecker(policy, History(voters, failover)).Check(Key(history)));

    private static void Says(string? expected, string? verdict)
    {
        if (expected is null) Assert.Null(verdict);
        else Assert.Contains(expected, verdict, StringComparison.Ordinal);
    }

    private static ClusterHistory History(int count, bool hasFailover)
    {
        Voter[] voters = [.. "abcde".Take(count).Select(node => new Voter($"{node}", node == 'b' ? "west" : "east"))];
        long term = hasFailover ? 2 : 1;
        return new ClusterHistory { Samples = { new(0, 0, [new(1, 1, voters)]), new(At(99), At(99), [new(term, term, voters)]) } };
    }

    private static WrittenKey Key(string history)
    {
        string[] steps = history.Split('|');
        var key = new WrittenKey("key", Write(steps[0]));
        key.Reads.AddRange(steps[1..].Select(step => step.Split(' ')).Select(p => new KeyRead(At(p[0]), At(p[1]), p[2] == "+")));
        return key;
    }

    private static TimedWrite Write(string text)
    {
        string[] parts = text.Split(' ');
        long end = parts[1] is "?" or "!" ? Operation.Never : At(parts[1]);
        return new TimedWrite { Begin = At(parts[0]), End = end, IsRefused = parts[1] == "!" };
    }

    private static long At(string seconds) => At(int.Parse(seconds, CultureInfo.InvariantCulture));

    private static long At(int seconds) => seconds * Stopwatch.Frequency;
}
