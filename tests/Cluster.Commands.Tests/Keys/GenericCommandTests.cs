using Cluster.Commands.Dump;

namespace Cluster.Commands.Tests.Keys;

public class GenericCommandTests
{
    private readonly TestKeys _keys = new();

    [Fact]
    public void A_rename_writes_only_the_head_and_keeps_the_expiry()
    {
        FillSet("from", 5000);
        _keys.Run("RESTORE", "from", "1000", PayloadOf("from"), "REPLACE");
        long before = _keys.WrittenBytes;
        Assert.Equal("+OK", _keys.Run("RENAME from to"));
        Assert.InRange(_keys.WrittenBytes - before, 1, 100);
        Assert.Equal(_keys.ClusterTime + 1_000_000, _keys.Find("to"u8).ExpiresAt);
        Assert.Equal(["+none", "+set", ":5000"], Run("TYPE from", "TYPE to", "SCARD to"));
        Assert.Equal(["rename_from from", "rename_to to"], _keys.Events[^2..]);
    }

    [Fact]
    public void A_copy_shares_no_page_with_its_source()
    {
        FillSet("a", 500);
        Assert.Equal([":1", ":0", ":1", ":500", ":499"], Run("COPY a b", "COPY a b", "SREM b m7", "SCARD a", "SCARD b"));
        Assert.Equal([":1", ":1"], Run("COPY a b DB 0 REPLACE", "SISMEMBER b m7"));
        Assert.Equal(["+OK", ":0"], Run("FLUSHALL", "DBSIZE"));
        Assert.Equal(0, _keys.Count);
    }

    [Theory]
    [InlineData("RENAME none x", "-ERR no such key")]
    [InlineData("RENAME l l", "+OK")]
    [InlineData("RENAMENX l l", ":0")]
    [InlineData("COPY l l", "-ERR source and destination objects are the same")]
    [InlineData("COPY l m DB 16", "-ERR DB index is out of range")]
    [InlineData("COPY l m DB", "-ERR syntax error")]
    [InlineData("MOVE l 0", "-ERR source and destination objects are the same")]
    [InlineData("SWAPDB 0 0", "+OK")]
    [InlineData("SWAPDB 0 x", "-ERR invalid second DB index")]
    [InlineData("OBJECT ENCODING l", "$8 listpack")]
    [InlineData("OBJECT ENCODING s", "$6 intset")]
    [InlineData("OBJECT REFCOUNT none", "$-1")]
    [InlineData("OBJECT ENCODING", "-ERR wrong number of arguments for 'object|encoding' command")]
    [InlineData("SORT l", "*4 $3 1.5 $1 2 $1 3 $2 10")]
    [InlineData("SORT l ALPHA DESC LIMIT 1 2", "*2 $1 2 $2 10")]
    [InlineData("SORT l BY nosort DESC LIMIT 1 2", "*2 $1 2 $2 10")]
    [InlineData("SORT l LIMIT 9 2", "*0")]
    [InlineData("SORT_RO z BY nosort", "*2 $1 b $1 a")]
    [InlineData("SORT s BY h*->f ALPHA GET # GET h*->f", "*6 $1 2 $-1 $1 3 $1 a $1 1 $1 x")]
    [InlineData("SORT z", "-ERR One or more scores can't be converted into double")]
    [InlineData("SORT h1", "-WRONGTYPE Operation against a key holding the wrong kind of value")]
    [InlineData("SORT_RO l STORE x", "-ERR syntax error")]
    [InlineData("KEYS h[3-9]", "*1 $2 h3")]
    [InlineData("SCAN 0 TYPE ZSET", "*2 $1 0 *1 $1 z")]
    public void Commands_reply_as_Redis_does(string command, string expected)
    {
        Run("RPUSH l 3 10 2 1.5", "SADD s 3 1 2", "ZADD z 2 a 1 b", "HSET h1 f x", "HSET h3 f a");
        Assert.Equal(expected, _keys.Run(command));
    }

    [Fact]
    public void Sort_can_replace_its_source_and_deletes_the_destination_of_nothing()
    {
        var random = new Random(1);
        int[] numbers = [.. Enumerable.Range(0, 3001).Select(_ => random.Next(1000))];
        _keys.Run(["RPUSH", "l", .. numbers.Select(number => $"{number}")]);
        Assert.Equal(":3001", _keys.Run("SORT l STORE l"));
        Assert.Equal(numbers.Order().Select(number => $"{number}"), _keys.Run("LRANGE l 0 -1").Split(' ').Where(word => word[0] > '*'));
        Assert.Equal([":0", "+none"], Run("SORT none STORE l", "TYPE l"));
        Assert.Equal(["sortstore l", "del l"], _keys.Events[^2..]);
    }

    [Fact]
    public void The_estimate_of_a_large_key_is_near_its_exact_size()
    {
        FillSet("s", 50_000);
        long exact = long.Parse(_keys.Run("MEMORY USAGE s SAMPLES 0")[1..]);
        Assert.InRange(exact, 400_000, 800_000);
        Assert.InRange(long.Parse(_keys.Run("MEMORY USAGE s")[1..]), exact * 0.8, exact * 1.2);
    }

    [Fact]
    public void A_script_cannot_take_one_of_several_shards_for_all()
    {
        _keys.Shards = 2;
        Assert.All(["KEYS *", "SCAN 0", "DBSIZE", "FLUSHDB"], command => Assert.EndsWith(
            "only in a whole database, and FLUSHALL with one shard", Assert.Throws<CommandLimitException>(() => Run(command)).Message));
    }

    private string[] Run(params string[] commands) => [.. commands.Select(command => _keys.Run(command))];

    private string PayloadOf(string key) => TestKeys.Text(DumpWriter.Write(_keys.Keyspace, TestKeys.Bytes(key)));

    private void FillSet(string key, int members) => _keys.Run(["SADD", key, .. Enumerable.Range(0, members).Select(i => $"m{i}")]);
}
