using Cluster.Client;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

/// <summary>What is refused without a node.</summary>
public sealed class StartTests
{
    private const string NoNode = "Hosts=127.0.0.1:1:2;Timeout=1";

    [Fact]
    public void A_copy_into_a_target_needs_a_reset_and_a_name_must_fit_a_slot()
    {
        Assert.Contains("reset", Refusal("views", into => into.Documents("shop")));
        Assert.Contains("small letters", Refusal("My Views", into => into.Documents("shop", _ => { })));

        static string Refusal(string name, Func<SubscriptionTargets, SubscriptionTarget<DocumentWriter>> into) =>
            Assert.Throws<ArgumentException>(
                () => new Service(NoNode, (client, _) => client.AddSubscription(name, from => from.Keys(""), into, (_, _) => { }))).Message;
    }

    [Theory]
    [InlineData("sales:ada"), InlineData("{other}{sales}"), InlineData("{salesman}")]
    public void A_key_of_another_hash_slot_is_refused_before_a_resharding_would_part_them(string key) =>
        Assert.Contains("{sales}", Assert.Throws<ArgumentException>(() => new KeyWriter("sales", isReset: false).KeyDelete(key)).Message);

    [Fact]
    public async Task A_data_source_has_no_feed() =>
        Assert.StartsWith("A subscription needs Hosts", await RefusalAsync<Plain>("Data Source=:memory:"));

    [Fact]
    public async Task An_entity_that_one_row_cannot_give_is_refused_by_name()
    {
        Assert.Contains("No context of the database shop has the entity String", await RefusalAsync<string>());
        Assert.Contains("not the table's. Databases with a context: shop.", await RefusalAsync<string>());
        Assert.Contains("follow Basket, which lies in the tables", await RefusalAsync<Basket>());
        Assert.Contains("follow Doubled, which has the computed column Twice", await RefusalAsync<Doubled>());
        Assert.Contains("follow Keyless, which has no key", await RefusalAsync<Keyless>());
    }

    [Fact]
    public async Task The_application_starts_and_stops_while_no_node_runs()
    {
        await using var instance = await Subscriber.StartAsync(NoNode, Add<Plain>);
        await instance.ReportsAsync("Degraded");
    }

    private static void Add<T>(ClusterClientBuilder client) where T : class =>
        client.AddDbContext<Oddities>("shop").AddSubscription("test", from => from.Table<T>("shop"), (_, _) => Task.CompletedTask);

    private static async Task<string> RefusalAsync<T>(string connection = NoNode) where T : class
    {
        using var service = new Service(connection, (client, _) => Add<T>(client));
        return (await Assert.ThrowsAsync<InvalidOperationException>(service.StartAsync)).Message;
    }

    private sealed record Plain(int Id);

    private sealed record Keyless(int Value);

    private sealed record Doubled(int Id, int Twice);

    private sealed record Basket(int Id)
    {
        public List<Item> Items { get; } = [];
    }

    private sealed record Item(string Name);

    private sealed class Oddities(DbContextOptions<Oddities> options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder)
        {
            modelBuilder.Entity<Plain>();
            modelBuilder.Entity<Keyless>().HasNoKey();
            modelBuilder.Entity<Doubled>().Property(one => one.Twice).HasComputedColumnSql("2 * Id");
            modelBuilder.Entity<Basket>().OwnsMany(basket => basket.Items);
        }
    }
}
