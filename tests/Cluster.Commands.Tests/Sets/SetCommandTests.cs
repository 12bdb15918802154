namespace Cluster.Commands.Tests;

public sealed class SetCommandTests
{
    private const string WrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value";

    private readonly TestKeys _keys = new();

    public SetCommandTests()
    {
        _keys.Run("SADD a 3 -1 2");
        _keys.Run("SADD b 10 3");
        _keys.Run("SADD one x");
        _keys.Run("ZADD sorted 1 x");
        _keys.Events.Clear();
    }

    [Theory]
    [InlineData("SMEMBERS a", "*3 $2 -1 $1 2 $1 3")]
    [InlineData("SSCAN a 0 MATCH ? COUNT 1", "*2 $1 0 *2 $1 2 $1 3")]
    [InlineData("SMISMEMBER a 2 02", "*2 :1 :0")]
    [InlineData("SUNION a none b", "*4 $2 -1 $1 2 $1 3 $2 10")]
    [InlineData("SINTER a b a", "*1 $1 3")]
    [InlineData("SINTER none sorted", WrongType)]
    [InlineData("SDIFF a b", "*2 $2 -1 $1 2")]
    [InlineData("SDIFF a a", "*0")]
    [InlineData("SINTERCARD 1 a LIMIT 2", ":2")]
    [InlineData("SINTERCARD 3 a b", "-ERR Number of keys can't be greater than number of args")]
    [InlineData("SADD a 2", ":0")]
    [InlineData("SMOVE a a 2", ":1")]
    [InlineData("SMOVE a sorted 2", WrongType)]
    [InlineData("SMOVE none sorted 2", ":0")]
    [InlineData("SPOP a 0", "*0")]
    [InlineData("SPOP none", "$-1")]
    [InlineData("SPOP a -1", "-ERR value is out of range, must be positive")]
    [InlineData("SRANDMEMBER one -2", "*2 $1 x $1 x")]
    public void A_command_that_changes_nothing_replies_and_writes_nothing(string command, string reply)
    {
        long written = _keys.WrittenBytes;
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(written, _keys.WrittenBytes);
        Assert.Empty(_keys.Events);
    }

    [Theory]
    [InlineData("SMOVE one b x", ":1", "*3 $2 10 $1 3 $1 x", "srem one,del one,sadd b")]
    [InlineData("SUNIONSTORE b a b", ":4", "*4 $2 -1 $1 2 $1 3 $2 10", "sunionstore b")]
    [InlineData("SINTERSTORE b a none", ":0", "*0", "del b")]
    [InlineData("SPOP b 5", "*2 $1 3 $2 10", "*0", "spop b,del b")]
    public void A_write_replies_changes_the_set_and_notifies(string command, string reply, string members, string events)
    {
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(members, _keys.Run("SMEMBERS b"));
        Assert.Equal(events.Split(','), _keys.Events);
    }

    [Theory]
    [InlineData(50)]
    [InlineData(900)]
    public void A_positive_count_gives_distinct_members_and_any_may_be_among_them(int count)
    {
        string[] members = AddLargeSet();
        var missing = members.ToHashSet();
        for (int round = 0; round < 30_000 / count; round++)
        {
            string[] picked = MembersIn(_keys.Run($"SRANDMEMBER large {count}"));
            Assert.Equal((count, count), (picked.Length, picked.Distinct().Count()));
            missing.ExceptWith(picked);
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void Popping_returns_each_member_once_and_leaves_no_pages()
    {
        int stored = _keys.Count;
        string[] members = AddLargeSet();
        var popped = new List<string>(MembersIn(_keys.Run("SPOP large 700")));
        for (int i = 0; i < 300; i++) popped.AddRange(MembersIn(_keys.Run("SPOP large")));
        Assert.Equal(members.Order(), popped.Order());
        Assert.Equal(stored, _keys.Count);
    }

    [Theory]
    [InlineData("SRANDMEMBER a -9223372036854775807")]
    [InlineData("ZRANDMEMBER sorted -100000000 WITHSCORES")]
    public void A_huge_negative_count_is_refused(string command) => Assert.Throws<CommandLimitException>(() => _keys.Run(command));

    private static string[] MembersIn(string reply) => [.. reply.Split(' ').Where(word => word[0] == 'm')];

    private string[] AddLargeSet()
    {
        string[] members = [.. Enumerable.Range(0, 1000).Select(i => $"m{i}")];
        _keys.Run(["SADD", "large", .. members]);
        return members;
    }
}
