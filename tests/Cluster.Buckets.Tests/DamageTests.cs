using Cluster.Buckets.Pages;
using Cluster.Platform.Checksums;
using Cluster.Platform.Files;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;

namespace Cluster.Buckets.Tests;

public class DamageTests(Xunit.Abstractions.ITestOutputHelper output) : BucketTest
{
    [Theory]
    [InlineData("/b")]
    [InlineData("/b-wal")]
    public void A_flipped_bit_in_a_file_is_detected(string path)
    {
        var (disk, options) = Written(close: path == "/b");
        foreach (int bit in Bits(disk.FileLength(path)))
        {
            disk.FlipBit(path, bit);
            // The WAL has two copies of its header, and either is enough.
            if (path == "/b-wal" && bit < 1024 * 8) Assert.Equal([Doc(1, 5000)], Verified(options));
            else Fails(BucketError.Corrupt, () => Verified(options));
            disk.FlipBit(path, bit);
        }
    }

    [Theory]
    [InlineData("/b")]
    [InlineData("/b-wal")]
    public void A_truncated_or_overwritten_file_is_detected(string path)
    {
        var (disk, options) = Written(close: path == "/b");
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(100); round++)
        {
            var copy = disk.Fork();
            using var file = copy.Open(path, FileOpening.Write);
            long at = random.NextInt64(1025, file.Length - 8);
            if (round % 2 == 0) file.Truncate(at);
            else file.Write(at, random.GetItems<byte>([1, 2, 254, 255], random.Next(8, 9000)));
            Fails(BucketError.Corrupt, () => Verified(options with { Files = copy }));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_flipped_bit_or_a_wrong_length_of_a_batch_is_detected(bool packed)
    {
        var options = Manual with { CompressBatches = packed, DeltaBatches = packed, ReplicationKey = packed ? new byte[16] : null };
        var (primary, replica) = (Open("primary", options), Open("replica", options));
        primary.Insert(Doc(1));
        byte[] batch = primary.ReadReplicationBatch(default)!.Data;
        foreach (int bit in Bits(batch.Length))
        {
            batch[bit / 8] ^= (byte)(1 << bit % 8);
            Fails(BucketError.InvalidBatch, () => replica.ApplyReplicationBatch(batch));
            batch[bit / 8] ^= (byte)(1 << bit % 8);
            if (bit % 8 == 0) Fails(BucketError.InvalidBatch, () => replica.ApplyReplicationBatch(batch.AsMemory(0, bit / 8)));
        }

        Assert.Equal(default, replica.ReplicationCursor);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_changed_batch_with_valid_checksums_never_damages_the_replica(bool compress)
    {
        var primary = Open("primary", Manual with { DeltaBatches = true, CompressBatches = compress });
        primary.Insert(Doc(1));
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(500); round++)
        {
            byte[] batch = Mutate(primary.ReadReplicationBatch(default)!.Data, random);
            BitConverter.TryWriteBytes(batch.AsSpan(56), Crc32C.Compute(batch.AsSpan(SealedBlock.Size)));
            BitConverter.TryWriteBytes(batch.AsSpan(60), Crc32C.Compute(batch.AsSpan(0, 60)));
            using var replica = Bucket.Open("/b", Tiny with { Files = new SimulatedFileLayer() });
            if (Record.Exception(() => replica.ApplyReplicationBatch(batch)) is { } error) Assert.IsType<BucketException>(error);
            replica.Verify();
            Assert.All(replica.Find(), document => Assert.Equal(Doc(1), document));
        }
    }

    [Fact]
    public void Changed_BSON_is_rejected_or_stays_readable()
    {
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(4000); round++)
        {
            byte[] bson = Mutate(GoldenTests.AllTypes.ToBson(), random);
            if (Record.Exception(() => RawBson.Validate(bson)) is { } error)
            {
                Assert.Equal(BucketError.InvalidInput, Assert.IsType<BucketException>(error).Error);
                continue;
            }

            var json = System.Text.Json.JsonElement.Parse(JsonText.Of(RawValue.Document(bson)));
            Assert.Equal(RawBson.Decode(bson).ElementCount, json.GetPropertyCount());
            Assert.False(KeyBuffer.Encode(RawValue.Document(bson)).IsEmpty);
        }
    }

    [Theory]
    [InlineData(64)]
    [InlineData(1024)]
    public void A_WAL_that_has_lost_all_its_synced_frames_is_detected(int length)
    {
        var (disk, options) = Written(close: false);
        using (var file = disk.Open("/b-wal", FileOpening.Write)) file.Truncate(length);
        Fails(BucketError.Corrupt, () => Verified(options));
    }

    [Fact]
    public void Another_kind_of_file_is_rejected_and_left_alone()
    {
        File.WriteAllText(PathOf("primary"), "name,age");
        Assert.Contains("not a bucket", Fails(BucketError.Corrupt, () => Open()).Message);
        Assert.Equal("name,age", File.ReadAllText(Assert.Single(Directory.GetFiles(PathOf("")))));
    }

    [Fact]
    public void The_WAL_of_another_bucket_is_rejected()
    {
        using (var bucket = Open()) bucket.Insert(Doc(1));
        File.WriteAllBytes(PathOf("primary-wal"), Written(close: false).Disk.ReadAll("/b-wal"));
        Assert.Contains("another copy", Fails(BucketError.Corrupt, () => Open()).Message);
    }

    private static (SimulatedFileLayer Disk, BucketOptions Options) Written(bool close)
    {
        var disk = new SimulatedFileLayer();
        var bucket = Bucket.Open("/b", new() { Files = disk });
        bucket.Insert(Doc(1, 5000));
        if (close) bucket.Dispose();
        return (disk, Tiny with { Files = disk, ReadOnly = true });
    }

    private static List<BsonDocument> Verified(BucketOptions options)
    {
        using var bucket = Bucket.Open("/b", options);
        bucket.Verify();
        return [.. bucket.Find()];
    }

    private static byte[] Mutate(byte[] bytes, Random random)
    {
        for (int i = random.Next(1, 3); i > 0; i--) bytes[random.Next(bytes.Length)] = (byte)random.Next(random.Next(2) == 0 ? 20 : 256);
        return bytes;
    }

    /// <summary>All bits at both ends. Between them a sample, which has every bit from scale 50 on.</summary>
    private int[] Bits(long bytes)
    {
        int count = (int)bytes * 8;
        int[] bits = [.. Enumerable.Range(0, count).Where(bit => bit < 768 || bit >= count - 512 || Loops.Of(1) >= 50 || bit % 251 == 0)];
        output.WriteLine($"{bits.Length} of {count} bits");
        return bits;
    }
}
