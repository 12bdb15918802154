namespace Cluster.Commands.Tests;

public sealed class ListCommandTests
{
    private const string WrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value";

    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData("LPUSH l x y", ":6", "y x a b a c")]
    [InlineData("RPUSHX l x", ":5", "a b a c x")]
    [InlineData("LPUSHX none x", ":0", "a b a c")]
    [InlineData("RPOP l 2", "*2 $1 c $1 a", "a b")]
    [InlineData("LPOP l 0", "*0", "a b a c")]
    [InlineData("LPOP l 9", "*4 $1 a $1 b $1 a $1 c", "")]
    [InlineData("LMPOP 2 none l RIGHT COUNT 1", "*2 $1 l *1 $1 c", "a b a")]
    [InlineData("BLPOP none l 0", "*2 $1 l $1 a", "b a c")]
    [InlineData("RPOPLPUSH l l", "$1 c", "c a b a")]
    [InlineData("LMOVE l hash LEFT LEFT", WrongType, "a b a c")]
    [InlineData("LINSERT l AFTER a x", ":5", "a x b a c")]
    [InlineData("LINSERT l BEFORE z x", ":-1", "a b a c")]
    [InlineData("LREM l -1 a", ":1", "a b c")]
    [InlineData("LREM l -9223372036854775808 a", ":2", "b c")]
    [InlineData("LSET l -1 x", "+OK", "a b a x")]
    [InlineData("LTRIM l 1 -2", "+OK", "b a")]
    [InlineData("LTRIM l 9223372036854775807 -9223372036854775808", "+OK", "")]
    public void A_write_replies_and_changes_the_list_as_in_Redis(string command, string reply, string elements)
    {
        _keys.Run("RPUSH l a b a c");
        _keys.Run("HSET hash f v");
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(elements, string.Join(' ', Elements("l")));
    }

    [Theory]
    [InlineData("LINDEX l -4", "$1 a")]
    [InlineData("LINDEX l 4", "$-1")]
    [InlineData("LINDEX none x", "$-1")]
    [InlineData("LRANGE l -100 0", "*1 $1 a")]
    [InlineData("LRANGE l 0 -100", "*0")]
    [InlineData("LPOS l a RANK -1", ":2")]
    [InlineData("LPOS l a RANK 3", "$-1")]
    [InlineData("LPOS l a COUNT 0", "*2 :0 :2")]
    [InlineData("LPOS l a COUNT 0 MAXLEN 2", "*1 :0")]
    [InlineData("LPOS l a COUNT", "-ERR syntax error")]
    [InlineData("LPOP none 1", "*-1")]
    [InlineData("LPOP l 1 1", "-ERR wrong number of arguments for 'lpop' command")]
    [InlineData("LPOP l -1", "-ERR value is out of range, must be positive")]
    [InlineData("LSET none 0 x", "-ERR no such key")]
    [InlineData("LSET l 4 x", "-ERR index out of range")]
    [InlineData("LMPOP 9223372036854775807 l LEFT", "-ERR syntax error")]
    [InlineData("LMPOP 1 l LEFT COUNT 1 COUNT 1", "-ERR syntax error")]
    [InlineData("BLPOP none 0", "*-1")]
    [InlineData("BLMOVE none l LEFT LEFT 0", "$-1")]
    [InlineData("BLPOP l -1", "-ERR timeout is negative")]
    [InlineData("BLPOP l 0x7FFFFFFFFFFFFF", "-ERR timeout is out of range")]
    [InlineData("BLPOP l soon", "-ERR timeout is not a float or out of range")]
    public void A_read_or_a_refused_write_replies_as_in_Redis_and_writes_nothing(string command, string reply)
    {
        _keys.Run("RPUSH l a b a c");
        long written = _keys.WrittenBytes;
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(written, _keys.WrittenBytes);
    }

    [Fact]
    public void A_move_of_the_last_element_notifies_the_push_the_pop_and_the_deletion()
    {
        _keys.Run("RPUSH from a");
        _keys.Run("LMOVE from to LEFT RIGHT");
        Assert.Equal(["rpush from", "rpush to", "lpop from", "del from"], _keys.Events);
    }

    [Fact]
    public void Trimming_a_long_list_to_a_few_elements_writes_little_and_keeps_its_expiry()
    {
        _keys.Run(["RPUSH", "l", .. Enumerable.Range(0, 50_000).Select(i => $"{i}")]);
        var head = _keys.Keyspace.ReadString("l"u8);
        _keys.Put("l"u8, head.Span, _keys.Find("l"u8).Tag, expiresAt: long.MaxValue);
        long written = _keys.WrittenBytes;
        _keys.Run("LTRIM l 100 102");
        Assert.Equal(["100", "101", "102"], Elements("l"));
        Assert.InRange(_keys.WrittenBytes - written, 1, 200);
        Assert.Equal(long.MaxValue, _keys.Find("l"u8).ExpiresAt);
    }

    [Fact]
    public void Random_commands_on_a_list_of_many_pages_match_a_model_and_leave_no_page_behind()
    {
        var random = new Random(7);
        var model = new List<string>();
        for (int step = 0; step < 6000; step++)
        {
            string element = random.Next(300).ToString("D3", null).PadRight(random.Next(20) == 0 ? 300 : 20, '.');
            int at = random.Next(Math.Max(1, model.Count));
            switch (model.Count == 0 ? 0 : random.Next(8))
            {
                case 0 or 1:
                    _keys.Run("LPUSH", "l", element, element);
                    model.InsertRange(0, [element, element]);
                    break;
                case 2:
                    _keys.Run("LINSERT", "l", "AFTER", model[at], element);
                    model.Insert(model.IndexOf(model[at]) + 1, element);
                    break;
                case 3:
                    _keys.Run("LSET", "l", $"{at}", element);
                    model[at] = element;
                    break;
                case 4:
                    _keys.Run("LREM", "l", "-1", element);
                    if (model.LastIndexOf(element) is >= 0 and var last) model.RemoveAt(last);
                    break;
                case 5:
                    _keys.Run("LMOVE l l LEFT RIGHT");
                    model.Add(model[0]);
                    model.RemoveAt(0);
                    break;
                case 6:
                    Assert.Equal($"${model[^1].Length} {model[^1]}", _keys.Run("RPOP l"));
                    model.RemoveAt(model.Count - 1);
                    break;
                default:
                    Assert.Equal($":{model.LastIndexOf(model[at])}", _keys.Run("LPOS", "l", model[at], "RANK", "-1"));
                    break;
            }
        }

        Assert.Equal(model, Elements("l"));
        _keys.Run("LPOP l 100000");
        Assert.Equal(0, _keys.Count);
    }

    private string[] Elements(string key) => [.. _keys.Run($"LRANGE {key} 0 -1").Split(' ').Where((_, i) => i > 0 && i % 2 == 0)];
}
