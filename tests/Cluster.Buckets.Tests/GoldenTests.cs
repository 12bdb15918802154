namespace Cluster.Buckets.Tests;

/// <summary>The files of tests/fixtures/bucket-v1 hold one state: a checkpointed file with a WAL, and batches.</summary>
public class GoldenTests : BucketTest
{
    private static readonly byte[] Key = [.. "0123456789abcdef"u8];

    internal static BsonDocument AllTypes => new()
    {
        ["_id"] = ObjectId.Parse("0102030405060708090a0b0c"),
        ["text"] = "é\0\"",
        ["values"] = new BsonArray
        {
            BsonMinKey.Value, BsonNull.Value, double.NaN, -1, 0.1, 2.0, new BsonDecimal128(2.50m), long.MaxValue, "a",
            new BsonDocument("x", 1),
            new BsonArray { 1 }, new BsonBinaryData([0, 1]), ObjectId.Empty, true,
            new BsonDateTime(-1), new BsonDateTime(1_700_000_000_123),
            new BsonTimestamp(1, 2), new BsonRegularExpression("a", "i"), new BsonJavaScript("f"), BsonMaxKey.Value,
        },
    };

    [Fact]
    public void The_file_and_WAL_of_version_1_open_and_yield_the_same_batch()
    {
        File.WriteAllBytes(PathOf("primary"), Fixture("golden.bucket"));
        File.WriteAllBytes(PathOf("primary-wal"), Fixture("golden.bucket-wal"));
        var bucket = Open();
        AssertContent(bucket);
        Assert.Equal(Fixture("plain.batch"), bucket.ReadReplicationBatch(default)!.Data);
    }

    [Theory]
    [InlineData(false, "plain.batch")]
    [InlineData(true, "packed-1.batch", "packed-2.batch")]
    public void Batches_of_version_1_apply(bool hasKey, params string[] names)
    {
        var replica = Open("replica", new() { ReplicationKey = hasKey ? Key : null });
        foreach (string name in names) replica.ApplyReplicationBatch(Fixture(name));
        AssertContent(replica);
    }

    [Fact]
    public void Every_type_survives_JSON() => Assert.Equal(AllTypes.ToBson(), JsonInput.ParseDocument(JsonText.Of(AllTypes)).ToBson());

    [Fact]
    public void Keys_have_the_documented_order()
    {
        var keys = AllTypes["values"].AsBsonArray.Select(KeyBuffer.Encode).ToList();
        Assert.All(keys.Zip(keys.Skip(1), KeyOrder.Compare), order => Assert.True(order < 0));
    }

    private static byte[] Fixture(string name) => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "fixtures", name));

    private static void AssertContent(Bucket bucket)
    {
        bucket.Verify();
        Assert.Equal([AllTypes.ToBson(), Doc(1, 9000).ToBson()], bucket.Find<byte[]>());
        Assert.Equal([new("_id", true, false), new("values", false, true), new BucketIndex("n,-pad", true, false)], bucket.Status.Indexes);
        Assert.Equal([(BucketChangeKind.Insert, 2), (BucketChangeKind.Delete, 2)],
            bucket.ReadChanges(2).Select(change => (change.Kind, (int)change.Id)));
    }
}
