using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Cluster.Buckets;
using Cluster.Client;
using Cluster.Feed;
using Cluster.TestSupport;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using StackExchange.Redis;

namespace Cluster.Sqlite.Client.Tests.OneClient;

[Collection(nameof(TestNode))]
public sealed class ClusterClientTests(TestNode node)
{
    private readonly string _name = Service.NewName();

    [Theory]
    [InlineData("Hosts=a;Pasword=secret", "unknown key 'pasword'. The keys are Data Source, Hosts, User, Password, Authority")]
    [InlineData("a:7379,b:7379", "KEY=VALUE")]
    [InlineData("User=a;Password=secret", "either Hosts or Data Source")]
    [InlineData("Hosts=a;Password=top;secret;User=a", "unknown key after Password")]
    [InlineData("Hosts=a;Pwd=top;secret=1", "unknown key after Password")]
    [InlineData("redis://me:secret@a?ssl=true", "KEY=VALUE")]
    [InlineData("Data Source=db1;User ID=a;Password=secret", "Name nodes with Hosts")]
    [InlineData("Hosts=a;Data Source=b", "either Hosts or Data Source")]
    [InlineData("Hosts=https://me:secret@a", "HOST:REDIS-PORT:HTTP-PORT")]
    [InlineData("Hosts=a:65000", "HOST:REDIS-PORT:HTTP-PORT")]
    [InlineData("Hosts=a:8379", "HTTP port 8379")]
    [InlineData("Hosts=a;User=me", "no Password")]
    [InlineData("Hosts=a;TLS=maybe", "true or false for TLS")]
    [InlineData("Hosts=a;Timeout=2s", "seconds for Default Timeout")]
    [InlineData("Hosts=a;Authority=missing.pem", "Authority that cannot be read")]
    [InlineData(null, "no ConnectionStrings:store")]
    public async Task A_mistake_in_the_connection_string_is_named_at_the_start(string? text, string message)
    {
        using var service = new Service(text, (_, _) => { });
        var error = await Assert.ThrowsAsync<InvalidOperationException>(service.StartAsync);
        Assert.Contains(message, error.Message);
        Assert.DoesNotContain("secret", error.ToString());
    }

    [Fact]
    public void A_host_has_its_HTTP_port_a_thousand_above_its_Redis_port_unless_it_names_both()
    {
        using var client = new ClusterClient("hosts = a, b:7380, [::1]:1:2");
        using var connection = client.GetDatabase("shop").CreateConnection();
        Assert.Equal("a:8379,b:8380,[::1]:2", connection.DataSource);
    }

    [Fact]
    public async Task One_registration_serves_every_kind_with_spans_durations_and_health_checks_that_show_no_value()
    {
        ConcurrentQueue<Activity> spans = [];
        ConcurrentQueue<string> measured = [];
        using var traces = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "Cluster.Client",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(traces);
        using var metrics = new MeterListener();
        metrics.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument is { Meter.Name: "Cluster.Client", Name: "db.client.operation.duration" })
                listener.EnableMeasurementEvents(instrument);
        };
        metrics.SetMeasurementEventCallback<double>((_, _, tags, _) => measured.Enqueue(string.Join(' ', tags.ToArray())));
        metrics.Start();

        using var service = new Service($"Hosts={node.Host};Timeout=90", (client, services) =>
        {
            client.AddRedis(options => options.AsyncTimeout = 90_000).AddDatabase(_name).AddDocuments(_name).AddFeed(_name);
            services.AddAkka("shop", (akka, provider) =>
                akka.WithReplicatedPersistence(provider.GetRequiredService<ClusterClient>(), journal => journal.Name = _name));
        });
        await service.StartAsync();
        var request = new Activity("request").Start();
        await service.Get<FeedClient>().CreateAsync();
        await service.Get<IConnectionMultiplexer>().GetDatabase().StringSetAsync("private-key", "private");
        await using var db = await service.Get<DbDataSource>().OpenConnectionAsync();
        await db.ExecuteAsync("CREATE TABLE t(v UNIQUE)");
        await db.ExecuteAsync("INSERT /* private */ INTO t VALUES('private'), (4711.5), (@v)", new { v = "private too" });
        await Assert.ThrowsAsync<ClusterSqliteException>(() => db.ExecuteAsync("INSERT INTO t VALUES('private')"));
        await service.Get<DocumentStore>().Collection<Note>().InsertAsync(new() { Text = "private" });
        request.Stop();
        await service.Get<ActorSystem>().ActorOf(Props.Create<Diary>()).Ask<string>("private", TestNode.Patience);
        await service.Get<FeedClient>().DropAsync();

        string[] expected = [$"create {_name}", "SET", $"CREATE {_name}", $"INSERT {_name}", "insert Note"];
        await TestNode.UntilAsync(() => spans.Any(span => span.DisplayName == "SET"));
        Assert.Empty(expected.Except(spans.Where(span => span.ParentSpanId == request.SpanId).Select(span => span.DisplayName)));
        Assert.Contains(spans, span => span.DisplayName == $"JOURNAL.APPEND {_name}");
        Assert.Contains(spans, span => span.GetTagItem("db.query.text") is "INSERT INTO t VALUES(?), (?.?), (@v)");
        Assert.Contains(spans, span => span.Status == ActivityStatusCode.Error && span.GetTagItem("db.response.status_code") is "2067");
        foreach (string system in (string[])["redis", "sqlite", "cluster.documents", "cluster.feed", "cluster.journal"])
            Assert.Contains(measured, tags => tags.Contains($"[db.system.name, {system}]") && tags.Contains("server.port"));
        var shown = spans.Select(span => $"{span.DisplayName} {span.StatusDescription} {string.Join(' ', span.TagObjects)}");
        Assert.DoesNotContain(shown.Concat(measured).Concat(service.Lines), text => text.Contains("private"));

        var health = await service.Get<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("cluster"));
        Assert.Equal([$"store:documents:{_name}", "store:redis", $"store:sql:{_name}"], health.Entries.Keys.Order());
        Assert.Equal(HealthStatus.Healthy, health.Status);
        await service.StopAsync();
    }

    [Fact]
    [Trait("Tier", "2")] // It waits out the checks.
    public async Task The_health_checks_fail_in_time_while_a_node_hangs()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var service = new Service(
            $"Hosts={silent.LocalEndpoint}:{((IPEndPoint)silent.LocalEndpoint).Port}",
            (client, _) => client.AddRedis().AddDatabase("a").AddDocuments("a"));
        var health = await service.Get<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(3, health.Entries.Count);
        Assert.All(health.Entries.Values, check => Assert.StartsWith("No answer in time", check.Description));
        Assert.All(health.Entries.Values, check => Assert.InRange(check.Duration.TotalSeconds, 2, 3));
    }

    [Fact]
    public async Task A_change_of_node_is_logged_once()
    {
        using var first = new Relay(node.Address);
        int port = IPEndPoint.Parse(first.Setting.Split('=')[1]).Port;
        using var service = new Service($"Hosts=127.0.0.1:1:{port},{node.Host};Local Reads=no", (client, _) => client.AddDocuments(_name));
        await using var db = service.Get<ClusterClient>().GetDatabase(_name).CreateConnection();
        for (int round = 0; round < 3; round++)
        {
            Assert.Equal(1, await db.ExecuteScalarAsync<int>("SELECT 1"));
            await service.Get<DocumentStore>().Collection<Note>().InsertAsync(new());
            first.DropEverything();
        }

        string move = $"{_name} has moved from 127.0.0.1:{port} to {node.Address.Authority} ";
        Assert.Equal([$"The database {move}", $"The document store {move}"], service.Lines);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_data_source_serves_contexts_and_documents_without_a_node_and_Redis_says_what_it_needs(bool isInMemory)
    {
        using var folder = new TemporaryFolder();
        using var service = new Service(
            $"Data Source={(isInMemory ? ":memory:" : folder.Path)}",
            (client, _) => client.AddRedis().AddDbContext<Notebook>("shop").AddDocuments("shop"));
        await service.StartAsync();
        for (int count = 1; count <= 2; count++)
        {
            using var scope = service.Services.CreateScope();
            var db = scope.ServiceProvider.GetRequiredService<Notebook>();
            db.Database.EnsureCreated();
            db.Add(new Note());
            db.SaveChanges();
            Assert.Equal(count, db.Notes.Count());
        }

        await service.Get<DocumentStore>().Collection<Note>().InsertAsync(new());
        Assert.Equal(!isInMemory, File.Exists($"{folder.Path}/shop.db") && File.Exists($"{folder.Path}/shop.bucket"));
        var health = await service.Get<HealthCheckService>().CheckHealthAsync();
        Assert.StartsWith("Redis needs Hosts", Assert.Single(health.Entries.Values, check => check.Description is not null).Description);
    }

    [Fact]
    public async Task A_pooled_context_is_reused_and_its_database_has_a_health_check()
    {
        using var service = new Service("Data Source=:memory:", (client, _) => client.AddDbContextPool<Notebook>("shop"));
        Notebook Rent()
        {
            using var scope = service.Services.CreateScope();
            return scope.ServiceProvider.GetRequiredService<Notebook>();
        }

        Assert.Same(Rent(), Rent());
        Assert.Equal(["store:sql:shop"], (await service.Get<HealthCheckService>().CheckHealthAsync()).Entries.Keys);
    }

    [Fact]
    public async Task The_errors_of_all_clients_say_whether_their_write_was_applied()
    {
        using var relay = new Relay(node.Address);
        await using var client = new ClusterClient($"Hosts={node.Host.Replace($"{node.Address.Port}", relay.Setting.Split(':')[1])}");
        await using var redis = await client.ConnectRedisAsync(options => options.AsyncTimeout = 90_000);
        var keys = redis.GetDatabase();
        const string Script = "redis.call('SET', KEYS[1], 'a') redis.call('INCR', KEYS[1])";
        await HasAsync(WriteOutcome.Unknown, () => keys.ScriptEvaluateAsync(Script, [_name]));

        await using var db = new Notebook(new DbContextOptionsBuilder<Notebook>().UseClusterSqlite(client, _name).Options);
        await db.Database.EnsureCreatedAsync();
        await HasAsync(WriteOutcome.NotApplied, () => db.Database.ExecuteSqlRawAsync("INSERT INTO Notes VALUES(1, NULL)"));
        await HasAsync(WriteOutcome.Unknown, () => db.Database.ExecuteSqlRawAsync("INSERT INTO Notes VALUES(1, ''); DELETE FROM missing"));
        db.Add(new Note());
        relay.DropReply("INSERT");
        await HasAsync(WriteOutcome.Unknown, () => db.SaveChangesAsync());
        db.ChangeTracker.Clear();
        db.Remove(new Note { Id = 99 });
        await HasAsync(WriteOutcome.NotApplied, () => db.SaveChangesAsync());

        var notes = client.GetDocuments(_name).Collection<Note>();
        await notes.InsertAsync(new() { Id = 1 });
        await HasAsync(WriteOutcome.NotApplied, () => notes.InsertAsync(new() { Id = 1 }));
        Assert.Null(ClusterErrors.OutcomeOf(new FormatException()));

        static async Task HasAsync(WriteOutcome outcome, Func<Task> call) =>
            Assert.Equal(outcome, ClusterErrors.OutcomeOf(await Assert.ThrowsAnyAsync<Exception>(call)));
    }

    [Fact]
    public async Task Two_clients_of_one_host_keep_their_data_apart()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["ConnectionStrings:far"] = $"Hosts={node.Host};Timeout=90";
        builder.Configuration["ConnectionStrings:near"] = "Data Source=:memory:";
        builder.AddClusterClient("far").AddDatabase(_name);
        builder.AddClusterClient("near").AddDbContext<Notebook>(_name);
        using var host = builder.Build();
        await host.StartAsync();
        using var scope = host.Services.CreateScope();
        await scope.ServiceProvider.GetRequiredService<Notebook>().Database.EnsureCreatedAsync();
        await using var far = await host.Services.GetRequiredService<DbDataSource>().OpenConnectionAsync();
        Assert.Equal(0, await far.ExecuteScalarAsync<int>("SELECT count(*) FROM sqlite_master"));
        var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal([$"far:sql:{_name}", $"near:sql:{_name}"], health.Entries.Keys.Order());
    }

    [Fact]
    public void A_write_under_an_open_reader_does_not_overwrite_a_later_commit()
    {
        using var client = new ClusterClient($"Hosts={node.Host}");
        using DbConnection db = client.GetDatabase(_name).OpenConnection(), other = client.GetDatabase(_name).OpenConnection();
        db.Execute("CREATE TABLE t AS SELECT 1 AS v");
        using var reader = db.ExecuteReader("SELECT v FROM t");
        other.Execute("UPDATE t SET v = 2");
        Assert.Equal(517, Assert.Throws<ClusterSqliteException>(() => db.Execute("UPDATE t SET v = 3")).SqliteExtendedErrorCode);
    }

    internal sealed class Diary : ReceivePersistentActor
    {
        public Diary() => Command<string>(text => Persist(text, _ => Sender.Tell(text)));

        public override string PersistenceId => "private-id";
    }
}
