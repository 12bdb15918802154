using Cluster.Client;
using Microsoft.EntityFrameworkCore;

namespace Cluster.Sqlite.Client.Tests.OneClient.Subscriptions;

[Collection(nameof(SecuredNode)), Trait("Tier", "2")]
public sealed class RightsTests(SecuredNode node)
{
    [Fact]
    public async Task The_health_check_names_each_missing_rule_and_those_rules_are_enough()
    {
        await node.GrantAsync("clerk", "+@connection +info");
        await using var instance = await Subscriber.StartAsync(node.ConnectionOf("clerk"), client => client.AddSubscription(
            "jobs", from => from.Keys("job:"), into => into.Keys("done", keys => keys.DeleteAll("{done}")),
            (_, keys) => keys.StringIncrement("{done}")));
        await using var admin = new ClusterClient(node.ConnectionOf("admin"));
        var keys = (await admin.GetOwnRedisAsync()).GetDatabase();
        for (int job = 0; job < 20; job++) await keys.StringSetAsync($"job:{job}", 1);

        string[] named =
            ["+journal.lease ~_cluster_subscription:*", "+exists ~job:*", "+eval +get +set +scan +del", "feed:subscription-jobs"];
        foreach (string rules in named)
        {
            await instance.ReportsAsync(rules);
            await node.GrantAsync("clerk", rules);
        }

        await instance.ReportsAsync("INCRBY: ");
        await node.GrantAsync("clerk", "+incrby ~{done}*");
        await instance.ReachesAsync(20, async () => (long)await keys.StringGetAsync("{done}"));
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

        await instance.ReportsAsync(":_cluster_subscriptions");
        await node.GrantAsync("mailer", "bucket:_cluster_subscriptions");
        await instance.ReportsAsync("sqlite-read:notes");
        await node.GrantAsync("mailer", "sqlite-read:notes");
        await instance.ReachesAsync("hello", () => Task.FromResult(mailed));
    }
}
