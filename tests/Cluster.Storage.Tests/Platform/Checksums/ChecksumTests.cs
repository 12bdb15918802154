using System.Text;
using Cluster.Platform.Checksums;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Checksums;

public sealed class ChecksumTests
{
    [Theory]
    [InlineData("", 0x00000000u)]
    [InlineData("123456789", 0xE3069283u)]
    [InlineData("The quick brown fox jumps over the lazy dog", 0x22620404u)]
    public void Crc32c_matches_the_published_values(string text, uint expected) =>
        Assert.Equal(expected, Crc32C.Compute(Encoding.ASCII.GetBytes(text)));

    [Fact]
    public void Crc32c_of_parts_equals_that_of_the_whole()
    {
        var data = new byte[1000];
        new Random(1).NextBytes(data);
        for (var cut = 0; cut <= data.Length; cut += 37)
            Assert.Equal(Crc32C.Compute(data), ~Crc32C.Update(Crc32C.Update(~0u, data.AsSpan(0, cut)), data.AsSpan(cut)));
    }

    [Fact]
    public void Crc32c_of_long_input_matches_the_bitwise_reference()
    {
        var data = new byte[10_000];
        new Random(2).NextBytes(data);
        for (var length = 0; length <= data.Length; length += length is > 3000 and < 3200 or > 6000 and < 6200 ? 1 : 61)
        {
            var slow = ~0u;
            foreach (var value in data.AsSpan(data.Length - length))
            {
                slow ^= value;
                for (var bit = 0; bit < 8; bit++)
                    slow = (slow >> 1) ^ ((slow & 1) != 0 ? 0x82F63B78u : 0);
            }

            Assert.Equal(~slow, Crc32C.Compute(data.AsSpan(data.Length - length)));
        }
    }

    [Theory]
    [InlineData("", 0xEF46DB3751D8E999ul)]
    [InlineData("a", 0xD24EC4F1A98C6E5Bul)]
    [InlineData("abc", 0x44BC2CF5AD770999ul)]
    [InlineData("Nobody inspects the spammish repetition", 0xFBCEA83C8A378BF1ul)]
    public void Xxh64_matches_the_published_values(string text, ulong expected) =>
        Assert.Equal(expected, XxHash64.Compute(Encoding.ASCII.GetBytes(text), 0));

    [Fact]
    public void Incremental_hashing_equals_hashing_at_once()
    {
        var random = new Random(8);
        for (var length = 32; length < 400; length++)
        {
            var bytes = new byte[length];
            random.NextBytes(bytes);
            var gathering = new XxHash64.Incremental((ulong)length);
            for (var here = 0; here < length; here += random.Next(1, 90))
                gathering.Advance(bytes.AsSpan(0, here));
            Assert.Equal(XxHash64.Compute(bytes, (ulong)length), gathering.Compute(bytes));
        }
    }

    [Fact]
    public void The_seed_changes_the_digest() =>
        Assert.NotEqual(XxHash64.Compute("abc"u8, 1), XxHash64.Compute("abc"u8, 2));
}
