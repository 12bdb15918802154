using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using StackExchange.Redis;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Start;

/// <summary>Types the commands of docs/operations/production.md into machines that each have a network namespace and a folder.</summary>
[Trait("Tier", "3"), Trait("Needs", "redis clients socat")]
public sealed class ProductionPageScenarios(ITestOutputHelper output) : IDisposable
{
    private const string Bucket = "s3://example-backups/shop";

    private static readonly string[] Machines = ["db1", "db2", "db3", "db4", "db5", "laptop"];
    private static readonly string Page = Repository.Text("docs", "operations", "production.md").Replace("\\\n", "");
    private static readonly string Security = Repository.Text("docs", "operations", "security.md").Replace("\\\n", "");

    private readonly Folder _folder = new();
    private readonly Network _network = new(Machines.Length);
    private readonly NodeLog _log = new("machines");
    private readonly Dictionary<string, NodeProcess> _nodes = [];
    private readonly Dictionary<string, string> _lines = [];
    private string _token = "", _exports = "", _clientsHaveBoth = "";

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
        await WriteThroughSentinelsAsync();
        await OpenTheConsoleAsync();
        await CheckThatStrangersGetNothingAsync();

        await _nodes["db1"].KillAsync();
        Directory.Delete(In("db1/data"), recursive: true);
        await RefusesAsync("db1", _lines["db1"], "has the archive of cluster");
        await RefusesAsync("db1", "cluster start --listen db1", "expects a member at db1:4053");
        Assert.Contains("can take the failure of one more node", await FollowAsync("Replace a lost machine"));

        Assert.Contains("`cluster rotate secret`", await RunAsync("db2", "cluster status"));
        string beforeRotation = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.ffffffZ}";
        Assert.DoesNotContain("advice", await FollowAsync("Rotate keys", Security));
        await RunAsync("laptop", "REDISCLI_AUTH=$CLUSTER_PASSWORD redis-cli --tls --cacert keep/authority.pem -h db2 -p 7379 --user admin "
            + "acl deluser prometheus");
        string afterRotation = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.ffffffZ}";
        string restore = $"cluster archive restore --from {Archive} --identity keep/archive.key";
        await RunAsync("laptop", $"{restore} --time {afterRotation} --to trial");

        string ofNodes = File.ReadAllText(In("db2/data/start/secret")).Trim();
        foreach (var node in _nodes.Values) await node.KillAsync();
        foreach (string machine in (string[])["db2", "db3", "db4"]) Directory.Delete(In($"{machine}/data"), recursive: true);
        Directory.Move(In("laptop/keep"), In("db5/keep"));
        Assert.Equal("hello", (await FollowAsync("Restore")).Trim());
        Assert.Contains("the cluster has no archive", await RunAsync("db5", "cluster status"));

        await _nodes["db5"].KillAsync();
        Directory.Delete(In("db5/data"), recursive: true);
        string restored = await RunAsync("db5", $"{restore} --time {beforeRotation} --to data");
        Assert.Contains("the user prometheus is back", restored);
        string line = $"{_lines["db5"]} --archive {Archive}";
        await RefusesAsync("db5", line, "If that is gone for good");
        await StartNodeAsync("db5", $"{line} {Regex.Match(restored, "`(-D .*)`").Groups[1].Value}");
        const string Get = "REDISCLI_AUTH=change-me redis-cli --tls --cacert keep/authority.pem -h db5 -p 7379 --user shop get greeting";
        Assert.Equal("hello", (await RunAsync("db5", Get)).Trim());
        await Poll.UntilAsync("the restored cluster has a backup", async () =>
            await RunAsync("db5", "cluster status") is var status && status.Contains("restorable to") ? null : status, Poll.ByProcess);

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
    private async Task<string> FollowAsync(string heading, string? page = null)
    {
        string section = (page ?? Page).Split("\n## ").Single(text => text.StartsWith(heading + "\n", StringComparison.Ordinal));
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
            if (command == "cluster rotate authority") _clientsHaveBoth = File.ReadAllText(In("laptop/keep/authority.pem"));
            if (command.StartsWith("cluster rotate authority", StringComparison.Ordinal)) await WriteWithBothAuthoritiesAsync();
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
        var node = _nodes[machine] = Type(machine, $"exec {command} -D cluster.sentinel.port=26379 --with-parent");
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

    /// <summary>
    /// StackExchange.Redis as its page sets it up. The file of the first step serves before and after the second. This process has no
    /// names for the machines, so it dials an address, and checks the certificate for that name.
    /// </summary>
    private async Task WriteWithBothAuthoritiesAsync()
    {
        Assert.Equal(2, Regex.Count(_clientsHaveBoth, "BEGIN CERTIFICATE"));
        File.WriteAllText(In("both.pem"), _clientsHaveBoth);
        var options = ConfigurationOptions.Parse($"{AddressOf("db2")}:7379,ssl=true,user=shop,password=change-me,connectTimeout=30000");
        options.SslClientAuthenticationOptions = _ => Trust.Of(In("both.pem"), "db2");
        await using var redis = await ConnectionMultiplexer.ConnectAsync(options);
        Assert.True(await redis.GetDatabase().StringSetAsync("with-both", 1));
    }

    /// <summary>Runs the two examples of the page for Redis clients.</summary>
    private async Task WriteThroughSentinelsAsync()
    {
        string section = Repository.Text("docs", "redis", "README.md").Split("\n## Sentinel clients")[1];
        File.WriteAllText(In("laptop/shop.js"), $$"""
            const Redis = require('ioredis'), fs = require('fs');
            const sentinels = ['db1', 'db2', 'db3'].map(host => ({ host, port: 26379 }));
            {{ExampleOf("js")}}
            redis.on('error', error => { console.error(error); process.exit(1); });
            redis.incr('visits').then(count => { console.log(count); process.exit(0); });
            """);
        File.WriteAllText(In("laptop/shop.py"), $"""
            from redis.backoff import NoBackoff
            from redis.retry import Retry
            from redis.sentinel import Sentinel
            nodes = [(host, 26379) for host in ("db1", "db2", "db3")]
            {ExampleOf("python")}
            print(redis.incr("visits"))
            """);
        Assert.Equal("1", await RunAsync("laptop", "node shop.js"));
        Assert.Equal("2", await RunAsync("laptop", "/usr/bin/python3 shop.py"));

        string ExampleOf(string language) => Regex.Match(section, $"```{language}\n(.*?)```", RegexOptions.Singleline).Groups[1].Value;
    }

    /// <summary>As a browser asks, which has no authority.</summary>
    private async Task OpenTheConsoleAsync()
    {
        const string Curl = "curl -fsS -H 'Origin: http://127.0.0.1:8379' -H 'Sec-Fetch-Site: same-origin'";
        using var tunnel = Type("laptop", $"exec {Regex.Match(Page, @"laptop\$ (socat .*)").Groups[1].Value}");
        Assert.Contains("<html", await RunAsync("laptop", $"{Curl} --retry 9 --retry-connrefused http://127.0.0.1:8379/"));
        string body = "\"{\\\"user\\\":\\\"admin\\\",\\\"password\\\":\\\"$(cat keep/admin.password)\\\"}\"";
        Assert.Contains("session.", await RunAsync("laptop", $"{Curl} --json {body} http://127.0.0.1:8379/api/session"));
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
