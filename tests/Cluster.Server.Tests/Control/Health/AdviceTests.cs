using System.Text;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Shards.Topology;
using Xunit;

namespace Cluster.Server.Tests.Control.Health;

public sealed class AdviceTests
{
    private static readonly Advice Full = new("maxmemory is reached", "commands get -OOM", "Delete keys.");

    /// <summary>The fields that release 0.6.0 sends.</summary>
    private static readonly NodeFindings OfOlderNode = ApiJson.Read<NodeFindings>(Encoding.UTF8.GetBytes("""
        {
          "alarms": [{ "text": "n1: the disk is nearly full", "remedy": "Free some space.", "kind": "disk-full" }],
          "advice": ["maxmemory is reached: commands get -OOM. Delete keys.", "only n1: says this"]
        }
        """));

    [Fact]
    public void A_line_that_an_older_and_a_newer_node_both_give_is_shown_once_with_its_fields()
    {
        var status = StatusOf(OfOlderNode.From("n1"), new NodeFindings([], AdviceDetails: [Full]).From("n0"));
        Assert.Equal([Full, Advice.OfLine("only n1: says this")], status.AdviceDetails!);
        Assert.Equal(OfOlderNode.Advice, status.Advice);
    }

    [Fact]
    public void An_alarm_of_an_older_node_gets_its_title_and_its_node()
    {
        var alarm = Assert.Single(StatusOf(OfOlderNode.From("n1")).Verdict!.Alarms);
        Assert.Equal(new Alarm("n1: the disk is nearly full", "Free some space.", "disk-full", "a disk is nearly full", "n1"), alarm);
    }

    [Fact]
    public void Every_kind_of_alarm_has_a_title_of_its_own() => Assert.Distinct(Enum.GetValues<AlarmKind>().Select(AlarmTitles.Of));

    private static ClusterStatus StatusOf(params NodeFindings[] answers) =>
        ClusterStatus.Of(ClusterHealthTests.Of("+++ +++"), TopologyView.Empty, answers);
}
