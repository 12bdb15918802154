using Cluster.Buckets.Documents;
using Cluster.Buckets.Writes;
using Cluster.Platform.Memory;
using Cluster.Storage.Memory;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Buckets.Tests.Documents;

public sealed class DocumentMemoryTests : IDisposable
{
    private const int Length = 1 << 20;

    private readonly MemoryBudget _budget = new(new MemoryPlan(512 << 20, 384 << 20));
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("buckets-");
    private readonly Bucket _bucket;

    public DocumentMemoryTests()
    {
        _bucket = Bucket.Open(Path.Combine(_folder.FullName, "a.bucket"));
        _bucket.Insert(new BsonDocument { ["_id"] = "large", ["text"] = new string('x', Length) });
        _bucket.Insert(new BsonDocument { ["_id"] = "small", ["text"] = new string('x', 50_000) });
    }

    public void Dispose()
    {
        _bucket.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void A_large_document_counts_until_its_request_ends_and_a_small_one_never()
    {
        using (var memory = new DocumentMemory(_budget, TimeSpan.Zero, default))
        {
            Assert.NotNull(memory.Run(() => _bucket.Get("small")));
            Assert.Equal(0, _budget.TurnBytes);
            Assert.NotNull(memory.Run(() => _bucket.Get("large")));
            Assert.InRange(_budget.TurnBytes, 4 * Length, 5 * Length);
        }

        Assert.NotNull(_bucket.Get("large"));
        Assert.Equal(0, _budget.TurnBytes);
    }

    [Fact]
    public void A_write_leaves_the_memory_of_its_large_documents_to_the_next_one_of_its_group()
    {
        var write = new BucketWrite(open =>
        {
            Assert.Equal(0, _budget.TurnBytes);
            Assert.NotNull(open.Get("large"));
            Assert.InRange(_budget.TurnBytes, 4 * Length, 5 * Length);
            return [];
        });
        using var group = new WriteGroup(_bucket);
        Assert.Null(group.Run(write.Within(_budget)).Failure);
        Assert.Null(group.Run(write.Within(_budget)).Failure);
        Assert.Equal(0, _budget.TurnBytes);
    }

    [Fact]
    public async Task A_lookup_without_room_frees_its_thread_and_succeeds_after_its_wait()
    {
        using var other = new MemoryTurn(_budget);
        using var memory = new DocumentMemory(_budget, TimeSpan.FromMinutes(1), default) { MayBlock = false };
        Assert.True(other.TryCover(_budget.TurnBytesMax));
        Assert.Throws<OperationCanceledException>(() => memory.Run(() => _bucket.Get("large")));

        other.Dispose();
        await memory.AwaitLackedAsync();
        Assert.NotNull(memory.Run(() => _bucket.Get("large")));
    }

    /// <remarks>Measuring the process empties its caches.</remarks>
    [Fact, Trait("Tier", "2")]
    public void A_write_that_gets_no_room_says_so_and_changes_nothing()
    {
        var small = new MemoryPlan(4L << 30, 4L << 30) with { Bytes = 1 << 20 };
        using var memory = new DocumentMemory(new MemoryBudget(small) { Resident = new ResidentMemory(small) }, TimeSpan.Zero, default);
        var refusal = Assert.Throws<BucketException>(() => memory.Run(() => _bucket.Delete(BucketQuery.ById("large"))));
        Assert.Equal(BucketError.Busy, refusal.Error);
        Assert.EndsWith("nothing was changed", refusal.Message);
        Assert.Equal(2, _bucket.Count());
    }
}
