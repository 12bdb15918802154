using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.Server.Settings;
using Xunit;

namespace Cluster.Node.Tests.Launching;

/// <summary>Three nodes that start from one file and the folder of `cluster secrets`.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class SeedNodeTests : IDisposable
{
    private readonly Folder _folder = new();
    private readonly StartedNode[] _nodes;

    public SeedNodeTests()
    {
        string[] line = ["start", "--listen", "127.0.0.1", "--config", In("cluster.conf")];
        _nodes = [new("a", line), new("b", line), new("c", line)];
        File.WriteAllText(In("cluster.conf"), Definition.FileOf(new Dictionary<string, string>
        {
            ["cluster.secrets-dir"] = In("secrets"),
            ["cluster.bootstrap-expect"] = "3",
            ["cluster.archive.url"] = In("backup"),
            ["akka.cluster.seed-nodes"] = Definition.ListOf(_nodes.Select(node => $"akka.ssl.tcp://cluster@127.0.0.1:{node.RemotingPort}")),
        }));
    }

    public void Dispose()
    {
        foreach (var node in _nodes) node.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task They_form_a_safe_cluster_replace_a_lost_disk_and_keep_a_rotation_despite_the_old_files()
    {
        var (a, b, c) = (_nodes[0], _nodes[1], _nodes[2]);
        using (var secrets = NodeProcess.Start("secrets", "--to", In("secrets"), "--keep", In("keep")))
            Assert.Equal(0, await secrets.ExitCodeAsync());
        await Task.WhenAll(_nodes.Reverse().Select(node => node.StartAsync()));
        using (var stranger = await b.DialAsync(In("keep/authority.pem")))
            Assert.StartsWith("NOAUTH", (await stranger.CallAsync("GET", "k")).Text);
        Assert.Equal("OK", await AsAdminAsync(a, "SET", "k", "v"));
        Assert.StartsWith("[\"age1", await a.VerbAsync("config", "get", "archive.recipients"));
        await a.StatusAsync(status => status is { Alarms: [], Shards: [{ InService: 3 }] });

        await LoseDiskAsync(c);
        await c.StartAsync();
        Assert.Contains("This node joins through its seed nodes", c.Log);
        Assert.Equal("v", await AsAdminAsync(c, "GET", "k"));
        var whole = await a.StatusAsync(status => status.Nodes.Length == 4 && status.Nodes.Count(node => node.Replicas > 0) == 3
            && Array.Exists(status.Nodes, node => node is { Name: "c", Replicas: > 0 }));
        string lost = whole.Nodes.Single(node => node.Name.StartsWith("c~", StringComparison.Ordinal)).Name;
        await a.VerbAsync("drain", lost);
        await a.VerbAsync("forget", lost);

        await a.VerbAsync("rotate", "secret", "--timeout", "3m");
        string rotated = SecretOf(b);
        Assert.NotEqual(File.ReadAllText(In("secrets/secret")), rotated);
        await b.StopAsync();
        await b.StartAsync();
        Assert.Equal((rotated, "v"), (SecretOf(b), await AsAdminAsync(b, "GET", "k")));

        await a.StatusAsync(status => status.Shards is [{ InService: 3 }]);
        await LoseDiskAsync(b);
        b.More = ["--join", await a.VerbAsync("token")];
        await b.StartAsync();
        Assert.Equal((rotated, "v"), (SecretOf(b), await AsAdminAsync(b, "GET", "k")));
    }

    private static string SecretOf(StartedNode node) => File.ReadAllText(Path.Combine(node.Data, "start", "secret"));

    private static async Task LoseDiskAsync(StartedNode node)
    {
        await node.StopAsync();
        Directory.Delete(node.Data, recursive: true);
    }

    private async Task<string> AsAdminAsync(StartedNode node, params string[] command)
    {
        using var client = await node.DialAsync(In("keep/authority.pem"));
        await client.SignInAsync("admin", File.ReadAllText(In("keep/admin.password")).Trim());
        return (await client.AnswerAsync(command)).Text;
    }

    private string In(string name) => Path.Combine(_folder.Path, name);
}
