using Cluster.Buckets;
using Cluster.Feed;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Resharding;
using Cluster.Sqlite.Client;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

/// <summary>Two counters rise together in a database, and two in a bucket. Each step of each must reach a consumer once.</summary>
[Trait("Tier", "2")]
public class SourceFeedScenarios(ITestOutputHelper output)
{
    [Fact, Trait("Guarantee", "G40")]
    public async Task Rows_and_documents_come_once_through_killed_writers_and_reshardings_without_a_second_copy()
    {
        using var cluster = ThreeNodes.Patient(SqliteApi.Setting, "cluster.shards=1");
        using var stop = new CancellationTokenSource();
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            var (writer, _) = await SqliteApi.WriteAsync(
                cluster.All, "CREATE TABLE IF NOT EXISTS c (id INTEGER PRIMARY KEY, n); REPLACE INTO c VALUES (0, 0), (1, 0)");
            Uri[] nodes = [.. cluster.Except(writer.Node).Append(writer.Node).Select(node => new Uri($"http://127.0.0.1:{node.HttpPort}"))];
            string addresses = string.Join(',', nodes.Select(node => node.GetLeftPart(UriPartial.Authority)));
            await using var bucket = BucketClient.Connect(addresses, "docs");
            await bucket.InsertManyAsync(["""{"_id": 0, "n": 0}""", """{"_id": 1, "n": 0}"""]);
            var load = Task.WhenAll(
                RaiseRowsAsync(addresses, stop.Token), RaiseRowsAsync(addresses, stop.Token),
                RaiseAsync(bucket, stop.Token), RaiseAsync(bucket, stop.Token));

            // The slots are created under load, and read at a node that is not the writer.
            using Counters rows = new("rows", nodes, FeedSource.Sqlite("app")), documents = new("docs", nodes, FeedSource.Bucket("docs"));
            using Counters away = new("away", nodes, FeedSource.Sqlite("app", "c"));
            await away.ReadAsync(FeedRange.UntilNow, CancellationToken.None);
            var reading = Task.WhenAll(rows.ReadAsync(FeedRange.All, stop.Token), documents.ReadAsync(FeedRange.All, stop.Token));
            await ProgressAsync();
            await KillWriterAsync();
            await Moves.RunAsync(cluster, "3 FORCE");
            await ProgressAsync();
            await KillWriterAsync();
            await Moves.RunAsync(cluster, "2 FORCE");
            await ProgressAsync();

            await stop.CancelAsync();
            await load;
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            Assert.True(reading.IsCanceled, $"{reading.Exception}");
            foreach (var consumer in (Counters[])[rows, documents, away])
                await consumer.ReadAsync(FeedRange.UntilNow, CancellationToken.None);
            Assert.Equal(await SqliteApi.QueryAsync(cluster.All[0], "SELECT n FROM c"), $"{rows.Value}");
            Assert.Equal(rows.Value, away.Value);
            Assert.Equal((await bucket.GetAsync<BsonDocument>(0))!["n"].ToInt64(), documents.Value);
            output.WriteLine($"{rows.Value} transactions of rows, and {documents.Value} of documents");

            async Task KillWriterAsync()
            {
                var (killed, _) = await SqliteApi.WriteAsync(cluster.All, "PRAGMA user_version = 1");
                await killed.Node.KillAsync();
                await ProgressAsync();
                await killed.Node.StartAsync();
                await cluster.IsLedByTheLivingAsync();
            }

            async Task ProgressAsync()
            {
                var (ofRows, ofDocuments) = (rows.Value, documents.Value);
                await Poll.UntilAsync("both consumers get changes", () =>
                    rows.HasFailed || documents.HasFailed || (rows.Value > ofRows + 20 && documents.Value > ofDocuments + 20));
                if (!rows.HasFailed && !documents.HasFailed) return;
                await stop.CancelAsync();
                await reading;
            }
        }
        catch
        {
            await stop.CancelAsync();
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task A_cluster_below_the_feature_level_refuses_such_a_slot_and_serves_its_buckets()
    {
        using var cluster = new ThreeNodes("cluster.shards=1");
        foreach (var node in cluster.All) node.Levels = "10-10";
        await cluster.StartAsync();
        string address = $"http://127.0.0.1:{cluster.All[0].HttpPort}";
        await using var bucket = BucketClient.Connect(address, "docs");
        await bucket.InsertAsync("{}");
        using var feed = new FeedClient("docs", [new Uri(address)], new() { Source = FeedSource.Bucket("docs") });
        var refusal = await Assert.ThrowsAsync<FeedException>(() => feed.CreateAsync());
        Assert.Equal(FeedError.Refused, refusal.Error);
        Assert.Contains("cluster level raise", refusal.Message);
    }

    private static async Task RaiseRowsAsync(string nodes, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await using var db = new ClusterSqliteConnection($"Nodes={nodes};Database=app");
                await db.OpenAsync(CancellationToken.None);
                await using var raise = db.CreateCommand();
                raise.CommandText = "UPDATE c SET n = n + 1";
                await raise.ExecuteNonQueryAsync(CancellationToken.None);
            }
            catch (ClusterSqliteException)
            {
                // Whatever its outcome is, the feed must agree with the database.
            }
        }
    }

    private static async Task RaiseAsync(IBucket bucket, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested) await bucket.UpdateAsync("{}", """{"$inc": {"n": 1}}""", CancellationToken.None);
    }

    private sealed class Counters(string slot, Uri[] nodes, FeedSource source) : IDisposable
    {
        private readonly FeedClient _feed = new(slot, nodes, new() { Source = source });
        private readonly long[] _values = new long[2];
        private string? _cursor;
        private int _copies;

        public long Value => Volatile.Read(ref _values[0]);

        public bool HasFailed { get; private set; }

        public async Task ReadAsync(FeedRange range, CancellationToken stop)
        {
            try
            {
                await _feed.CreateAsync(stop);
                int batches = 0;
                await foreach (var batch in _feed.ReadAsync(_cursor, range, stop))
                {
                    foreach (var change in batch.Changes) Apply(change);
                    Assert.Equal(_values[0], _values[1]);
                    _cursor = batch.Cursor;
                    if (++batches % 10 == 0) await _feed.ConfirmAsync(_cursor, stop);
                }
            }
            catch (Exception) when (!stop.IsCancellationRequested)
            {
                HasFailed = true;
                throw;
            }
        }

        public void Dispose() => _feed.Dispose();

        private static (long Id, long Count) CounterOf(FeedRow? row, ReadOnlyMemory<byte> bson)
        {
            if (row is not null) return ((long)row["id"]!, (long)row["n"]!);
            var document = BsonSerializer.Deserialize<BsonDocument>(bson.ToArray());
            return (document["_id"].ToInt64(), document["n"].ToInt64());
        }

        private void Apply(FeedChange change)
        {
            if (change.Operation == "flush") Assert.True(++_copies == 1, $"{slot} is copied again: {change.Reason}");
            if (change.Operation is "flush" or "schema") return;
            var (id, count) = CounterOf(change.NewRow, change.NewDocument);
            if (change.Time is not null)
                Assert.Equal((_values[id], _values[id] + 1), (CounterOf(change.OldRow, change.OldDocument).Count, count));
            _values[id] = count;
        }
    }
}
