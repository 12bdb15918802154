namespace Cluster.Commands.Tests;

public sealed class HashCommandTests
{
    private readonly TestKeys _keys = new();

    public HashCommandTests()
    {
        _keys.Run("HSET h a 1 b two");
        _keys.Run("SADD set m");
        _keys.Events.Clear();
    }

    [Theory]
    [InlineData("HMGET h b none", "*2 $3 two $-1")]
    [InlineData("HSTRLEN h b", ":3")]
    [InlineData("HEXISTS h none", ":0")]
    [InlineData("HKEYS h", "*2 $1 a $1 b")]
    [InlineData("HVALS h", "*2 $1 1 $3 two")]
    [InlineData("HSCAN h 0 MATCH b*", "*2 $1 0 *2 $1 b $3 two")]
    [InlineData("HSCAN h x", "-ERR invalid cursor")]
    [InlineData("HSCAN h 0 COUNT 0", "-ERR syntax error")]
    [InlineData("HRANDFIELD h 5 WITHVALUES", "*4 $1 a $1 1 $1 b $3 two")]
    [InlineData("HRANDFIELD none -5", "*0")]
    [InlineData("HRANDFIELD h -9223372036854775807 WITHVALUES", "-ERR value is out of range")]
    [InlineData("HSETNX h a 2", ":0")]
    [InlineData("HMSET h a 2 b", "-ERR wrong number of arguments for 'hmset' command")]
    [InlineData("HINCRBY h b 1", "-ERR hash value is not an integer")]
    [InlineData("HINCRBY h a 9223372036854775807", "-ERR increment or decrement would overflow")]
    [InlineData("HINCRBYFLOAT h b 1", "-ERR hash value is not a float")]
    [InlineData("HINCRBYFLOAT none a inf", "-ERR value is NaN or Infinity")]
    [InlineData("INCRBYFLOAT none inf", "-ERR increment would produce NaN or Infinity")]
    [InlineData("HGET set a", "-WRONGTYPE Operation against a key holding the wrong kind of value")]
    public void A_command_that_changes_nothing_replies_and_writes_nothing(string command, string reply)
    {
        long written = _keys.WrittenBytes;
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(written, _keys.WrittenBytes);
        Assert.Empty(_keys.Events);
    }

    [Theory]
    [InlineData("HMSET h a 2 c 3", "+OK", "*3 $1 2 $3 two $1 3", "hset h")]
    [InlineData("HSETNX h c 3", ":1", "*3 $1 1 $3 two $1 3", "hset h")]
    [InlineData("HINCRBY h a -3", ":-2", "*2 $2 -2 $3 two", "hincrby h")]
    [InlineData("HINCRBYFLOAT h a 0.1", "$3 1.1", "*2 $3 1.1 $3 two", "hincrbyfloat h")]
    [InlineData("HDEL h a b c", ":2", "*0", "hdel h,del h")]
    public void A_write_replies_changes_the_hash_and_notifies(string command, string reply, string values, string events)
    {
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(values, _keys.Run("HVALS h"));
        Assert.Equal(events.Split(','), _keys.Events);
    }

    [Fact]
    public void A_float_increment_keeps_the_expiry()
    {
        long expiresAt = _keys.ClusterTime + 1000;
        _keys.Put("n"u8, "0.1"u8, expiresAt: expiresAt);
        Assert.Equal("$3 0.3", _keys.Run("INCRBYFLOAT n 0.2"));
        Assert.Equal(expiresAt, _keys.Find("n"u8).ExpiresAt);
    }

    [Fact]
    public void A_scan_returns_every_field_while_the_hash_grows()
    {
        var missing = Enumerable.Range(0, 1000).Select(i => $"old{i}").ToHashSet();
        foreach (string field in missing) _keys.Run($"HSET large {field} v");
        string cursor = "0";
        int steps = 0;
        do
        {
            string[] reply = _keys.Run($"HSCAN large {cursor} COUNT 20").Split(' ');
            cursor = reply[2];
            missing.ExceptWith(reply);
            for (int i = 0; i < 10; i++) _keys.Run($"HSET large new{steps}.{i} v");
            steps++;
        }
        while (cursor != "0");

        Assert.Empty(missing);
        Assert.InRange(steps, 10, 200);
    }
}
