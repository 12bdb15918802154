using System.Buffers.Binary;
using Cluster.Buckets.Documents;

namespace Cluster.Buckets.Tests.Documents;

/// <summary>Each golden file has had one write of 200 documents, which alone exceeded its limit of changes.</summary>
public class CatalogTests : BucketTest
{
    private const int Limit = 4096;

    private static readonly BucketOptions Small = Manual with { ChangeBytes = Limit };

    [Fact]
    public void Page_0_has_the_unused_room_after_the_last_trimmed_change()
    {
        const int RoomOffset = 64 + 3160 + 7 + 7 + 4 + 12; // After the definition of "$v2:_id", the root 0 and that change.
        OpenGolden("room", Small).Dispose();
        Assert.Equal(Limit, BinaryPrimitives.ReadInt64LittleEndian(File.ReadAllBytes(PathOf("primary")).AsSpan(RoomOffset)));
        var bucket = Open(options: Small);
        bucket.Verify();
        Assert.Equal(Limit, bucket.ReadCatalog().UnusedRoom);
        bucket.Insert(Doc(200));
        Assert.Equal(201, bucket.ReadChanges(0).Count);
    }

    [Fact]
    public async Task A_collection_has_the_unused_room_at_the_end_of_its_catalog()
    {
        var bucket = OpenGolden("collection-room", Small);
        bucket.Verify();
        byte[] tail = CollectionIn(bucket).EncodeTail();
        Assert.Equal(Limit, BinaryPrimitives.ReadInt64LittleEndian(tail.AsSpan(^8)));
        await DocumentStore.For(bucket).Collection<Item>().InsertAsync(new(0, 200));
        Assert.Equal(201, bucket.ReadChanges(nameof(Item), 0).Count);
    }

    private static Catalog CollectionIn(Bucket bucket)
    {
        using var state = bucket.OpenState();
        return state.CatalogOf(nameof(Item));
    }

    private sealed record Item(int Id, int N);
}
