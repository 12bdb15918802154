using System.Collections.Concurrent;
using System.Diagnostics;
using Cluster.Client;
using StackExchange.Redis;

namespace Cluster.Sqlite.Client.Tests.OneClient;

[Collection(nameof(TestNode))]
public sealed class SpanTests : IDisposable
{
    private readonly ConcurrentQueue<Activity> _spans = [];
    private readonly string _name = Service.NewName();
    private readonly ActivityListener _listener;
    private readonly TestNode _node;
    private readonly string _hosts;

    public SpanTests(TestNode node)
    {
        _node = node;
        _hosts = $"Hosts={node.Host};Timeout=90";
        _listener = new()
        {
            ShouldListenTo = source => source.Name == "Cluster.Client",
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    [Fact]
    public void A_statement_shows_its_text_only_if_no_word_of_it_can_be_a_value()
    {
        using var client = new ClusterClient(_hosts);
        using var db = client.GetDatabase(_name).OpenConnection();
        (string Sql, string Shown)[] cases =
        [
            ("CREATE TABLE t(v UNIQUE DEFAULT \"secret\", w DEFAULT secret)", "CREATE"),
            ("insert into t(v) values (\"secret\")", "INSERT"),
            ("INSERT INTO t(v) VALUES('it's secret')", "INSERT"),
            ("INSERT INTO \"t\"(v) VALUES('secret'); SELECT [secret]", "INSERT INTO \"t\"(v) VALUES(?); SELECT"),
            ("INSERT INTO t(v) VALUES('secret'); SELECT 1", "INSERT INTO t(v) VALUES(?); SELECT"),
            ("PRAGMA user_version = secret", "PRAGMA"),
            ("secret word", "OTHER"),
        ];
        foreach (var (sql, _) in cases) Record.Exception(() => db.Execute(sql));
        var own = _spans.Where(span => span.DisplayName.EndsWith(_name, StringComparison.Ordinal));
        Assert.Equal(cases.Select(one => one.Shown), own.Select(span => span.GetTagItem("db.query.text")).OfType<string>());
    }

    [Fact]
    public async Task Spans_and_metrics_show_who_waits_for_the_write_lock_and_who_holds_it()
    {
        using var client = new ClusterClient(_hosts);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = _node.Address };
        await using var holder = await client.GetDatabase(_name).OpenConnectionAsync();
        await using var waiter = await client.GetDatabase(_name).OpenConnectionAsync();
        var holding = new Activity("holding").Start();
        var transaction = holder.BeginTransaction();
        holding.Stop();
        var waiting = new Activity("waiting").Start();
        var write = waiter.ExecuteAsync("CREATE TABLE t(v)");
        waiting.Stop();
        await TestNode.UntilAsync(() => Metric("waiting") == 1);
        Assert.True(Metric("age_seconds") > 0);
        transaction.Commit();
        await write;

        Assert.Equal((0, 0, 2), (Metric("waiting"), Metric("age_seconds"), Metric("holds_total")));
        Assert.True(Metric("wait_seconds_total") > 0 && Metric("held_seconds_total") > 0);
        Assert.Equal(holding.SpanId, Assert.Single(_spans, span => span.DisplayName == $"hold write lock {_name}").ParentSpanId);
        var wait = Assert.Single(_spans, span => span.DisplayName == $"wait for write lock {_name}" && span.TraceId == waiting.TraceId);
        Assert.Equal(holding.TraceId, Assert.Single(wait.Links).Context.TraceId);

        double Metric(string name)
        {
            using var reply = http.Send(new(HttpMethod.Get, "/metrics"));
            using var text = new StreamReader(reply.Content.ReadAsStream());
            string start = $"cluster_sqlite_lock_{name}{{database=\"{_name}\",user=";
            string line = text.ReadToEnd().Split('\n').Single(row => row.StartsWith(start, StringComparison.Ordinal));
            return double.Parse(line.Split(' ')[^1], System.Globalization.CultureInfo.InvariantCulture);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_last_Redis_commands_are_reported_when_the_host_stops_or_the_client_is_disposed(bool stopsHost)
    {
        using var service = new Service(_hosts, (client, _) => client.AddRedis(options => options.AsyncTimeout = 90_000));
        await service.StartAsync();
        var keys = service.Get<IConnectionMultiplexer>().GetDatabase();
        using var job = new Activity("job").Start();
        for (int i = 0; i < 20; i++) await keys.StringIncrementAsync(_name);
        if (stopsHost) await service.StopAsync();
        else service.Dispose();
        Assert.Equal(20, _spans.Count(span => span.DisplayName == "INCR" && span.ParentSpanId == job.SpanId));
    }

    public void Dispose() => _listener.Dispose();
}
