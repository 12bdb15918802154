namespace Cluster.Commands.Tests;

public sealed class BitCommandTests
{
    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData("bitcount k", ":12")]
    [InlineData("bitcount k 1 -1", ":4")]
    [InlineData("bitcount k 5 9 bit", ":5")]
    [InlineData("bitcount k -5 -9", ":0")]
    [InlineData("bitpos k 0", ":12")]
    [InlineData("bitpos k 1 3 -1 bit", ":3")]
    [InlineData("bitpos k 0 2 11 bit", ":-1")]
    [InlineData("bitpos k 1 2", ":-1")]
    [InlineData("bitpos missing 0", ":0")]
    [InlineData("getbit k 4294967295", ":0")]
    [InlineData("getbit k 4294967296", "-ERR bit offset is not an integer or out of range")]
    [InlineData("setbit k 536870912 1", "-ERR string exceeds maximum allowed size (64 MiB, or 536870912 bits)")]
    [InlineData("setbit k 0 1", ":1")]
    [InlineData("bitfield k get i4 10 get u16 #1 set u8 0 255 overflow fail incrby u8 0 1", "*4 :-4 :0 :255 $-1")]
    [InlineData("bitfield_ro k set u8 0 1", "-ERR BITFIELD_RO only supports the GET subcommand")]
    public void A_command_that_changes_no_bit_writes_nothing(string command, string reply)
    {
        _keys.Put("k"u8, [0xff, 0xf0, 0]);
        long written = _keys.WrittenBytes;
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(written, _keys.WrittenBytes);
    }

    [Fact]
    public void A_write_pads_the_string_and_keeps_its_expiry()
    {
        _keys.Put("k"u8, "a"u8, expiresAt: long.MaxValue);
        Assert.Equal(":0", _keys.Run("setbit k 31 1"));
        Assert.Equal("a\0\0\u0001", Value("k"));
        Assert.Equal(long.MaxValue, _keys.Find("k"u8).ExpiresAt);
    }

    [Theory]
    [InlineData("set i8 3 127 incrby i8 3 1", "*2 :0 :-128")]
    [InlineData("overflow sat incrby i8 3 -999 incrby u4 20 99 incrby u4 20 -99", "*3 :-128 :15 :0")]
    [InlineData("set i64 1 9223372036854775807 overflow fail incrby i64 1 1 overflow wrap incrby i64 1 1",
        "*3 :0 $-1 :-9223372036854775808")]
    [InlineData("overflow sat set u63 0 -1 get u63 0", "*2 :0 :9223372036854775807")]
    public void Fields_wrap_saturate_or_fail(string operations, string reply) => Assert.Equal(reply, _keys.Run($"bitfield k {operations}"));

    [Theory]
    [InlineData("and d a b", 'a' & 'f', 0)]
    [InlineData("or d a b", 'a' | 'f', 'f')]
    [InlineData("xor d a b", 'a' ^ 'f', 'f')]
    [InlineData("not d b", 255 - 'f', 255 - 'f')]
    public void A_shorter_operand_counts_as_padded_with_zeros(string operation, int common, int rest)
    {
        _keys.Run("msetnx", "a", new string('a', 70), "b", new string('f', 101));
        Assert.Equal(":101", _keys.Run($"bitop {operation}"));
        Assert.Equal(new string((char)common, 70) + new string((char)rest, 31), Value("d"));
    }

    [Fact]
    public void An_empty_result_deletes_the_destination()
    {
        _keys.Run("hset d f v");
        Assert.Equal(":0", _keys.Run("bitop or d missing"));
        Assert.Equal(0, _keys.Count);
    }

    private string Value(string key) => TestKeys.Text(_keys.Keyspace.ReadString(TestKeys.Bytes(key)).Span);
}
