using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Sqlite;
using Xunit;

namespace Cluster.Scenarios.Telemetry;

[Trait("Tier", "3")]
public sealed class TelemetryScenarios : IDisposable
{
    private readonly Folder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    private string Archive => $"cluster.archive.url=file://{_folder.Path}/archive";

    [Fact]
    [Trait("Needs", "prometheus")]
    public async Task Prometheus_scrapes_as_a_user_for_metrics_alone_and_every_query_of_the_dashboard_has_data()
    {
        string users = Write("users.acl", "user default on >all ~* &* +@all\nuser prometheus on >scrape http:metrics\n");
        using var cluster = ThreeNodes.Patient(Archive, $"cluster.resp.acl-file={users}");
        await cluster.StartAsync();
        string node = $"http://127.0.0.1:{cluster.All[0].HttpPort}", address = $"127.0.0.1:{Ports.Take()}";
        Assert.Equal(HttpStatusCode.Unauthorized, (await _http.GetAsync($"{node}/metrics")).StatusCode);
        _http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("prometheus:scrape"u8));
        Assert.Equal(HttpStatusCode.Forbidden, (await _http.GetAsync($"{node}/api/status")).StatusCode);

        string config = Write("prometheus.yml", $$"""
            scrape_configs:
              - job_name: store
                scrape_interval: 2s
                basic_auth: {username: prometheus, password: scrape}
                static_configs: [{targets: {{JsonSerializer.Serialize(cluster.All.Select(one => $"127.0.0.1:{one.HttpPort}"))}} }]
            """);
        using var prometheus = new ChildProcess(
            "prometheus", $"--config.file={config}", $"--storage.tsdb.path={_folder.Path}/series", $"--web.listen-address={address}");
        var panels = JsonNode.Parse(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "grafana.json")))!["panels"]!.AsArray();
        var queries = panels.SelectMany(panel => panel!["targets"]?.AsArray() ?? [])
            .Select(target => $"{target!["expr"]}".Replace("$job", "store").Replace("$__rate_interval", "5m")).ToList();
        Assert.NotEmpty(queries);

        using var client = cluster.All[0].Connect();
        Assert.True((await client.CallAsync("AUTH", "all")).IsOk);
        foreach (string query in queries.Prepend("count(cluster_build_info) == 3"))
        {
            await Poll.UntilAsync(query, async () =>
            {
                await client.CallAsync("INCR", "a");
                var reply = await _http.GetFromJsonAsync<JsonNode>($"http://{address}/api/v1/query?query={Uri.EscapeDataString(query)}");
                return reply!["data"]!["result"]!.AsArray().Any(series => $"{series!["value"]![1]}" != "NaN") ? null : $"{reply}";
            }, Poll.Seldom);
        }
    }

    [Fact]
    [Trait("Needs", "telemetry")]
    public async Task A_receiver_gets_the_trace_of_a_forwarded_write_from_both_nodes()
    {
        using var receiver = Python("receiver.py");
        string endpoint = $"cluster.telemetry.otlp-endpoint=http://127.0.0.1:{(await receiver.LineAsync()).Split(' ')[0]}";
        using var cluster = ThreeNodes.Patient(endpoint, "cluster.telemetry.trace-one-in=1");
        foreach (var node in cluster.All) node.Variables["OTEL_BSP_SCHEDULE_DELAY"] = "200";
        await cluster.StartAsync();

        // A change of leader, or a feature level that has yet to rise, gives a write other steps.
        Span[]? trace = null;
        await Poll.UntilAsync("a trace has all steps", async () =>
        {
            var leader = await cluster.LeaderOfMostAsync();
            var other = cluster.Except(leader)[0];
            using var client = other.Connect();
            await client.CallAsync("SET", "private-key", "private-value");
            string json = await receiver.AskAsync("traces");
            Assert.DoesNotContain("private", json);
            (string, string)[] steps =
            [
                (other.Name, "write"), (other.Name, "queue"), (other.Name, "forward"),
                (leader.Name, "queue"), (leader.Name, "execute"), (leader.Name, "sync"), (leader.Name, "quorum"),
            ];
            trace = JsonSerializer.Deserialize<Span[]>(json, JsonSerializerOptions.Web)!.GroupBy(span => span.TraceId)
                .FirstOrDefault(spans => spans.Select(span => (span.Node, span.Name)).Order().SequenceEqual(steps.Order()))?.ToArray();
            return trace is null ? json : null;
        }, Poll.Seldom);

        Span Named(string name) => trace!.Single(span => span.Name == name);
        Assert.All(trace!, span => Assert.Equal(span.Name == "write" ? null : Named("write").SpanId, span.ParentSpanId));
        Assert.InRange(Named("forward").Nanos, Named("execute").Nanos + Named("quorum").Nanos, Named("write").Nanos);
    }

    [Fact]
    [Trait("Needs", "telemetry")]
    public async Task A_node_sends_all_three_signals_over_gRPC_and_logs_the_loss_of_its_collector_as_JSON()
    {
        using var receiver = Python("receiver.py");
        using var node = new Member(
            "one", _folder.Path, 0, $"cluster.telemetry.otlp-endpoint=http://127.0.0.1:{(await receiver.LineAsync()).Split(' ')[1]}",
            "cluster.telemetry.otlp-protocol=grpc", "cluster.telemetry.trace-one-in=1", "cluster.log-format=json");
        node.Variables["OTEL_METRIC_EXPORT_INTERVAL"] = "2000";
        await node.StartAsync();
        using var client = node.Connect();
        await client.CallAsync("SET", "a", "1");
        foreach (var (signal, text) in new[] { ("traces", "SET"), ("metrics", "cluster_command_calls_total"), ("logs", "leads in term") })
            await Poll.UntilAsync(signal, async () => (await receiver.AskAsync(signal)).Contains(text) ? null : $"no {text}", Poll.Seldom);

        await receiver.FinishAsync();
        await Poll.UntilAsync("the loss of the collector is logged", () => node.Log.Find(0, "the export of telemetry").Length > 0);
        node.Process!.Send(Signal.Terminate);
        Assert.Equal(0, await node.Process.ExitCodeAsync());
        Assert.All(node.Process.Errors, line => Assert.Equal("one", $"{JsonNode.Parse(line)!["node"]}"));
    }

    [Fact]
    [Trait("Needs", "telemetry")]
    public async Task The_OpenAPI_document_is_valid_and_every_operation_answers_as_it_says()
    {
        const string Secret = "0123456789abcdef0123";
        using var node = new Member(
            "one", $"{_folder.Path}/data", 0, Archive, SqliteApi.Setting, $"cluster.secret={Secret}");
        await node.StartAsync();
        await SqliteApi.WriteAsync([node], "CREATE TABLE IF NOT EXISTS t(a)");
        using var validator = Python("openapi.py", $"{node.HttpPort}", Secret);
        string said = await validator.FinishAsync();
        Assert.True(said == "valid", said);
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    private static ChildProcess Python(string script, params string[] arguments) => new(
        Environment.GetEnvironmentVariable("CLUSTER_TELEMETRY_PYTHON") ?? "python3",
        [Path.Combine(AppContext.BaseDirectory, "Telemetry", script), .. arguments]);

    private string Write(string name, string text)
    {
        string path = Path.Combine(_folder.Path, name);
        File.WriteAllText(path, text);
        return path;
    }

    private sealed record Span(
        string Node, string Name, string TraceId, string SpanId, string? ParentSpanId, long StartTimeUnixNano, long EndTimeUnixNano)
    {
        public long Nanos => EndTimeUnixNano - StartTimeUnixNano;
    }
}
