using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Runs the last release's examples on this build. .ci/releases adds tests/fixtures/programs to them as "manual".</summary>
[Trait("Tier", "2"), Trait("Needs", "releases")]
public sealed class ReleasedProgramTests : IClassFixture<RebuiltExamples>, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly string _url = $"http://127.0.0.1:{Ports.Take()}";
    private readonly RebuiltExamples _examples;
    private readonly Terminal _terminal;

    public ReleasedProgramTests(RebuiltExamples examples) =>
        (_examples, _terminal) = (examples, new Terminal(_folder.Path, ownNetwork: false, 2 * Client.Patience));

    public static TheoryData<string, bool> Programs()
    {
        TheoryData<string, bool> programs = [];
        foreach (string example in BuiltTree.Release.Examples)
        {
            // It names BucketException, which has moved to another assembly. The changelog says to recompile.
            if (example != "manual") programs.Add(example, false);
            if (RebuiltExamples.UsesLibraries(example)) programs.Add(example, true);
        }

        return programs;
    }

    [Theory, MemberData(nameof(Programs), DisableDiscoveryEnumeration = true)]
    public Task An_example_gives_the_results_of_its_release(string example, bool isRecompiled)
    {
        string program = _examples.CommandOf(example, isRecompiled);
        return example switch
        {
            "akka-persistence" => CountsOnAsync(program, BuiltTree.Release.AssemblyOf(example)),
            "bank" => BanksAsync(program),
            "debian-packages" => LoadsAsync(program),
            "embedded" => CountsVisitsAsync(program),
            "failover-tests" => PassesItsTestsAsync(program),
            "feed" => MirrorsAsync(program),
            "identity" => TakesAnOrderAsync(program),
            "manual" => PassesAsync(program),
            "service" => PlacesAnOrderAsync(program),
            _ => throw new NotSupportedException($"Add the results of the example {example} here."),
        };
    }

    public void Dispose()
    {
        _terminal.Dispose();
        _folder.Dispose();
    }

    private async Task PassesAsync(string program) => Assert.Equal("passed\n", await _terminal.OutputAsync(program));

    private async Task PassesItsTestsAsync(string program) =>
        Assert.Matches(@"Failed: +0, Passed: +3,", await _terminal.OutputAsync($"dotnet test {program["dotnet ".Length..]}"));

    private async Task MirrorsAsync(string program)
    {
        await using var node = await ClusterNode.StartAsync();
        await node.CallAsync("HSET job state new");
        await _terminal.OutputAsync($"{program} mirror.db {node.HttpAddress} >&2 & true");
        await HasRowsAsync("0|job|state|new\n");
        await node.CallAsync("HSET job state done");
        await HasRowsAsync("0|job|state|done\n");

        Task HasRowsAsync(string rows) => Client.EventuallyAsync(
            async () => Assert.Equal(rows, await _terminal.OutputAsync("sqlite3 mirror.db 'SELECT * FROM fields' 2>&1")));
    }

    private async Task CountsOnAsync(string program, string released) =>
        Assert.Equal("visits: 1\nvisits: 2\n", await _terminal.OutputAsync($"dotnet '{released}' && {program}"));

    private async Task CountsVisitsAsync(string program)
    {
        await StartAsync($"{program} {FreePorts("Cluster")}");
        await AwaitAsync("health", "^Healthy$");
        Assert.Equal("1", await CallAsync("visits/home", "-X POST"));
        Assert.Equal("2", await CallAsync("visits/home", "-X POST"));
    }

    private async Task BanksAsync(string program)
    {
        int port = Ports.Take();

        // The release's guide sets BootstrapExpect too. For a single instance without it, the changelog has this step.
        string node = $"{FreePorts("Node")} --Node:BootstrapExpect=1";
        await StartAsync($"{program} --Host=127.0.0.1 --Port={port} --Seeds:0=akka.tcp://bank@127.0.0.1:{port} {node}");
        await AwaitAsync("accounts/alice", """^{"deposits":\[]}$""");
        Assert.Equal("""{"number":1}""", await CallAsync("accounts/alice/10", "-X POST"));
        Assert.Equal("""{"number":2}""", await CallAsync("accounts/alice/5", "-X POST"));
        Assert.Equal("""{"deposits":[10,5]}""", await CallAsync("accounts/alice"));
        await AwaitAsync("totals", """^{"deposits":2,"sum":15,""");
    }

    private async Task TakesAnOrderAsync(string program)
    {
        const string User = """--json '{"email": "ada@example.org", "password": "Correct-horse-1"}'""";
        await using var node = await ClusterNode.StartAsync();
        // The keys of its cookies go to LOCALAPPDATA.
        await StartAsync($"LOCALAPPDATA=$PWD {program} '--ConnectionStrings:Shop=Nodes={node.HttpAddress.Authority};Database=shop'");
        await AwaitAsync("orders/1", "^401$", "--no-fail -w '%{http_code}'");
        await CallAsync("register", User);
        await CallAsync("login?useCookies=true", User);
        Assert.Equal("1", await CallAsync("orders", """--json '[{"product": "tea", "price": 0.1}, {"product": "jam", "price": 0.2}]'"""));
        Assert.Equal("""{"id":1,"total":0.3}""", await CallAsync("orders/1"));
    }

    private async Task PlacesAnOrderAsync(string program)
    {
        await using var node = await ClusterNode.StartAsync();
        await StartAsync($"OTEL_SDK_DISABLED=true {program} '--ConnectionStrings:store=Hosts={node.Endpoint}:{node.HttpAddress.Port}'");
        await AwaitAsync("health", "^Healthy$");
        await AwaitAsync("orders/tea", "^204$", "-X PUT -w '%{http_code}'");
        Assert.Equal("""{"isOpen":true,"isPlaced":true,"isInvoiced":true,"isShipped":true}""", await CallAsync("orders/tea"));
    }

    private async Task LoadsAsync(string program)
    {
        await using var node = await ClusterNode.StartAsync();
        _folder.File("index", string.Concat(Enumerable.Range(0, 100).Select(number => $"Package: p{number}\nVersion: {number}\n\n")));
        string options = $"--input index --node {node.Endpoint}";
        await _terminal.OutputAsync($"{program} load {options}");
        Assert.EndsWith("100 acknowledged records checked, 0 wrong\n", await _terminal.OutputAsync($"{program} verify {options}"));
    }

    private static string FreePorts(string section) => $"--{section}:Port=0 --{section}:HttpPort=0 --{section}:RemotingPort=0";

    private Task<string> StartAsync(string program) => _terminal.OutputAsync($"{program} --Urls={_url} >&2 & true");

    private Task AwaitAsync(string path, string pattern, string options = "") =>
        Client.EventuallyAsync(async () => Assert.Matches(pattern, await CallAsync(path, options)));

    private Task<string> CallAsync(string path, string options = "") =>
        _terminal.OutputAsync($"curl -fsS --noproxy '*' -b cookies -c cookies {options} '{_url}/{path}' 2>&1");
}
