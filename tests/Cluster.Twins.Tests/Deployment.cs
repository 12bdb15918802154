using System.Diagnostics;
using System.Text.Json;
using Cluster.Scenarios.Clients;
using Cluster.TestKit;

namespace Cluster.Twins.Tests;

/// <summary>The servers of one build, started as docs/operations/production.md says, and the processes that use them.</summary>
internal sealed class Deployment(Build build) : IDisposable
{
    private static readonly string[] Rights = ["on", $">{Servers.Password}", "~*", "&*", "+@all", "-@admin", "+config|get", "+client"];

    /// <summary>So small that the reads of values show in the counts.</summary>
    private static readonly string[] Cache = ["-D", "cluster.cache-size=1MiB"];

    private readonly TemporaryFolder _folder = new();
    private readonly List<IDisposable> _children = [];
    private readonly List<NodeAddress> _nodes = [];

    private string Keep => Path.Join(_folder.Path, "0", "data", "keep");

    private string AdminPassword => File.ReadAllText(Path.Join(Keep, "admin.password")).Trim();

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
        await StartNodeAsync([.. plan.Settings.SelectMany(setting => new[] { "-D", setting })]);
        while (_nodes.Count < plan.Nodes) await StartNodeAsync("--join", (await StartVerb("token").OutputAsync()).Trim());
        if (plan.Nodes > 1) await AwaitHealthAsync();
        Dictionary<string, int> peers = [];
        foreach (var program in Programs.All.Where(program => plan.Rounds.Any(round => round.Program == program.Name)))
        {
            if (program.Peer is { } command) peers[program.Name] = await StartPeerAsync(command);
        }

        var servers = new Servers([.. _nodes], Path.Join(Keep, "authority.pem"), peers);
        using var admin = new RawConnection(_nodes[0].RespPort, servers.Secure);
        Assert.Equal("+OK", admin.Call("AUTH", "admin", AdminPassword));
        if (build != Build.Release) Assert.Equal("+OK", admin.Call("CONFIG", "SET", "databases", $"{Servers.Databases}"));
        Assert.Equal("+OK", admin.Call(["ACL", "SETUSER", Servers.User, .. Rights, "sqlite:*", "bucket:*", "feed:*"]));
        return servers;
    }

    private async Task StartNodeAsync(params string[] options)
    {
        var (resp, http, remoting) = (Ports.Take(), Ports.Take(), Ports.Take());
        string[] arguments =
        [
            "start", "--listen", Servers.Host, "-D", $"cluster.resp.port={resp}", "-D", $"cluster.http.port={http}",
            "-D", $"akka.remote.dot-netty.tcp.port={remoting}", .. Cache, .. options,
        ];
        string folder = Directory.CreateDirectory(Path.Join(_folder.Path, $"{_nodes.Count}")).FullName;
        var node = Start(new(build.Node, arguments) { WorkingDirectory = folder });
        await node.AwaitLineAsync("ready ");
        _nodes.Add(new(resp, http, node.Id));
    }

    private async Task AwaitHealthAsync()
    {
        for (var clock = Stopwatch.StartNew(); await StartVerb("status").EndAsync() is (false, var report);)
            Assert.True(clock.Elapsed < Child.Patience, report);
    }

    private async Task<int> StartPeerAsync(string command)
    {
        int port = Ports.Take();
        if (command == "postgres")
        {
            _children.Add(PostgresServer.Start(port));
            return port;
        }

        string[] arguments =
        [
            "--bind", Servers.Host, "--port", $"{port}", "--save", "", "--dir", _folder.Path, "--databases", $"{Servers.Databases}",
            "--user", "default", "off", "--user", Servers.User, .. Rights,
        ];
        await Start(new(command, arguments)).AwaitLineAsync("Ready to accept");
        return port;
    }

    private Child StartVerb(string verb) => Start(new(build.Node, [verb, "--at", $"https://{Servers.Host}:{_nodes[0].HttpPort}"])
    {
        Environment =
        {
            ["CLUSTER_USER"] = "admin", ["CLUSTER_PASSWORD"] = AdminPassword, ["SSL_CERT_FILE"] = Path.Join(Keep, "authority.pem"),
        },
    });

    private Child Start(ProcessStartInfo start)
    {
        var child = new Child(start);
        _children.Add(child);
        return child;
    }
}
