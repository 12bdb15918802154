using System.Text.RegularExpressions;
using Cluster.Server.Control.Health;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Support.Reference;

internal static class AlarmsPage
{
    public static ReferencePage Write()
    {
        var page = new ReferencePage("Alarms", """
            `cluster status` prints each alarm with a remedy that has the real names in its commands. The kind is in `verdict.alarms` of
            `status --json`, and is the label of the metric `cluster_alarms`. [Monitoring](../operations/monitoring.md) covers alerts.
            """);
        string source = Repository.Text("src", "Cluster.Server", "Control", "Health", "Alarm.cs");
        foreach (var kind in Enum.GetValues<AlarmKind>())
        {
            var comment = Regex.Match(source, $@"<summary>(.*)</summary>\s+/// <remarks>(.*)</remarks>\s+{kind},");
            Assert.True(comment.Success, $"AlarmKind.{kind} needs a summary with its meaning, and remarks with what ends it");
            page.Item(ApiJson.NameOf(kind), comment.Result("$1 $2"));
        }

        return page;
    }
}
