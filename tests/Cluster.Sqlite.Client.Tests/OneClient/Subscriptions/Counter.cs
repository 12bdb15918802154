using System.Data.Common;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;
using StackExchange.Redis;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>A number in each kind of target. Adding to it twice shows.</summary>
internal abstract class Counter(string name)
{
    protected string Name => name;

    public static Counter In(string kind, string name) => kind switch
    {
        "keys" => new InKeys(name),
        "documents" => new InDocuments(name),
        "database" => new InDatabase(name),
        _ => new InContext(name),
    };

    /// <param name="amountOf">Runs in the handler, before its write.</param>
    public abstract void Subscribe<T>(
        ClusterClientBuilder client, Func<SubscriptionSources, SubscriptionSource<T>> from, Func<T, Task<long>> amountOf);

    public abstract Task<long> ReadAsync(ClusterClient client);

    /// <summary>Deletes the number with its progress.</summary>
    public abstract Task LoseAsync(ClusterClient client);

    public sealed class Sum
    {
        public int Id { get; set; }

        public long Value { get; set; }
    }

    public sealed class Sums(DbContextOptions<Sums> options) : DbContext(options)
    {
        public DbSet<Sum> All => Set<Sum>();
    }

    private sealed class InKeys(string name) : Counter(name)
    {
        private RedisKey Key => $"{{{Name}}}:sum";

        public override void Subscribe<T>(
            ClusterClientBuilder client, Func<SubscriptionSources, SubscriptionSource<T>> from, Func<T, Task<long>> amountOf) =>
            client.AddSubscription(Name, from, into => into.Keys(Name, keys => keys.DeleteAll($"{{{Name}}}:")),
                async (change, keys) => keys.StringIncrement(Key, await amountOf(change)));

        public override async Task<long> ReadAsync(ClusterClient client) =>
            (long)await (await client.GetOwnRedisAsync()).GetDatabase().StringGetAsync(Key);

        public override async Task LoseAsync(ClusterClient client) =>
            await (await client.GetOwnRedisAsync()).GetDatabase().KeyDeleteAsync([Key, $"_cluster_subscription:{Name}:{{{Name}}}"]);
    }

    private sealed class InDocuments(string name) : Counter(name)
    {
        public override void Subscribe<T>(
            ClusterClientBuilder client, Func<SubscriptionSources, SubscriptionSource<T>> from, Func<T, Task<long>> amountOf) =>
            client.AddSubscription(Name, from, into => into.Documents(Name, sums => sums.DeleteAll<Sum>()), async (change, sums) =>
            {
                var sum = await sums.GetAsync<Sum>(1) ?? new() { Id = 1 };
                sum.Value += await amountOf(change);
                sums.Upsert(sum);
            });

        public override async Task<long> ReadAsync(ClusterClient client) =>
            (await client.GetDocuments(Name).Collection<Sum>().GetAsync(1))?.Value ?? 0;

        public override async Task LoseAsync(ClusterClient client)
        {
            await client.GetDocuments(Name).Collection<Sum>().DropAsync();
            await client.GetDocuments(Name).Collection<Sum>("_cluster_subscriptions").DropAsync();
        }
    }

    private class InDatabase(string name) : Counter(name)
    {
        public override void Subscribe<T>(
            ClusterClientBuilder client, Func<SubscriptionSources, SubscriptionSource<T>> from, Func<T, Task<long>> amountOf) =>
            client.AddSubscription(Name, from, into => into.Database(Name, ResetAsync), async (change, db) =>
                await db.ExecuteAsync("INSERT INTO [All] (Value) VALUES (@amount)", new { amount = await amountOf(change) }));

        public override async Task<long> ReadAsync(ClusterClient client)
        {
            await using var db = client.GetDatabase(Name).CreateConnection();
            bool exists = await db.ExecuteScalarAsync<bool>("SELECT count(*) FROM sqlite_schema WHERE name = 'All'");
            return exists ? await db.ExecuteScalarAsync<long>("SELECT total(Value) FROM [All]") : 0;
        }

        public override Task LoseAsync(ClusterClient client) =>
            client.GetDatabase(Name).CreateCommand("DELETE FROM [All]; DROP TABLE _cluster_subscriptions").ExecuteNonQueryAsync();

        private static Task ResetAsync(DbConnection db) =>
            db.ExecuteAsync("CREATE TABLE IF NOT EXISTS [All] (Id INTEGER PRIMARY KEY, Value); DELETE FROM [All]");
    }

    /// <summary>Its tables are created after the table of the progress.</summary>
    private sealed class InContext(string name) : InDatabase(name)
    {
        public override void Subscribe<T>(
            ClusterClientBuilder client, Func<SubscriptionSources, SubscriptionSource<T>> from, Func<T, Task<long>> amountOf) =>
            client.AddDbContext<Sums>(Name).AddSubscription(Name, from, into => into.Context<Sums>(ResetAsync), async (change, db) =>
            {
                var sum = await db.All.SingleOrDefaultAsync() ?? db.Add(new Sum()).Entity;
                sum.Value += await amountOf(change);
            });

        private static async Task ResetAsync(Sums db)
        {
            await db.Database.EnsureCreatedAsync();
            await db.All.ExecuteDeleteAsync();
        }
    }
}
