using System.Globalization;
using System.Net.Http.Json;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Journal;

/// <summary>One instance of examples/bank, in a process of its own.</summary>
internal sealed class BankInstance(string name, Host host, string folder) : IDisposable
{
    /// <summary>Short times for Akka.Cluster. Without a removal margin, only the lease keeps singletons apart.</summary>
    private const string Hocon = """
        akka.cluster { gossip-interval = 300ms, leader-actions-interval = 300ms, down-removal-margin = 1ms, seed-node-timeout = 2s }
        akka.cluster { retry-unsuccessful-join-after = 2s, failure-detector.acceptable-heartbeat-pause = 5s }
        akka.cluster.split-brain-resolver { stable-after = 4s, down-all-when-unstable = off, lease-majority.release-after = 5s }
        akka.cluster.singleton.lease-retry-interval = 300ms
        akka.cluster.sharding { retry-interval = 500ms, entity-restart-backoff = 1s, shard-failure-backoff = 1s }
        akka.remote.retry-gate-closed-for = 500ms
        akka.coordination.lease.replicated { heartbeat-timeout = 8s, heartbeat-interval = 1s }
        """;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
    private readonly int _port = Ports.TakeRange(5);
    private NodeProcess? _process;

    public NodeLog Log { get; } = new(name);

    public bool Runs => _process is { Runs: true };

    /// <summary>When the projection has run here, in the processes that have ended.</summary>
    public List<(DateTime From, DateTime To)> Projections { get; } = [];

    public bool HasProjection => TimesOf("starts").Length > TimesOf("stops").Length;

    /// <param name="seeds">The first one founds the application's cluster.</param>
    public void Start(BankInstance[] seeds, params string[] more)
    {
        var tests = new DirectoryInfo(AppContext.BaseDirectory);
        _process = NodeProcess.Start(Log, host.Namespace, Path.Combine(tests.Parent!.Parent!.FullName, "bank", tests.Name, "bank"),
        [
            $"--Urls={Url("")}", $"--Host={host.Address}", $"--Port={_port + 1}", $"--Hocon={Hocon}",
            "--Logging:LogLevel:Microsoft=None", "--Logging:Console:FormatterName=simple",
            "--Logging:Console:FormatterOptions:SingleLine=true",
            $"--Node:NodeName={name}", $"--Node:DataDirectory={folder}", $"--Node:BootstrapExpect={seeds.Length}",
            $"--Node:RemotingPort={_port + 2}", $"--Node:Port={_port + 3}",
            $"--Node:HttpPort={_port + 4}",
            $"--Node:Settings:akka.remote.dot-netty.tcp.hostname={host.Address}", "--Node:Settings:cluster.allow-insecure=on",
            .. seeds.Select((seed, i) => $"--Seeds:{i}=akka.tcp://bank@{seed.Address(1)}"),
            .. seeds.Select((seed, i) => $"--Node:SeedNodes:{i}=akka.tcp://cluster@{seed.Address(2)}"),
            .. more,
        ]);
    }

    public async Task StopAsync()
    {
        _process!.Send(Signal.Terminate);
        Xunit.Assert.Equal(0, await _process.ExitCodeAsync());
        await KillAsync();
    }

    public Task IsHealthyAsync() => Poll.UntilAsync($"{name} is healthy", async () =>
        await _http.GetStringAsync(Url("health")) is not "Healthy" and var text ? text : null, Poll.Seldom);

    public async Task KillAsync()
    {
        if (Runs) await _process!.KillAsync();
        var (now, stops) = (DateTime.UtcNow, TimesOf("stops"));
        Projections.AddRange(TimesOf("starts").Select((start, i) => (start, i < stops.Length ? stops[i] : now)));
        _process!.Dispose();
        _process = null;
    }

    /// <summary>Returns the event's sequence number.</summary>
    public async Task<long> DepositAsync(int account, long amount)
    {
        using var response = await _http.PostAsync(Url($"accounts/{account}/{amount}"), null);
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Receipt>())!.Number;
    }

    public async Task<long[]> StatementAsync(int account)
    {
        Statement? statement = null;
        await Poll.UntilAsync($"{name} shows the account {account}", async () =>
            (statement = await _http.GetFromJsonAsync<Statement>(Url($"accounts/{account}"))) is null ? "nothing" : null, Poll.Seldom);
        return statement!.Deposits;
    }

    public async Task<Totals> TotalsAsync() => (await _http.GetFromJsonAsync<Totals>(Url("totals")))!;

    public Task HasTotalsAsync(long[] deposits) => Poll.UntilAsync(
        $"the projection has {deposits.Length} deposits with the sum {deposits.Sum()}",
        async () => await TotalsAsync() is var found && found == new Totals(deposits.Length, deposits.Sum()) ? null : $"{found}",
        Poll.Seldom);

    /// <summary>Null if it sees that many members, and all are up.</summary>
    public async Task<string?> LacksMembersAsync(int count) =>
        (await _http.GetFromJsonAsync<string[]>(Url("members")))! is var all && all.SequenceEqual(Enumerable.Repeat("Up", count))
            ? null
            : $"{name} sees [{string.Join(' ', all)}]";

    public void Dispose()
    {
        _process?.Dispose();
        _http.Dispose();
    }

    private string Address(int port) => $"{host.Address}:{_port + port}";

    private string Url(string path) => $"http://{Address(0)}/{path}";

    private DateTime[] TimesOf(string verb) =>
    [
        .. _process!.Output.Select(line => line.Split($"The projection {verb} at ")).Where(parts => parts.Length == 2)
            .Select(parts => DateTime.Parse(parts[1], CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind)),
    ];

    internal sealed record Totals(long Deposits, long Sum);

    private sealed record Receipt(long Number);

    private sealed record Statement(long[] Deposits);
}
