using System.Text.RegularExpressions;
using Cluster.Client;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

[Collection(nameof(SecuredNode)), Trait("Tier", "2")]
public sealed class RightsTests(SecuredNode node)
{
    [Fact]
    public async Task The_health_check_names_all_rules_at_once_and_those_rules_are_enough()
    {
        await node.GrantAsync("clerk", "sqlite:shop");
        string impatient = Regex.Replace(node.ConnectionOf("clerk"), @"Timeout=\d+", "Timeout=3");
        await using var instance = await Subscriber.StartAsync(impatient, client => client.AddSubscription(
            "jobs", from => from.Keys("job:"), into => into.Keys("done", keys => keys.DeleteAll("{done}")),
            (_, keys) => keys.StringIncrement("{done}")));
        await using var admin = new ClusterClient(node.ConnectionOf("admin"));
        var keys = (await admin.GetOwnRedisAsync()).GetDatabase();
        for (int job = 0; job < 20; job++) await keys.StringSetAsync($"job:{job}", 1);

        await instance.ReportsAsync("open a Redis connection");
        string rules = await RulesAsync(instance);
        await node.GrantAsync("clerk", rules.Replace(" ~*{done}*", ""));
        await instance.ReportsAsync("the right to write {done}");
        Assert.Equal(rules, await RulesAsync(instance));
        await node.GrantAsync("clerk", rules);
        await instance.ReachesAsync(20, async () => (long)await keys.StringGetAsync("{done}"));
    }

    [Fact]
    public async Task The_rules_have_the_handlers_own_commands_and_need_no_right_to_the_former_name_of_a_key()
    {
        await node.GrantAsync("ranker", "+@connection +info");
        await using var instance = await Subscriber.StartAsync(node.ConnectionOf("ranker"), client => client.AddSubscription(
            "ranks", from => from.Keys("{r}top").FromNow(), into => into.Keys("ranks"),
            (change, keys) => keys.Execute("SADD", "{ranks}", change.Arguments[0]).Execute("EXPIRE", "{ranks}", 900)));
        await node.GrantAsync("ranker", await RulesAsync(instance));
        await instance.RunsAsync();
        await using var admin = new ClusterClient(node.ConnectionOf("admin"));
        var keys = (await admin.GetOwnRedisAsync()).GetDatabase();
        await keys.SetAddAsync("{r}new", "ada");
        await keys.KeyRenameAsync("{r}new", "{r}top");

        string rules = await RulesAsync(instance);
        Assert.Contains(" +sadd +expire ", rules);
        await node.GrantAsync("ranker", rules);
        await instance.ReachesAsync(true, () => keys.SetContainsAsync("{ranks}", "ada"));
    }

    [Fact]
    public async Task A_table_needs_the_right_to_read_its_database_and_no_target_needs_the_bucket_of_subscriptions()
    {
        await node.GrantAsync("mailer", "+@connection +info +journal.lease ~_cluster_subscription:* feed:subscription-*");
        await using var admin = new ClusterClient(node.ConnectionOf("admin"));
        await using var db = new Notebook(new DbContextOptionsBuilder<Notebook>().UseClusterSqlite(admin, "notes").Options);
        await db.Database.EnsureCreatedAsync();
        db.Add(new Note { Text = "hello" });
        await db.SaveChangesAsync();
        string? mailed = null;
        await using var instance = await Subscriber.StartAsync(node.ConnectionOf("mailer"), client => client.AddDbContext<Notebook>("notes")
            .AddSubscription("mail", from => from.Table<Note>("notes"), (change, _) => Task.FromResult(mailed = change.New!.Text)));

        string rules = await RulesAsync(instance);
        Assert.EndsWith(" feed:subscription-mail sqlite-read:notes bucket:_cluster_subscriptions", rules);
        await node.GrantAsync("mailer", rules);
        await instance.ReachesAsync("hello", () => Task.FromResult(mailed));
    }

    [Fact]
    public async Task A_collection_that_does_not_exist_yet_is_named_with_only_the_right_to_read()
    {
        await node.GrantAsync("viewer", "+@connection +info");
        await using var instance = await Subscriber.StartAsync(node.ConnectionOf("viewer"), client => client.AddSubscription(
            "typo", from => from.Collection<Note>("papers", "note"), (_, _) => Task.CompletedTask));
        await node.GrantAsync("viewer", await RulesAsync(instance));
        await instance.ReportsAsync("Healthy: It runs on this instance. The bucket papers does not exist yet");
        await using var admin = new ClusterClient(node.ConnectionOf("admin"));
        await admin.GetDocuments("papers").Collection<Note>().InsertAsync(new());
        await instance.ReportsAsync("The bucket papers has no collection note yet");
        await admin.GetDocuments("papers").Collection<Note>("note").InsertAsync(new());
        await instance.ReachesAsync("Healthy: It runs on this instance.", instance.HealthAsync);
    }

    private static async Task<string> RulesAsync(Subscriber instance)
    {
        string[] parts = [];
        await instance.ReachesAsync(2, async () => (parts = (await instance.HealthAsync()).Split("ACL rules: ")).Length);
        return parts[1];
    }
}
