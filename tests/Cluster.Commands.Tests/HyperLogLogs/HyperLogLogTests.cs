namespace Cluster.Commands.Tests;

/// <summary>The expected bytes, lengths and counts are those that Redis 7.2 gives.</summary>
public sealed class HyperLogLogTests
{
    private const string Header = "48594C4C010000000000000000000080";

    private readonly TestKeys _keys = new();

    [Fact]
    public void A_small_value_has_the_bytes_of_Redis()
    {
        Assert.Equal(":1", _keys.Run("pfadd h a b c"));
        Assert.Equal(Header + "60F38050B1844BFB80425A", Convert.ToHexString(_keys.Keyspace.ReadString("h"u8).Span));
    }

    [Theory]
    [InlineData(100, 285, 99)]
    [InlineData(1000, 1897, 997)]
    [InlineData(100_000, 12_304, 100_039)]
    public void Counts_are_those_of_Redis_whether_added_or_merged(int elements, int bytes, int count)
    {
        foreach (int[] chunk in Enumerable.Range(0, elements).Chunk(50))
        {
            foreach (string key in new[] { "all", $"part{chunk[0] / 50 % 2}" })
                _keys.Run(["pfadd", key, .. chunk.Select(i => $"element:{i}")]);
        }

        Assert.Equal("+OK", _keys.Run("pfmerge merged part0 missing part1"));
        Assert.All(["all", "merged", "part0 part1"], keys => Assert.Equal($":{count}", _keys.Run($"pfcount {keys}")));
        Assert.Equal((bytes, bytes), (_keys.Keyspace.ReadString("all"u8).Length, _keys.Keyspace.ReadString("merged"u8).Length));
    }

    [Fact]
    public void Counting_and_adding_known_elements_write_nothing()
    {
        _keys.Run("pfadd h a b");
        long written = _keys.WrittenBytes;
        Assert.Equal((":0", ":2"), (_keys.Run("pfadd h b"), _keys.Run("pfcount h")));
        Assert.Equal(written, _keys.WrittenBytes);
    }

    [Theory]
    [InlineData("", "-WRONGTYPE Key is not a valid HyperLogLog")]
    [InlineData("48594C4C000000000000000000000080FF", "-WRONGTYPE Key is not a valid HyperLogLog")]
    [InlineData(Header + "7FFE", "-INVALIDOBJ")]
    [InlineData(Header + "7FFF80", "-INVALIDOBJ")]
    [InlineData(Header + "7F", "-INVALIDOBJ")]
    public void A_damaged_value_gets_an_error(string hex, string error)
    {
        _keys.Put("h"u8, Convert.FromHexString(hex));
        Assert.All(["pfadd h a", "pfcount h", "pfmerge other h"], command => Assert.StartsWith(error, _keys.Run(command)));
    }
}
