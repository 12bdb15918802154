using System.Text.Json.Nodes;
using Cluster.Node.Tests.Support.Reference;
using Cluster.Server.Settings;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>The pages of docs/reference and reference.conf come from the code. With CLUSTER_UPDATE_DOCS=1 these tests write them.</summary>
public class ReferenceTests
{
    [Fact]
    public void The_page_of_commands_is_current() => Check("commands.md", CommandsPage.Write());

    [Fact]
    public void The_page_of_settings_is_current() => Check("settings.md", SettingsPage.Write());

    [Fact]
    public void The_file_of_defaults_is_current() => Check(Repository.Path("hocon", "reference.conf"), ReferenceFile.Text());

    [Fact]
    public void The_page_of_verbs_is_current() => Check("verbs.md", VerbsPage.Write());

    [Fact]
    public void The_page_of_alarms_is_current() => Check("alarms.md", AlarmsPage.Write());

    [Fact]
    public async Task The_pages_of_routes_and_metrics_are_current()
    {
        using var node = new NodeWithAllParts();
        await node.StartAsync();
        Check("routes.md", RoutesPage.Write(JsonNode.Parse(await node.GetAsync("/api/openapi.json"))!));
        Check("metrics.md", MetricsPage.Write(await node.GetAsync("/metrics")));
    }

    private static void Check(string name, ReferencePage page) => Check(Repository.Path("docs", "reference", name), page.ToString());

    private static void Check(string path, string text)
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_UPDATE_DOCS") == "1") File.WriteAllText(path, text);
        Assert.True(Repository.Text(path) == text, $"{Path.GetFileName(path)} differs from the code. Run: {ReferencePage.UpdateCommand}");
    }
}
