using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Releases;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Clients;

/// <summary>Two instances of examples/service, on three machines that are set up as docs/operations/production.md says.</summary>
[Trait("Tier", "3"), Trait("Needs", "releases"), Trait("Needs", "telemetry")]
public sealed class ServiceScenarios : IDisposable
{
    private const int FirstPort = 5001, SecondPort = 5002, OldPort = 5003;

    private readonly Folder _folder = new();
    private readonly Site _site = new(fakesClocks: false);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ConcurrentQueue<string> _placed = [], _failures = [];
    private readonly List<NodeProcess> _processes = [];
    private readonly ITestOutputHelper _output;
    private readonly Administrator _administrator;
    private readonly Fleet _fleet;

    public ServiceScenarios(ITestOutputHelper output)
    {
        _output = output;
        _administrator = new(_site);
        _fleet = new(_site, _administrator, new Outages(), Founding.Parse("found 1"), NodeProcess.DefaultProgram);
    }

    [Fact]
    public async Task The_example_lives_through_kills_and_a_rolling_restart_beside_a_program_of_the_last_release_and_is_traced()
    {
        string program = PackagedService.Build(_folder.Path);
        await _fleet.FoundAsync();
        string python = Environment.GetEnvironmentVariable("CLUSTER_TELEMETRY_PYTHON") ?? "python3";
        var receiver = Start([python, Path.Combine(AppContext.BaseDirectory, "Telemetry", "receiver.py")]);
        await receiver.LinesAsync("the receiver's ports", lines => lines.Length > 0);
        var first = await StartServiceAsync(program, FirstPort, receiver);
        var second = await StartServiceAsync(program, SecondPort, receiver);
        await UseProgramOfLastReleaseAsync();

        await WhileOrderingAsync("a kill of the second instance", [FirstPort, SecondPort], second.KillAsync);
        Assert.Empty(_failures);
        string leader = (await _fleet.StatusAsync()).Shards[0].Leader!;
        var victim = _fleet.Members.Single(node => node.Name == leader);
        await WhileOrderingAsync("a kill of the leader", [FirstPort], victim.KillAsync);
        await victim.StartAsync();
        await WhileOrderingAsync("a rolling restart", [FirstPort], RestartInTurnAsync);

        foreach (string id in _placed)
        {
            Assert.Equal(
                """{"isOpen":true,"isPlaced":true,"isInvoiced":true,"isShipped":true}""",
                await _http.GetStringAsync(UrlOf(FirstPort, $"orders/{id}")));
        }

        await UntilHealthyAsync(FirstPort);
        foreach (string subject in (string[])["Redis", "The database shop", "The document store shop", "The journal"])
            Assert.Contains(first.Output, line => line.Contains($"{subject} has moved from db"));
        await CheckTelemetryAsync(receiver);
    }

    public void Dispose()
    {
        _output.WriteLine(_site.Applications.Log.Tail());
        foreach (var process in _processes) process.Dispose();
        _http.Dispose();
        _administrator.Dispose();
        _site.Dispose();
        _folder.Dispose();
    }

    private static async Task<JsonArray> AskAsync(NodeProcess receiver, string signal)
    {
        int before = receiver.Output.Length;
        receiver.Type(signal);
        await receiver.LinesAsync(signal, lines => lines.Length > before);
        string json = receiver.Output[before];
        Assert.DoesNotContain(Fleet.ShopPassword, json);
        return JsonNode.Parse(json)!.AsArray();
    }

    private static string? SystemOf(JsonNode? span) =>
        (string?)span!["attributes"]?.AsArray().FirstOrDefault(tag => $"{tag!["key"]}" == "db.system.name")?["value"]!["stringValue"];

    private static async Task CheckTelemetryAsync(NodeProcess receiver)
    {
        var spans = await AskAsync(receiver, "traces");
        var traces = spans.ToLookup(span => $"{span!["traceId"]}");
        Assert.Contains(traces, trace => trace.FirstOrDefault(span => $"{span!["name"]}" == "PUT /orders/{id}") is { } request
            && trace.Where(span => $"{span!["parentSpanId"]}" == $"{request["spanId"]}").Select(SystemOf).ToHashSet()
                .IsSupersetOf(["redis", "sqlite", "cluster.documents"]));
        Assert.Contains(spans, span => $"{span!["name"]}" == "JOURNAL.APPEND default");
        Assert.DoesNotContain(spans, span => SystemOf(span) is not null && span!.ToJsonString().Contains("private-"));
        Assert.Contains(await AskAsync(receiver, "metrics"), metric => $"{metric!["name"]}" == "db.client.operation.duration");
        Assert.Contains(await AskAsync(receiver, "logs"), line => line!.ToJsonString().Contains("has moved"));
    }

    private string UrlOf(int port, string path) => $"http://{_site.Applications.Address}:{port}/{path}";

    private NodeProcess Start(string[] command, params (string, string?)[] variables)
    {
        // A receiver's replies are too long for the log.
        _processes.Add(_site.Applications.Start(command, variables, variables is [] ? new NodeLog("receiver") : null));
        return _processes[^1];
    }

    private async Task<NodeProcess> StartServiceAsync(string program, int port, NodeProcess receiver)
    {
        var service = Start(
            [program, "--urls", UrlOf(port, "")],
            ("ConnectionStrings__store", $"Hosts=db1,db2,db3;User=shop;Password={Fleet.ShopPassword};Authority={_site.Authority}"),
            ("Logging__LogLevel__Microsoft", "Warning"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"),
            ("OTEL_EXPORTER_OTLP_ENDPOINT", $"http://127.0.0.1:{receiver.Output[0].Split(' ')[0]}"),
            ("OTEL_BSP_SCHEDULE_DELAY", "1000"), ("OTEL_METRIC_EXPORT_INTERVAL", "10000"));
        await UntilHealthyAsync(port);

        // The first order compiles much code, which is no pause of a fault.
        await Poll.UntilAsync("a first order", async () =>
            await _http.PutAsync(UrlOf(port, $"orders/{port}"), null) is { IsSuccessStatusCode: false } failure ? $"{failure}" : null);
        return service;
    }

    private Task UntilHealthyAsync(int port) => Poll.UntilAsync("the service is healthy", async () =>
        await _http.GetStringAsync(UrlOf(port, "health")) is not "Healthy" and var text ? text : null, Poll.Seldom);

    /// <summary>It has the libraries of its release.</summary>
    private async Task UseProgramOfLastReleaseAsync()
    {
        await _fleet.OrderAsync("ACL", "SETUSER", "shop", "sqlite:old");
        var old = Start(
            [PastRelease.ProgramOf("identity"), "--urls", UrlOf(OldPort, "")],
            ("Logging__LogLevel__Microsoft.EntityFrameworkCore", "Warning"),
            ("ConnectionStrings__Shop", "Nodes=https://db1:8379,https://db2:8379,https://db3:8379;Database=old;User=shop;"
                + $"Password={Fleet.ShopPassword};Root Certificate={_site.Authority}"));
        await old.LinesAsync("its start", lines => lines.Any(line => line.Contains("Application started")));
        var account = new { email = "ada@example.org", password = "Correct-horse-1" };
        foreach (string step in (string[])["register", "login"])
            (await _http.PostAsJsonAsync(UrlOf(OldPort, step), account)).EnsureSuccessStatusCode();
        await old.KillAsync();
    }

    private async Task RestartInTurnAsync()
    {
        foreach (var node in _fleet.Members)
        {
            await Poll.UntilAsync($"{node.Name} may stop", async () =>
                (await _administrator.GetAsync(node, "/health/stoppable")).IsSuccessStatusCode ? null : "not yet", Poll.Seldom);
            await node.StopAsync();
            await node.StartAsync();
        }
    }

    /// <summary>Each port gets orders from two callers. The first instance must serve before and after the fault.</summary>
    private async Task WhileOrderingAsync(string fault, int[] ports, Func<Task> cause)
    {
        const int Orders = 10;
        _failures.Clear();
        using var end = new CancellationTokenSource();
        Task<TimeSpan>[] callers = [.. ports.Concat(ports).Select(port => OrderAsync(port, end.Token))];
        await OrdersAsync();
        await cause();
        await OrdersAsync();
        await end.CancelAsync();
        var longest = (await Task.WhenAll(callers)).Max();
        _output.WriteLine($"{fault}: the slowest order took {longest.TotalSeconds:F1} s. Failed: {string.Join('\n', _failures)}");

        Task OrdersAsync()
        {
            int goal = _placed.Count + Orders;
            return Poll.UntilAsync($"orders around {fault}", () => _placed.Count >= goal || Array.Exists(callers, one => one.IsFaulted));
        }
    }

    /// <summary>Returns the longest time until an order was taken.</summary>
    private async Task<TimeSpan> OrderAsync(int port, CancellationToken end)
    {
        var longest = TimeSpan.Zero;
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(300));
        while (!end.IsCancellationRequested)
        {
            var (id, clock) = ($"private-{Guid.NewGuid():N}", Stopwatch.StartNew());
            try
            {
                while (await _http.PutAsync(UrlOf(port, $"orders/{id}"), null) is { IsSuccessStatusCode: false } failure)
                {
                    _failures.Enqueue(await failure.Content.ReadAsStringAsync());
                    Assert.Equal(HttpStatusCode.ServiceUnavailable, failure.StatusCode);
                    Assert.True(clock.Elapsed < Poll.Patience, _failures.Last());
                    await pace.WaitForNextTickAsync();
                }
            }
            catch (HttpRequestException) when (port == SecondPort)
            {
                break; // That instance was killed.
            }

            _placed.Enqueue(id);
            if (clock.Elapsed > longest) longest = clock.Elapsed;
            await pace.WaitForNextTickAsync();
        }

        return longest;
    }
}
