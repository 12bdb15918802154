using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>A test that sleeps until something has probably happened fails on a busy machine.</summary>
public class WaitingTests
{
    /// <summary>The files in which the duration itself is the subject.</summary>
    private static readonly string[] Durations =
    [
        "Hold.cs", // the means
        "FailoverScenarios.cs", "FarReaderScenarios.cs", "LifeRun.cs", "World.cs", // when a fault begins, and how long it lasts
        "ApplicationFaults.cs", "ClockFaults.cs", "DiskFaults.cs", "NetworkFaults.cs", "ProcessFaults.cs", // the same
        "UndoStep.cs", // each end of the span is further from two writes than the clocks may differ
        "Terminal.cs", "Inputs.cs", // when the operator presses Ctrl-C, and a token expires
        "Fleet.cs", // founders start at different moments
        "RedisShop.cs", // the window in which no key event may come again
        "ManyShardsScenarios.cs", // the window in which idle nodes are measured
        "WriteLockTests.cs", // a transaction outlasts the writer's idle limit
        "MigrationAndHandlerTests.cs", // a handler outlasts the node's limit for a consumer that reads nothing
        "ClockPromises.cs", // the wall clock passes the moment of a restore
        "ClusterNodes.cs", "DownedNodeTests.cs", "BrokenAssociationTests.cs", // a time in which Akka must do nothing
    ];

    [Fact]
    public void Only_the_listed_tests_sleep()
    {
        var sleepers = Repository.Sources("tests").Where(file => Sleeps(File.ReadAllLines(file))).Select(file => Path.GetFileName(file));
        Assert.Equal(Durations.Order(), sleepers.Where(name => name != $"{nameof(WaitingTests)}.cs").Order());
    }

    [Theory]
    [InlineData(true, "await Task.Delay(5);")]
    [InlineData(true, "await Hold.ForAsync(time);")]
    [InlineData(true, "SpinWait.SpinUntil(() => false, 5);")]
    [InlineData(true, "await Poll.UntilAsync(what, () => clock.Elapsed > time);")]
    [InlineData(true, "Task NapAsync()", "{", "  while (a) b();", "  await timer.WaitForNextTickAsync();")]
    [InlineData(false, "while (!done)", "{", "  if (a)", "    await timer.WaitForNextTickAsync();")]
    public void A_sleep_is_told_from_a_poll(bool sleeps, params string[] lines) => Assert.Equal(sleeps, Sleeps(lines));

    private static bool Sleeps(string[] lines) => lines.Index().Any(line =>
        Regex.IsMatch(line.Item, @"Thread\.Sleep\(|Task\.Delay\(|Hold\.For|ExpectNoMsg|ReceiveWhile|Until\w*\(.*=> (false|\w+\.Elapsed)")
        || (line.Item.Contains("WaitForNextTick", StringComparison.Ordinal) && !IsInLoop(lines, line.Index)));

    /// <summary>Follows the indentation outwards.</summary>
    private static bool IsInLoop(string[] lines, int at)
    {
        for (int depth = int.MaxValue; at >= 0; at--)
        {
            string code = lines[at].TrimStart();
            if (code is "" or "{" || lines[at].Length - code.Length >= depth) continue;
            if (Regex.IsMatch(code, @"^(while|for|do)\b")) return true;
            depth = lines[at].Length - code.Length;
        }

        return false;
    }
}
