using Cluster.Buckets;
using Cluster.Buckets.Collections;
using Cluster.Client;
using Cluster.TestSupport;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

[Trait("Tier", "2")]
public sealed class WriteOrderTests(TestNode node) : IClassFixture<TestNode>
{
    private const string Together = "together", Alone = "alone";

    [Fact]
    public async Task Random_writes_in_one_commit_read_and_leave_what_they_do_one_by_one()
    {
        await using var client = new ClusterClient($"Hosts={node.Host};Timeout=90");
        var store = client.GetDocuments(Service.NewName());
        var random = new Random(661);
        for (int round = 0; round < Loops.Of(25); round++)
        {
            var together = new DocumentWriter(store, default);
            for (int step = 0; step < 12; step++)
            {
                var (kind, id, value) = (random.Next(9), random.Next(1, 5), random.Next(6));
                var expected = await store.Collection<Tagged>(Alone).GetAsync(id);
                if (random.Next(3) == 0) Assert.Equal(expected, await together.GetAsync<Tagged>(id, Together));
                if (kind == 2 && expected is not null) continue;
                Write(together, kind, id, value);
                await WriteAloneAsync(store, kind, id, value);
            }

            await CollectionWrite.CommitAsync(store.Collection<Plain>().Handle.Channel, await together.Writes.ToStepsAsync(), default);
            for (int id = 1; id < 5; id++)
                Assert.Equal(await store.Collection<Tagged>(Alone).GetAsync(id), await store.Collection<Tagged>(Together).GetAsync(id));
        }
    }

    [Fact]
    public async Task Reads_that_overlap_see_each_earlier_write_once()
    {
        await using var client = new ClusterClient($"Hosts={node.Host};Timeout=90");
        var store = client.GetDocuments(Service.NewName());
        await store.Collection<Tagged>(Together).InsertAsync(new(1, 0, "kept"));
        var writer = new DocumentWriter(store, default);
        writer.Upsert(new Plain(1, 5), Together).Upsert(new Tagged(2, 6, "new"), Together);

        var found = await Task.WhenAll(writer.GetAsync<Tagged>(1, Together), writer.GetAsync<Tagged>(2, Together));

        Assert.Equal(new(1, 5, "kept"), found[0]);
        Assert.Equal(new(2, 6, "new"), found[1]);
    }

    [Fact]
    public async Task Changes_of_keys_in_one_batch_each_read_what_the_one_before_has_written()
    {
        string name = Service.NewName(), connection = $"Hosts={node.Host};Timeout=90";
        await using var client = new ClusterClient(connection);
        await client.GetDocuments(name).Collection<Tagged>().InsertAsync(new(1, 0, ""));
        await using var instance = await Subscriber.StartAsync(connection, builder => builder.AddSubscription(
            name, from => from.Keys($"{{{name}}}").FromNow(), into => into.Documents(name), async (_, documents) =>
            {
                string tag = (await documents.GetAsync<Tagged>(1))!.Tag + "x";
                documents.UpdateAll<Tagged>(one => one.Id == 1, update => update.Set(one => one.Tag, tag));
                documents.Upsert(new Plain(1, tag.Length), nameof(Tagged));
            }));
        await instance.RunsAsync();
        await (await client.GetOwnRedisAsync()).GetDatabase().ExecuteAsync("MSET", $"{{{name}}}1", 1, $"{{{name}}}2", 1, $"{{{name}}}3", 1);
        await instance.ReachesAsync(new(1, 3, "xxx"), () => client.GetDocuments(name).Collection<Tagged>().GetAsync(1));
    }

    private static DocumentWriter Write(DocumentWriter to, int kind, int id, int value) => kind switch
    {
        0 => to.Upsert(new Plain(id, value), Together),
        1 => to.Upsert(new Tagged(id, value, $"t{value}"), Together),
        2 => to.Insert(new Tagged(id, value, "new"), Together),
        3 => to.Delete<Plain>(id, Together),
        4 => to.UpdateAll<Tagged>(one => one.Value < value, update => update.Set(one => one.Tag, $"u{id}"), Together),
        5 => to.UpdateAll<Plain>(one => one.Id >= id, update => update.Set(one => one.Value, one => one.Value + 1), Together),
        6 => to.UpdateAll<Coded>(one => one.Value > id, update => update.Set(one => one.Value, value), Together),
        7 => to.DeleteAll<Plain>(one => one.Value == value, Together),
        _ => value == 0 ? to.DeleteAll<Plain>(null, Together) : to.DeleteAll<Coded>(one => one.Id == id && one.Value > 2, Together),
    };

    private static Task WriteAloneAsync(DocumentStore store, int kind, int id, int value)
    {
        var (tagged, plain, coded) = (store.Collection<Tagged>(Alone), store.Collection<Plain>(Alone), store.Collection<Coded>(Alone));
        return kind switch
        {
            0 => plain.UpsertAsync(new(id, value)),
            1 => tagged.UpsertAsync(new(id, value, $"t{value}")),
            2 => tagged.InsertAsync(new(id, value, "new")),
            3 => plain.DeleteAsync(id),
            4 => tagged.Where(one => one.Value < value).UpdateAllAsync(update => update.Set(one => one.Tag, $"u{id}")),
            5 => plain.Where(one => one.Id >= id).UpdateAllAsync(update => update.Set(one => one.Value, one => one.Value + 1)),
            6 => coded.Where(one => one.Value > id).UpdateAllAsync(update => update.Set(one => one.Value, value)),
            7 => plain.Where(one => one.Value == value).DeleteAllAsync(),
            _ => value == 0 ? plain.DeleteAllAsync() : coded.Where(one => one.Id == id && one.Value > 2).DeleteAllAsync(),
        };
    }

    /// <summary>Its accessor makes the client run its filters and updates.</summary>
    private sealed class Coded
    {
        public int Id { get; set; }

        public int Value { get; set => field = Math.Max(0, value); }
    }

    private sealed record Plain(int Id, int Value);

    private sealed record Tagged(int Id, int Value, string? Tag);
}
