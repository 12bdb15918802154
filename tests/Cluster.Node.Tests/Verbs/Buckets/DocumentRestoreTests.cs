using Cluster.Buckets;
using Cluster.Node.Tests.Verbs.Sqlite.Rows;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Buckets;

[Trait("Tier", "2")]
public sealed class DocumentRestoreTests(ArchivingNode node) : IClassFixture<ArchivingNode>
{
    [Fact]
    public async Task A_document_that_stores_the_key_of_older_ones_comes_back_with_them()
    {
        await using var store = DocumentStore.Connect($"{node.Http}", "shop");
        var users = store.Collection<User>("users");
        await store.Collection<Older>("users").InsertManyAsync([new(1), new(2), new(3)]);
        await users.EnsureIndexAsync(user => user.Age + 1, unique: true);
        await users.ReplaceAsync(new(2));
        string time = await node.NowAsync();
        await users.DropAsync();

        (await node.VerbAsync(["restore", "--into", $"{node.Resp}", "--bucket", "shop", "--time", time])).Expect(0);

        Assert.Equal(3, await users.CountAsync());

        // Now the older ones are in the cluster already.
        await users.DeleteAsync(2);
        (await node.VerbAsync(["restore", "--into", $"{node.Resp}", "--bucket", "shop", "--time", time])).Expect(0);
        Assert.Equal(3, await users.CountAsync());
    }

    private sealed record Older(int Id);

    private sealed record User(int Id, int Age = 0);
}
