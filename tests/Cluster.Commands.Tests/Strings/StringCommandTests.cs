namespace Cluster.Commands.Tests;

public sealed class StringCommandTests
{
    private readonly TestKeys _keys = new();

    [Fact]
    public void Msetnx_sets_nothing_if_one_key_exists()
    {
        _keys.Run("hset b f v");
        Assert.Equal(":0", _keys.Run("msetnx a 1 b 2"));
        Assert.False(_keys.Find("a"u8).Exists);
        Assert.Equal(":1", _keys.Run("msetnx a 1 a 22"));
        Assert.Equal(2, _keys.Find("a"u8).Length);
    }

    [Theory]
    [InlineData("a b", "$6 abcefg")]
    [InlineData("a b len", ":6")]
    [InlineData("a missing", "$0")]
    [InlineData("a b idx", "*4 $7 matches *2 *2 *2 :4 :6 *2 :6 :8 *2 *2 :0 :2 *2 :1 :3 $3 len :6")]
    [InlineData("a b idx minmatchlen 4 withmatchlen", "*4 $7 matches *0 $3 len :6")]
    public void Lcs_gives_the_text_its_length_or_its_matches(string arguments, string reply)
    {
        _keys.Run("msetnx a abcdefg b xabcyzefg");
        Assert.Equal(reply, _keys.Run($"lcs {arguments}"));
    }

    [Fact]
    public void Lcs_refuses_strings_that_would_take_too_long()
    {
        _keys.Put("a"u8, new byte[12_000]);
        Assert.StartsWith("-ERR Insufficient memory", _keys.Run("lcs a a"));
    }
}
