using System.IO.Compression;
using Cluster.ObjectStores.Lz4;
using Cluster.Storage.Archive.Lz4;
using Cluster.TestSupport;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Lz4;

public sealed class Lz4Tests
{
    [Theory]
    [InlineData("b4-blockchecksum-nocontentcrc.lz4", 1)]
    [InlineData("b4-linked.lz4", 1)]
    [InlineData("b5-hc.lz4", 1)]
    [InlineData("b7-contentsize.lz4", 1)]
    [InlineData("concat-two.lz4", 2)]
    [InlineData("empty.lz4", 0)]
    public void Frames_of_the_lz4_tool_are_read(string name, int times)
    {
        var plain = Plain();
        var expected = new MemoryStream();
        for (; times > 0; times--)
            expected.Write(plain);
        Assert.Equal(expected.ToArray(), Decode(File.ReadAllBytes(ArchiveSamples.Fixture("lz4-frames", name))));
    }

    [Fact]
    public void Uncompressed_blocks_are_read() => Assert.Equal(
        File.ReadAllBytes(ArchiveSamples.Fixture("lz4-frames", "incompressible.bin")),
        Decode(File.ReadAllBytes(ArchiveSamples.Fixture("lz4-frames", "incompressible.lz4"))));

    [Fact]
    public void An_empty_block_does_not_end_the_content()
    {
        var frame = Encode([1, 2, 3]);
        Assert.Equal([1, 2, 3], Decode([.. frame[..7], 0, 0, 0, 0x80, .. frame[7..]]));
    }

    [Fact]
    public void Bytes_after_the_last_frame_are_refused() => Assert.Throws<Lz4Exception>(() => Decode([.. Encode([1]), 0]));

    [Fact]
    public void A_block_that_claims_two_gigabytes_is_refused_without_the_memory()
    {
        byte[] frame = [.. Encode([])[..7], 0xFF, 0xFF, 0xFF, 0x7F, .. new byte[3 << 20]];
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(Lz4Problem.Damaged, Assert.Throws<Lz4Exception>(() => Decode(frame)).Problem);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 4 << 20);
    }

    [Fact]
    public void Content_of_any_length_round_trips()
    {
        var random = new Random(5);
        foreach (var length in new[] { 0, 1, 12, 13, 65535, 65536, 65537, (1 << 20) - 1, 1 << 20, (1 << 20) + 1, 2_200_000 })
        {
            var plain = ArchiveSamples.Bytes(random, length);
            Assert.Equal(plain, Decode(Encode(plain, random), random));
            random.NextBytes(plain);
            Assert.Equal(plain, Decode(Encode(plain, random), random));
        }
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "lz4")]
    public void The_lz4_tool_reads_our_frames()
    {
        var plain = Plain();
        Assert.Equal(plain, Tool.Run("lz4", Encode(plain), "-dc", "-"));
        Assert.Equal(plain, Decode(Tool.Run("lz4", plain, "-c", "-B4", "-BD", "-")));
    }

    [Fact]
    public void A_truncated_or_unfinished_frame_is_refused()
    {
        var frame = Encode(ArchiveSamples.Bytes(new Random(6), 70_000));
        for (var length = 0; length < frame.Length; length += length < 40 || length > frame.Length - 40 ? 1 : 97)
            Assert.Equal(Lz4Problem.Truncated, Assert.Throws<Lz4Exception>(() => Decode(frame[..length])).Problem);
        var unfinished = new MemoryStream();
        using (var writer = new Lz4FrameWriter(unfinished))
            writer.Write(new byte[3_000_000]);
        Assert.Equal(Lz4Problem.Truncated, Assert.Throws<Lz4Exception>(() => Decode(unfinished.ToArray())).Problem);
    }

    [Fact]
    public void A_flipped_bit_never_gives_other_content()
    {
        var random = new Random(7);
        var plain = ArchiveSamples.Bytes(new Random(8), 3000);
        var frame = Encode(plain);
        for (var i = 0; i < 600; i++)
        {
            var damaged = (byte[])frame.Clone();
            damaged[random.Next(frame.Length)] ^= (byte)(1 << random.Next(8));
            try
            {
                // Some flips give an equivalent encoding, such as another match distance within a run.
                Assert.Equal(plain, Decode(damaged));
            }
            catch (Lz4Exception)
            {
                // Detected.
            }
        }
    }

    [Fact]
    public void Damaged_frames_are_refused_with_bounded_memory()
    {
        var inputs = Loops.Of(1_000);
        var random = new Random(9);
        byte[] plain = [];
        byte[] frame = [];
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < inputs; i++)
        {
            if (i % 100 == 0)
                frame = Encode(plain = ArchiveSamples.Bytes(random, 4000));
            try
            {
                Assert.Equal(plain, Decode(Damaged(frame, random)));
            }
            catch (Lz4Exception)
            {
                // Rejected.
            }
        }

        Assert.True((GC.GetAllocatedBytesForCurrentThread() - before) / Math.Max(inputs, 1) < 128 << 10, "memory per input");
    }

    private static byte[] Plain()
    {
        using var file = new GZipStream(File.OpenRead(ArchiveSamples.Fixture("lz4-frames", "plain.bin.gz")), CompressionMode.Decompress);
        var plain = new MemoryStream();
        file.CopyTo(plain);
        return plain.ToArray();
    }

    private static byte[] Encode(byte[] plain, Random? random = null)
    {
        var target = new MemoryStream();
        using var writer = new Lz4FrameWriter(target);
        for (var at = 0; at < plain.Length;)
        {
            var part = Math.Min(plain.Length - at, random?.Next(1, 300_000) ?? plain.Length);
            writer.Write(plain, at, part);
            at += part;
        }

        writer.Finish();
        return target.ToArray();
    }

    private static byte[] Decode(byte[] frame, Random? random = null)
    {
        using var reader = new Lz4FrameReader(new MemoryStream(frame));
        var plain = new MemoryStream();
        var buffer = new byte[100_000];
        while (true)
        {
            var count = reader.Read(buffer, 0, random?.Next(1, buffer.Length) ?? buffer.Length);
            if (count == 0)
                return plain.ToArray();
            plain.Write(buffer, 0, count);
        }
    }

    private static byte[] Damaged(byte[] sound, Random random)
    {
        var bytes = (byte[])sound.Clone();
        if (random.Next(4) == 0)
            bytes = bytes[..random.Next(bytes.Length)];
        for (var times = random.Next(1, 4); times > 0 && bytes.Length > 0; times--)
            bytes[random.Next(random.Next(2) == 0 ? Math.Min(bytes.Length, 60) : bytes.Length)] = random.Next(2) == 0
                ? (byte)255
                : (byte)random.Next(256);
        return bytes;
    }
}
