using System.Diagnostics;
using System.Threading.Channels;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using Xunit.Abstractions;
using Example = global::Subscriptions;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>Prints the time from a commit to its handler, with one node in this process and 50 commits a second.</summary>
[Trait("Tier", "4")]
public sealed class LatencyTests(TestNode node, ITestOutputHelper output) : IClassFixture<TestNode>
{
    private const int WarmUps = 100, Commits = 500;

    [Theory, InlineData("table"), InlineData("collection"), InlineData("keys")]
    public async Task Each_commit_reaches_its_handler_in_order(string source)
    {
        string name = Service.NewName(), connection = $"Hosts={node.Host};Timeout=90";
        var arrivals = Channel.CreateUnbounded<(int Id, long At)>();
        Task ArriveAsync(int id) => arrivals.Writer.WriteAsync((id, Stopwatch.GetTimestamp())).AsTask();
        await using var client = new ClusterClient(connection);
        await using var db = client.GetDatabase(name).CreateConnection();
        await db.ExecuteAsync("CREATE TABLE Orders (Id INTEGER PRIMARY KEY, Customer, Cents)");
        var sums = client.GetDocuments(name).Collection<Counter.Sum>();
        await sums.InsertAsync(new() { Id = -1 });
        var keys = (await client.GetOwnRedisAsync()).GetDatabase();
        await using var instance = await Subscriber.StartAsync(connection, builder => _ = source switch
        {
            "table" => builder.AddDbContext<Example.Shop>(name)
                .AddSubscription(name, from => from.Table<Example.Order>(name).FromNow(), (change, _) => ArriveAsync(change.New!.Id)),
            "collection" => builder
                .AddSubscription(name, from => from.Collection<Counter.Sum>(name).FromNow(), (change, _) => ArriveAsync(change.New!.Id)),
            _ => builder.AddSubscription(name, from => from.Keys(name).FromNow(), (change, _) => ArriveAsync((int)change.Arguments[0])),
        });
        await instance.RunsAsync();
        Task CommitAsync(int id) => source switch
        {
            "table" => db.ExecuteAsync("INSERT INTO Orders VALUES (@id, 'ada', 1)", new { id }),
            "collection" => sums.InsertAsync(new() { Id = id }),
            _ => keys.StringSetAsync(name, id),
        };

        List<double> fromCall = [], fromReply = [];
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        for (int id = 1; id <= WarmUps + Commits; id++)
        {
            await pace.WaitForNextTickAsync();
            long called = Stopwatch.GetTimestamp();
            await CommitAsync(id);
            long replied = Stopwatch.GetTimestamp();
            var arrival = await arrivals.Reader.ReadAsync().AsTask().WaitAsync(TestNode.Patience);
            Assert.Equal(id, arrival.Id);
            if (id <= WarmUps) continue;
            fromCall.Add(Stopwatch.GetElapsedTime(called, arrival.At).TotalMilliseconds);
            fromReply.Add(Stopwatch.GetElapsedTime(replied, arrival.At).TotalMilliseconds);
        }

        output.WriteLine($"{source}, {Commits} commits: from the call {Summary(fromCall)}; from the reply {Summary(fromReply)}");
    }

    private static string Summary(List<double> millis)
    {
        millis.Sort();
        return $"median {millis[millis.Count / 2]:F2} ms, p99 {millis[millis.Count * 99 / 100]:F2} ms";
    }
}
