using Cluster.Server.Control.Health;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Tests.Settings;
using Xunit;

namespace Cluster.Server.Tests.Control.StoredConfig;

public class SettingFindingsTests
{
    private const string Password = "cluster.resp.password", Recipients = "cluster.archive.recipients";

    [Fact]
    public void Each_setting_in_which_one_node_differs_is_one_alarm_or_one_advice()
    {
        var usual = SettingsLoader.Load([], [], dataDir: null);
        foreach (var (key, value) in OtherValues.For(usual))
        {
            var (alarms, advice) = Judge(Node("a", key, usual.ValueOf(key)), Node("b", key, usual.ValueOf(key)), Node("odd", key, value));
            Assert.Contains(key, Assert.Single(advice.Concat(alarms.Select(alarm => alarm.Split(": ")[1]).Distinct())));
        }
    }

    [Theory]
    [InlineData(Password, "01AB", "")]
    [InlineData(Recipients, "[\"age1a\"]", "[]")]
    [InlineData("cluster.archive.url", "s3://b", "")]
    [InlineData("cluster.commit-policy", "all", "ack-n 1")]
    [InlineData("cluster.resp.tls", "on", "off")]
    public void A_node_that_lacks_a_protection_has_an_alarm_with_the_setting(string key, string protecting, string lacking)
    {
        var (alarms, advice) = Judge(Node("a", key, protecting), Node("b", key, protecting), Node("odd", key, lacking));
        Assert.StartsWith($"odd: it lacks the {key} of a, b, so ", Assert.Single(alarms));
        Assert.Empty(advice);
    }

    [Theory]
    [InlineData(Password, "01AB", "02CD")]
    [InlineData("cluster.secret", "01AB", "02CD")]
    [InlineData(Recipients, "[\"age1a\"]", "[\"age1a\", \"age1b\"]")]
    [InlineData("cluster.commit-policy", "all", "quorum")]
    [InlineData("cluster.http.require-credentials", "on", "off")]
    public void A_rotation_or_a_choice_is_only_advice_and_shows_no_digest(string key, string one, string other)
    {
        var (alarms, advice) = Judge(Node("a", key, one), Node("b", key, other));
        Assert.Empty(alarms);
        Assert.DoesNotContain("01AB", Assert.Single(advice));
    }

    [Fact]
    public void A_reader_needs_the_password_but_not_the_archive()
    {
        const string Url = "cluster.archive.url";
        Assert.Empty(Judge(Node("a", Url, "s3://b"), Node("far", Url, "") with { IsReader = true }).Alarms);
        Assert.Single(Judge(Node("a", Password, "01AB"), Node("far", Password, "") with { IsReader = true }).Alarms);
    }

    [Fact]
    public void A_node_that_has_not_taken_a_new_protection_of_the_cluster_has_an_alarm_until_its_restart()
    {
        var findings = new SettingFindings(new("a", IsReader: false, new() { [Recipients] = "[]", ["cluster.down-after"] = "5s" }));
        findings.CompareWithCluster(new Dictionary<string, string> { [Recipients] = "[\"age1a\"]", ["cluster.down-after"] = "9s" });
        Assert.Contains(Recipients, Assert.Single(findings.Alarms).Text);
        Assert.StartsWith("a takes the cluster's cluster.down-after at its next start", Assert.Single(findings.Advice).Title);
    }

    private static NodeValues Node(string name, string key, string value) => new(name, IsReader: false, new() { [key] = value });

    /// <summary>As the cluster's status has them.</summary>
    private static (List<string> Alarms, List<string> Advice) Judge(params NodeValues[] nodes)
    {
        var (alarms, advice) = (new List<string>(), new List<string>());
        foreach (var node in nodes)
        {
            var findings = new SettingFindings(node);
            findings.CompareWithNodes([.. nodes.Where(other => other.Name != node.Name)], node.Values.Keys);
            alarms.AddRange(findings.Alarms.Select(alarm => $"{node.Name}: {alarm.Text}"));
            advice.AddRange(findings.Advice.Select(item => item.ToString()));
        }

        return (alarms, [.. advice.Distinct()]);
    }
}
