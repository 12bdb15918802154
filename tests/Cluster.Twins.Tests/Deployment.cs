using System.Diagnostics;
using System.Text.Json;
using Cluster.Scenarios.Clients;
using Cluster.TestKit;

namespace Cluster.Twins.Tests;

/// <summary>The servers of one build, started as docs/operations/production.md says, and the processes that use them.</summary>
internal sealed class Deployment(Build build) : IDisposable
{
    private static readonly string[] Rights = ["on", $">{Servers.Password}", "~*", "&*", "+@all", "-@admin"];

    private readonly TemporaryFolder _folder = new();
    private readonly List<Child> _children = [];
    private readonly List<NodeAddress> _nodes = [];

    private string Keep => Path.Join(_folder.Path, "0", "data", "keep");

    public async Task<List<Step>> RunAsync(Plan plan)
    {
        var servers = await StartAsync(plan);
        List<Step> steps = [];
        foreach (var zone in plan.Rounds.GroupBy(round => Plan.ZoneOf(round.Seed)))
        {
            var job = new Job(servers, _folder.Path, [.. zone]);
            string file = _folder.File("job.json", JsonSerializer.Serialize(job));
            string program = Build.Current.Libraries.Replace("*", "Cluster.Twins");
            await Start(new("dotnet", [program, build.Libraries, file]) { Environment = { ["TZ"] = zone.Key } }).OutputAsync();
            steps.AddRange(File.ReadLines(job.StepsFile).Select(line => JsonSerializer.Deserialize<Step>(line)!));
        }

        return steps;
    }

    public void Dispose()
    {
        _children.ForEach(child => child.Dispose());
        _folder.Dispose();
    }

    private async Task<Servers> StartAsync(Plan plan)
    {
        await StartNodeAsync();
        var servers = new Servers([.. _nodes], Path.Join(Keep, "authority.pem"), Valkey: 0);
        using var admin = new RawConnection(_nodes[0].RespPort, servers.Secure);
        Assert.Equal("+OK", admin.Call("AUTH", "admin", File.ReadAllText(Path.Join(Keep, "admin.password")).Trim()));
        Assert.Equal("+OK", admin.Call(["ACL", "SETUSER", Servers.User, .. Rights, "sqlite:*", "bucket:*", "feed:*"]));
        return servers;
    }

    private async Task StartNodeAsync(params string[] options)
    {
        var (resp, http, remoting) = (Ports.Take(), Ports.Take(), Ports.Take());
        string[] arguments =
        [
            "start", "--listen", Servers.Host, "-D", $"cluster.resp.port={resp}", "-D", $"cluster.http.port={http}",
            "-D", $"akka.remote.dot-netty.tcp.port={remoting}", .. options,
        ];
        string folder = Directory.CreateDirectory(Path.Join(_folder.Path, $"{_nodes.Count}")).FullName;
        var node = Start(new(build.Node, arguments) { WorkingDirectory = folder });
        await node.AwaitLineAsync("ready ");
        _nodes.Add(new(resp, http, node.Id));
    }

    private Child Start(ProcessStartInfo start)
    {
        _children.Add(new Child(start));
        return _children[^1];
    }
}
