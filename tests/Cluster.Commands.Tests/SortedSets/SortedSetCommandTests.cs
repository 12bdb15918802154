namespace Cluster.Commands.Tests;

public sealed class SortedSetCommandTests
{
    private readonly TestKeys _keys = new();

    public SortedSetCommandTests()
    {
        _keys.Run("ZADD z 2.5 c -1 a 0 b inf d");
        _keys.Run("ZADD lex 0 a 0 ab -0 b 0 c");
        _keys.Run("SADD set a x");
        _keys.Events.Clear();
    }

    [Theory]
    [InlineData("ZRANGE z 1 -2 WITHSCORES", "*4 $1 b $1 0 $1 c $3 2.5")]
    [InlineData("ZRANGE z -9223372036854775808 0 REV", "*1 $1 d")]
    [InlineData("ZRANGE z +inf (-1 BYSCORE REV LIMIT 1 -1", "*2 $1 c $1 b")]
    [InlineData("ZRANGE z 0 1 LIMIT 0 1", "-ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")]
    [InlineData("ZRANGEBYSCORE z -inf +inf LIMIT -1 2", "*0")]
    [InlineData("ZRANGEBYSCORE z 0 1 REV", "-ERR syntax error")]
    [InlineData("ZCOUNT z -0 1e999", ":3")]
    [InlineData("ZCOUNT z (inf inf", ":0")]
    [InlineData("ZCOUNT z nan 1", "-ERR min or max is not a float")]
    [InlineData("ZRANGEBYLEX lex (a [b", "*2 $2 ab $1 b")]
    [InlineData("ZREVRANGEBYLEX lex + [aa LIMIT 2 5", "*1 $2 ab")]
    [InlineData("ZRANGEBYLEX z [b (d", "*2 $1 b $1 c")]
    [InlineData("ZLEXCOUNT lex + -", ":0")]
    [InlineData("ZLEXCOUNT lex a b", "-ERR min or max not valid string range item")]
    [InlineData("ZREVRANK z c WITHSCORE", "*2 :1 $3 2.5")]
    [InlineData("ZRANK z none WITHSCORE", "*-1")]
    [InlineData("ZMSCORE lex b none", "*2 $1 0 $-1")]
    [InlineData("ZSCAN z 0 MATCH [ac]", "*2 $1 0 *4 $1 a $2 -1 $1 c $3 2.5")]
    [InlineData("ZINTER 2 z set WEIGHTS 2 5 WITHSCORES", "*2 $1 a $1 3")]
    [InlineData("ZINTER 2 z z WEIGHTS 1 -1 WITHSCORES", "*8 $1 a $1 0 $1 b $1 0 $1 c $1 0 $1 d $1 0")]
    [InlineData("ZUNION 2 z set AGGREGATE MAX", "*5 $1 b $1 a $1 x $1 c $1 d")]
    [InlineData("ZDIFF 2 z lex WITHSCORES", "*2 $1 d $3 inf")]
    [InlineData("ZINTERCARD 2 z lex LIMIT 0", ":3")]
    [InlineData("ZUNIONSTORE z 0 z", "-ERR at least 1 input key is needed for 'zunionstore' command")]
    [InlineData("ZADD z CH 0 b", ":0")]
    [InlineData("ZADD z GT INCR -1 b", "$-1")]
    [InlineData("ZADD none XX 1 a", ":0")]
    [InlineData("ZADD z 7 e x f", "-ERR value is not a valid float")]
    [InlineData("ZADD z NX LT 1 a", "-ERR GT, LT, and/or NX options at the same time are not compatible")]
    [InlineData("ZINCRBY z -inf d", "-ERR resulting score is not a number (NaN)")]
    [InlineData("ZMPOP 1 z MIN COUNT 0", "-ERR count should be greater than 0")]
    [InlineData("BZPOPMIN none 0", "*-1")]
    public void A_command_that_changes_nothing_replies_and_writes_nothing(string command, string reply)
    {
        long written = _keys.WrittenBytes;
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(written, _keys.WrittenBytes);
        Assert.Empty(_keys.Events);
    }

    [Theory]
    [InlineData("ZADD z LT CH 9 a -9 c 1 e", ":2", "c a b e d", "zadd z")]
    [InlineData("ZINCRBY z 1.5 a", "$3 0.5", "b a c d", "zincr z")]
    [InlineData("ZREM z b none", ":1", "a c d", "zrem z")]
    [InlineData("ZREMRANGEBYSCORE z (-1 (inf", ":2", "a d", "zremrangebyscore z")]
    [InlineData("ZREMRANGEBYRANK z 0 -1", ":4", "", "zremrangebyrank z,del z")]
    [InlineData("ZPOPMAX z 2", "*4 $1 d $3 inf $1 c $3 2.5", "a b", "zpopmax z")]
    [InlineData("BZPOPMIN none z set 0", "*3 $1 z $1 a $2 -1", "b c d", "zpopmin z")]
    [InlineData("BZMPOP 0 2 none z MAX", "*2 $1 z *1 *2 $1 d $3 inf", "a b c", "zpopmax z")]
    [InlineData("ZRANGESTORE z z 0 1 REV", ":2", "c d", "zrangestore z")]
    [InlineData("ZRANGESTORE z none 0 -1", ":0", "", "del z")]
    [InlineData("ZUNIONSTORE z 2 z set WEIGHTS -1 1", ":5", "d c b x a", "zunionstore z")]
    public void A_write_replies_changes_the_order_and_notifies(string command, string reply, string members, string events)
    {
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(members, string.Join(' ', Bulks("ZRANGE z 0 -1")));
        Assert.Equal(events.Split(','), _keys.Events);
    }

    [Theory]
    [InlineData("ZRANGE z 0 0 WITHSCORES", "*1 *2 $1 a ,-1")]
    [InlineData("ZPOPMIN z", "*2 $1 a ,-1")]
    [InlineData("ZPOPMIN z 1", "*1 *2 $1 a ,-1")]
    [InlineData("ZSCAN z 0 MATCH a", "*2 $1 0 *2 $1 a $2 -1")]
    public void Scores_have_their_RESP3_forms(string command, string reply)
    {
        _keys.Protocol = 3;
        Assert.Equal(reply, _keys.Run(command));
    }

    [Fact]
    public void A_large_set_agrees_with_a_model_and_leaves_no_pages()
    {
        int stored = _keys.Count;
        var random = new Random(7);
        var model = new Dictionary<string, int>();
        for (int round = 0; round < 60; round++)
        {
            for (int i = 0; i < 200; i++)
            {
                var (member, score) = ($"member{random.Next(8000)}", random.Next(-500, 500));
                Assert.Equal(model.ContainsKey(member) ? ":0" : ":1", _keys.Run($"ZADD large {score} {member}"));
                model[member] = score;
            }

            int min = random.Next(-500, 500), max = min + random.Next(40), offset = random.Next(20);
            string[] ordered = [.. model.Keys.Order(StringComparer.Ordinal).OrderBy(member => model[member])];
            string[] inRange = [.. ordered.Where(member => model[member] > min && model[member] <= max)];
            int rank = random.Next(ordered.Length);
            Assert.Equal($":{rank}", _keys.Run($"ZRANK large {ordered[rank]}"));
            var limited = Enumerable.Reverse(inRange).Skip(offset).Take(50);
            Assert.Equal(limited, Bulks($"ZREVRANGEBYSCORE large {max} ({min} LIMIT {offset} 50"));
            Assert.Equal($":{inRange.Length}", _keys.Run($"ZREMRANGEBYSCORE large ({min} {max}"));
            foreach (string member in inRange) model.Remove(member);
        }

        Assert.Equal(Bulks("ZRANGE large 0 -1 WITHSCORES"), Bulks("ZUNION 1 large WITHSCORES"));
        Assert.Equal($":{model.Count - 1}", _keys.Run("ZREMRANGEBYRANK large 1 -1"));
        _keys.SweepTrash(int.MaxValue);
        Assert.Equal(stored + 1, _keys.Count);
    }

    private string[] Bulks(string command) => [.. _keys.Run(command).Split(' ').Where(word => word[0] is not ('*' or '$'))];
}
