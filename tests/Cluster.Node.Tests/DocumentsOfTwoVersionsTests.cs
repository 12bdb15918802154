using Cluster.Buckets;
using Cluster.Node.Tests.Verbs.Sqlite.Rows;
using Xunit;

namespace Cluster.Node.Tests;

[Trait("Tier", "2")]
public sealed class DocumentsOfTwoVersionsTests(ArchivingNode node) : IClassFixture<ArchivingNode>
{
    [Fact]
    public async Task Concurrent_inserts_repeat_no_key_that_an_older_instance_has_stored_untrimmed()
    {
        await using DocumentStore first = Connect(), second = Connect();
        var older = first.Collection<Plain>("users");
        var newer = second.Collection<Trimming>("users");
        await newer.EnsureIndexAsync(user => user.Mail, unique: true);

        await Task.WhenAll(Enumerable.Range(1, 20).Select(async number =>
        {
            await older.InsertAsync(new(0, $" {number}"));
            var refusal = await Assert.ThrowsAsync<BucketException>(() => newer.InsertAsync(new() { Mail = $"{number}" }));
            Assert.Equal(BucketError.DuplicateKey, refusal.Error);
            await newer.InsertAsync(new() { Mail = $"new {number}" });
        }));

        Assert.Equal(40, await newer.CountAsync());

        DocumentStore Connect() => DocumentStore.Connect($"{node.Http}", "shop");
    }

    private sealed record Plain(int Id, string Mail);

    private sealed class Trimming
    {
        public int Id { get; set; }

        public string Mail { get; set => field = value.Trim(); } = "";
    }
}
