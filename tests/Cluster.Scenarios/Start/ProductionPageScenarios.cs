using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Start;

/// <summary>Types the commands of docs/operations/production.md into machines that each have a network namespace and a folder.</summary>
[Trait("Tier", "3"), Trait("Needs", "redis")]
public sealed class ProductionPageScenarios(ITestOutputHelper output) : IDisposable
{
    private const string Bucket = "s3://example-backups/shop";

    private static readonly string[] Machines = ["db1", "db2", "db3", "db4", "db5", "laptop"];
    private static readonly string Page = Repository.Text("docs", "operations", "production.md").Replace("\\\n", "");

    private readonly Folder _folder = new();
    private readonly Network _network = new(Machines.Length);
    private readonly NodeLog _log = new("machines");
    private readonly Dictionary<string, NodeProcess> _nodes = [];
    private readonly Dictionary<string, string> _lines = [];
    private string _token = "", _exports = "";

    private string Archive => In("archive");

    public void Dispose()
    {
        output.WriteLine(_log.Tail());
        foreach (var node in _nodes.Values) node.Dispose();
        _network.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task The_page_leads_to_a_safe_cluster_that_outlives_its_first_node_and_is_restored_from_what_was_kept()
    {
        Prepare();
        await FollowAsync("Create the cluster");
        Assert.Contains("still has the archive's private key", await RunAsync("db1", "cluster status"));
        Directory.Move(In("db1/data/keep"), In("laptop/keep"));
        Assert.DoesNotContain("advice", await FollowAsync("Add two nodes"));
        Assert.Contains("cluster_alarms", await FollowAsync("Connect"));
        await WriteWithTheLibraryAsync();
        await CheckThatStrangersGetNothingAsync();

        await _nodes["db1"].KillAsync();
        Directory.Delete(In("db1/data"), recursive: true);
        await RefusesAsync("db1", _lines["db1"], "has the archive of cluster");
        await RefusesAsync("db1", "cluster start --listen db1", "expects a member at db1:4053");
        Assert.Contains("can take the failure of one more node", await FollowAsync("Replace a lost machine"));

        string ofNodes = File.ReadAllText(In("db2/data/start/secret")).Trim();
        foreach (var node in _nodes.Values) await node.KillAsync();
        foreach (string machine in (string[])["db2", "db3", "db4"]) Directory.Delete(In($"{machine}/data"), recursive: true);
        Directory.Move(In("laptop/keep"), In("db5/keep"));
        Assert.Equal("hello", (await FollowAsync("Restore")).Trim());
        Assert.Contains("the cluster has no archive", await RunAsync("db5", "cluster status"));

        string[] kept = [.. Directory.GetFiles(In("db5/keep")).Where(file => !file.EndsWith(".pem", StringComparison.Ordinal))];
        string[] secrets = [ofNodes, "change-me", "PRIVATE KEY", .. kept.Select(file => File.ReadAllText(file).Trim())];
        var logged = _nodes.Values.SelectMany(node => node.Output.Concat(node.Errors));
        Assert.DoesNotContain(logged, line => secrets.Append(_token).Any(line.Contains));
        foreach (string file in Directory.GetFiles(Archive, "*", SearchOption.AllDirectories))
            Assert.DoesNotContain([.. secrets, "greeting"], File.ReadAllText(file).Contains);
    }

    private string In(string path) => Path.Combine(_folder.Path, path);

    private string AddressOf(string machine) => _network[Array.IndexOf(Machines, machine)].Address;

    private void Prepare()
    {
        foreach (string folder in Machines.Append("bin")) Directory.CreateDirectory(In(folder));
        File.CreateSymbolicLink(In("bin/cluster"), NodeProcess.DefaultProgram);
        File.WriteAllLines(In("hosts"), ["127.0.0.1 localhost", .. Machines.Select(machine => $"{AddressOf(machine)} {machine}")]);
    }

    /// <summary>Returns what the section's last command has printed.</summary>
    private async Task<string> FollowAsync(string heading)
    {
        string section = Page.Split("\n## ").Single(text => text.StartsWith(heading + "\n", StringComparison.Ordinal));
        var steps = Regex.Matches(section, @"^    (\w+)\$ (.*)$", RegexOptions.Multiline);
        Assert.NotEmpty(steps);
        string printed = "";
        foreach (var (machine, typed) in steps.Select(step => (step.Groups[1].Value, step.Groups[2].Value)))
        {
            string command = typed.Replace(Bucket, Archive).Replace("TOKEN", _token);
            if (command.StartsWith("export ", StringComparison.Ordinal)) _exports = command + "; ";
            else if (command.StartsWith("cluster start", StringComparison.Ordinal)) printed = await StartNodeAsync(machine, command);
            else if (command == "cluster status") printed = await UntilHealthyAsync(machine);
            else printed = await RunAsync(machine, command);
            if (command == "cluster token") _token = printed.Trim();
            output.WriteLine($"{machine}$ {typed}\n{string.Join('\n', printed.Split('\n').Take(20))}");
        }

        return printed;
    }

    /// <summary>`ip netns exec` gives the process its own mounts, so the names of the machines hold only for it.</summary>
    private NodeProcess Type(string machine, string command) => NodeProcess.Start(
        _log, _network[Array.IndexOf(Machines, machine)].Namespace, "sh",
        ["-c", $"mount --bind {In("hosts")} /etc/hosts && cd {In(machine)} || exit 99; {(machine == "laptop" ? _exports : "")}{command}"],
        ("PATH", $"{In("bin")}:{Environment.GetEnvironmentVariable("PATH")}"), ("XDG_DATA_HOME", In($"{machine}/home")));

    private async Task<string> StartNodeAsync(string machine, string command)
    {
        _lines[machine] = command;
        var node = _nodes[machine] = Type(machine, $"exec {command} --with-parent");
        await node.LinesAsync("the start's advice", lines => lines.Any(line => line.StartsWith("add a node", StringComparison.Ordinal)));
        return string.Join('\n', node.Output);
    }

    private async Task<(int Code, string Printed, string Errors)> TryAsync(string machine, string command)
    {
        using var process = Type(machine, command);
        return (await process.ExitCodeAsync(), string.Join('\n', process.Output), string.Join('\n', process.Errors));
    }

    private async Task<string> RunAsync(string machine, string command)
    {
        var (code, printed, errors) = await TryAsync(machine, command);
        Assert.True(code == 0 && !Regex.IsMatch(printed, "^(ERR|NO|WRONG)"), $"{machine}$ {command}: code {code}\n{printed}\n{errors}");
        return printed;
    }

    private async Task RefusesAsync(string machine, string command, string cause)
    {
        var (code, _, errors) = await TryAsync(machine, command);
        output.WriteLine($"{machine}$ {command}\n{errors}");
        Assert.True(code == 2 && errors.Contains(cause, StringComparison.Ordinal), $"{machine}$ {command}: code {code}\n{errors}");
    }

    private async Task<string> UntilHealthyAsync(string machine)
    {
        string printed = "";
        await Poll.UntilAsync("the cluster is healthy", async () =>
        {
            (int code, printed, string errors) = await TryAsync(machine, "cluster status");
            return code == 0 && printed.Contains("3 of 3", StringComparison.Ordinal) ? null : printed + errors;
        }, Poll.ByProcess);
        return printed;
    }

    /// <summary>examples/service uses all four kinds of data, with the page's connection string and user.</summary>
    private async Task WriteWithTheLibraryAsync()
    {
        string text = Regex.Match(Page, "Hosts=[^\"]*").Value;
        string program = Repository.Path("artifacts", "bin", "service", new DirectoryInfo(AppContext.BaseDirectory).Name, "service");
        using var service = Type("laptop", $"ConnectionStrings__store='{text}' exec {program} --urls http://127.0.0.1:5000");
        await service.LinesAsync("the service's start", lines => lines.Any(line => line.Contains("Application started")));
        await RunAsync("laptop", "curl -fsS --noproxy '*' --retry 5 -X PUT http://127.0.0.1:5000/orders/1");
        Assert.DoesNotContain("false", await RunAsync("laptop", "curl -fsS --noproxy '*' http://127.0.0.1:5000/orders/1"));
    }

    private async Task CheckThatStrangersGetNothingAsync()
    {
        const string Curl = "curl -s -o /dev/null -w '%{http_code}' --cacert keep/authority.pem";
        const string Scraper = "-u prometheus:$(cat keep/prometheus.password)";
        foreach (string node in Machines[..3])
        {
            string get = $"unset REDISCLI_AUTH; redis-cli --tls --cacert keep/authority.pem -h {node} -p 7379 get greeting";
            Assert.StartsWith("NOAUTH", (await TryAsync("laptop", get)).Printed);
            Assert.Equal("401", await RunAsync("laptop", $"{Curl} https://{node}:8379/api/status"));
            Assert.Equal("403", await RunAsync("laptop", $"{Curl} {Scraper} https://{node}:8379/api/status"));
            Assert.Equal("403", await RunAsync("laptop", $"{Curl} {Scraper} http://{node}:8379/metrics"));
            Assert.Equal("403", await RunAsync("laptop", $"{Curl} -d '{{\"token\":\"cluster1-guess\"}}' https://{node}:8379/api/join"));
        }
    }
}
