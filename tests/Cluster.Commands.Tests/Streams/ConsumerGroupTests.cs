using Cluster.Commands.Table;

namespace Cluster.Commands.Tests;

public sealed class ConsumerGroupTests
{
    private readonly TestKeys _keys = new();

    public ConsumerGroupTests()
    {
        for (int i = 1; i <= 5; i++) _keys.Run($"xadd s {i} f v");
        _keys.Run("xgroup create s g 0");
    }

    [Fact]
    public void Polls_that_find_nothing_end_the_idle_time_and_write_only_every_five_seconds()
    {
        _keys.Run("xreadgroup group g worker streams s >");
        long written = _keys.WrittenBytes;
        for (int second = 1; second <= 5; second++)
        {
            _keys.TimeOfDay += 1_000_000;
            Assert.Contains("idle :1000 ", _keys.Run("xinfo consumers s g"));
            _keys.Run("xreadgroup group g worker streams s >");
            Assert.Equal(second == 5, _keys.WrittenBytes > written);
        }
    }

    [Fact]
    public void Each_entry_goes_to_one_consumer_and_is_pending_until_it_is_acknowledged()
    {
        _keys.Run("xreadgroup group g a count 2 streams s >");
        Assert.Equal("*1 *2 $1 s *1 *2 $3 3-0 *2 $1 f $1 v", _keys.Run("xreadgroup group g b count 1 streams s >"));
        _keys.Run("xreadgroup group g c noack streams s >");
        Assert.Equal("*-1", _keys.Run("xreadgroup group g a streams s >"));
        Assert.Equal("*4 :3 $3 1-0 $3 3-0 *2 *2 $1 a $1 2 *2 $1 b $1 1", _keys.Run("xpending s g"));
        Assert.Equal(":3", _keys.Run("xack s g 1 2 3 4"));
        Assert.Equal("*4 :0 $-1 $-1 *-1", _keys.Run("xpending s g"));
    }

    [Fact]
    public void History_counts_a_delivery_and_shows_a_deleted_entry_as_nil()
    {
        _keys.Run("xreadgroup group g a count 2 streams s >");
        _keys.Run("xdel s 1");
        _keys.TimeOfDay += 7000;
        Assert.Equal("*1 *2 $1 s *2 *2 $3 1-0 *-1 *2 $3 2-0 *2 $1 f $1 v", _keys.Run("xreadgroup group g a streams s 0"));
        Assert.Equal("*2 *4 $3 1-0 $1 a :7 :1 *4 $3 2-0 $1 a :0 :2", _keys.Run("xpending s g - + 9 a"));
    }

    [Fact]
    public void A_claim_moves_only_entries_that_are_idle_long_enough()
    {
        _keys.Run("xreadgroup group g a count 1 streams s >");
        _keys.TimeOfDay += 10_000;
        _keys.Run("xreadgroup group g a count 1 streams s >");
        Assert.Equal("*1 *2 $3 1-0 *2 $1 f $1 v", _keys.Run("xclaim s g b 10 1 2 3"));
        Assert.Equal("*1 $3 3-0", _keys.Run("xclaim s g b 10 3 99 force justid retrycount 7 idle 4"));
        Assert.Equal("*2 *4 $3 1-0 $1 b :0 :2 *4 $3 3-0 $1 b :4 :7", _keys.Run("xpending s g - + 9 b"));
        Assert.Equal("*1 *4 $3 2-0 $1 a :0 :1", _keys.Run("xpending s g - + 9 a"));
    }

    [Fact]
    public void Autoclaim_returns_a_cursor_and_drops_deleted_entries()
    {
        _keys.Run("xreadgroup group g a streams s >");
        _keys.Run("xdel s 2");
        Assert.Equal("*3 $3 4-0 *2 $3 1-0 $3 3-0 *1 $3 2-0", _keys.Run("xautoclaim s g b 0 - count 3 justid"));
        Assert.Equal("*3 $3 0-0 *2 $3 4-0 $3 5-0 *0", _keys.Run("xautoclaim s g b 0 4-0 justid"));
        Assert.Equal("*4 :4 $3 1-0 $3 5-0 *1 *2 $1 b $1 4", _keys.Run("xpending s g"));
    }

    [Fact]
    public void The_lag_is_unknown_while_a_deleted_entry_lies_ahead()
    {
        _keys.Run("xreadgroup group g a count 2 streams s >");
        Assert.EndsWith("entries-read :2 $3 lag :3", _keys.Run("xinfo groups s"));
        _keys.Run("xdel s 4");
        Assert.EndsWith("entries-read :2 $3 lag $-1", _keys.Run("xinfo groups s"));
        _keys.Run("xreadgroup group g a streams s >");
        Assert.EndsWith("entries-read :5 $3 lag :0", _keys.Run("xinfo groups s"));
    }

    [Fact]
    public void Trimmed_entries_do_not_count_as_lag()
    {
        _keys.Run("xreadgroup group g a count 1 streams s >");
        _keys.Run("xtrim s maxlen 2");
        Assert.EndsWith("entries-read :1 $3 lag :2", _keys.Run("xinfo groups s"));
        _keys.Run("xreadgroup group g a count 1 streams s >");
        Assert.EndsWith("entries-read :4 $3 lag :1", _keys.Run("xinfo groups s"));
    }

    [Fact]
    public void Removing_consumers_and_groups_leaves_the_others_alone_and_frees_their_pages()
    {
        _keys.Run("xgroup create s other 0");
        _keys.Run("xreadgroup group other c0 count 1 streams s >");
        for (int i = 6; i <= 3000; i++) _keys.Run($"xadd s {i} f v");
        for (int i = 0; i < 300; i++) _keys.Run($"xreadgroup group g c{i} count 10 streams s >");
        Assert.Equal(":10", _keys.Run("xgroup delconsumer s g c0"));
        Assert.StartsWith("*4 :2990 $4 11-0 $6 3000-0 *299", _keys.Run("xpending s g"));
        Assert.Equal(":1", _keys.Run("xgroup destroy s g"));
        Assert.Equal("*1 *4 $3 1-0 $2 c0 :0 :1", _keys.Run("xpending s other - + 9"));
        _keys.Run("xgroup destroy s other");
        _keys.Run("xtrim s maxlen 0");
        Assert.Equal(1, _keys.Count);
    }

    [Fact]
    public void One_change_writes_little_in_a_large_stream()
    {
        for (int i = 6; i <= 20_000; i++) _keys.Run($"xadd s {i} f v");
        for (int i = 0; i < 1000; i++) _keys.Run($"xreadgroup group g c{i} count 19 streams s >");
        foreach (string command in new[] { "xadd s * f v", "xreadgroup group g c500 count 1 streams s >", "xack s g 9000", "xdel s 9000" })
        {
            long before = _keys.WrittenBytes;
            _keys.Run(command);
            Assert.InRange(_keys.WrittenBytes - before, 1, 6000);
        }
    }

    [Fact]
    public void A_failed_read_of_several_streams_delivers_nothing()
    {
        Assert.StartsWith("-NOGROUP No such key 'missing'", _keys.Run("xreadgroup group g a streams s missing > >"));
        Assert.Equal("*0", _keys.Run("xinfo consumers s g"));
    }

    [Fact]
    public void The_keys_are_found_when_a_group_is_called_streams()
    {
        var list = new ArgumentList();
        foreach (string word in "xreadgroup group streams streams noack count 1 streams a b > >".Split(' ')) list.Add(TestKeys.Bytes(word));
        Assert.Equal([8, 9], DataCommands.All.Single(command => command.Name == "xreadgroup").Keys.Find(list.Arguments, []));
    }
}
