namespace Cluster.Commands.Tests;

public sealed class StreamCommandTests
{
    private const string Top = "18446744073709551615";

    private readonly TestKeys _keys = new();

    [Fact]
    public void Generated_ids_rise_even_when_the_clock_goes_back()
    {
        Assert.Equal("$15 1700000000000-0", _keys.Run("xadd s * f v"));
        _keys.TimeOfDay -= 5_000_000;
        Assert.Equal("$15 1700000000000-1", _keys.Run("xadd s * f v"));
        Assert.Equal("$15 1700000000000-2", _keys.Run("xadd s 1700000000000-* f v"));
        _keys.Run($"xsetid s 1700000000000-{Top}");
        Assert.StartsWith("-ERR The ID specified in XADD is equal or smaller", _keys.Run("xadd s 1700000000000-* f v"));
        Assert.Equal("$15 1700000000001-0", _keys.Run("xadd s * f v"));
        _keys.Run($"xadd s {Top}-{Top} f v");
        Assert.StartsWith("-ERR The stream has exhausted", _keys.Run("xadd s * f v"));
    }

    [Theory]
    [InlineData("xadd s 0-0 f v", "-ERR The ID specified in XADD must be greater than 0-0")]
    [InlineData("xadd s * f v odd", "-ERR wrong number of arguments for 'xadd' command")]
    [InlineData("xadd s 1-2-* f v", "-ERR Invalid stream ID specified as stream command argument")]
    [InlineData("xadd s maxlen 1 limit 5 * f v", "-ERR syntax error, LIMIT cannot be used without the special ~ option")]
    [InlineData("xadd s nomkstream * f v", "$-1")]
    [InlineData("xgroup create s g bad mkstream", "-ERR Invalid stream ID specified as stream command argument")]
    [InlineData("xgroup create s", "-ERR wrong number of arguments for 'xgroup|create' command")]
    [InlineData("xsetid s 1", "-ERR no such key")]
    [InlineData("xtrim s maxlen 0", ":0")]
    public void A_command_that_adds_nothing_creates_no_stream(string command, string reply)
    {
        Assert.Equal(reply, _keys.Run(command));
        Assert.Equal(0, _keys.Count);
    }

    [Theory]
    [InlineData("xrange s 255 256", "255 256")]
    [InlineData("xrange s (255-0 + count 2", "256 257")]
    [InlineData("xrevrange s + - count 2", "300 299")]
    [InlineData("xrevrange s (3-0 -", "2 1")]
    [InlineData("xrange s 7 5", "")]
    public void Ranges_follow_the_order_of_ids(string command, string millis)
    {
        Fill(300);
        string[] ids = millis.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal($"*{ids.Length}" + string.Concat(ids.Select(id => $" *2 ${id.Length + 2} {id}-0 *2 $1 f $1 v")), _keys.Run(command));
    }

    [Fact]
    public void Read_leaves_out_streams_without_newer_entries()
    {
        Fill(2);
        Assert.Equal("*1 *2 $1 s *1 *2 $3 2-0 *2 $1 f $1 v", _keys.Run("xread streams missing s 0 1"));
        Assert.Equal("*-1", _keys.Run("xread block 5 streams s $"));
        _keys.Protocol = 3;
        Assert.Equal("%1 $1 s *1 *2 $3 1-0 *2 $1 f $1 v", _keys.Run("xread count 1 streams s 0"));
    }

    [Fact]
    public void Approximate_trimming_removes_whole_blocks_up_to_the_limit()
    {
        Fill(450);
        Assert.Equal(":0", _keys.Run("xtrim s maxlen ~ 351"));
        Assert.Equal(":30", _keys.Run("xtrim s minid 31"));
        Assert.Equal(":170", _keys.Run("xtrim s maxlen ~ 0 limit 200"));
        Assert.Equal(":100", _keys.Run("xtrim s minid ~ 350"));
        Assert.Equal(":150", _keys.Run("xtrim s maxlen ~ 0"));
    }

    [Fact]
    public void An_emptied_stream_keeps_its_last_id_and_frees_its_pages()
    {
        Fill(1000);
        _keys.Run("xtrim s maxlen 0");
        Assert.Equal(1, _keys.Count);
        Assert.Equal("$6 1000-1", _keys.Run("xadd s 1000-* f v"));
    }

    [Fact]
    public void A_bad_id_fails_a_deletion_before_any_entry_is_deleted()
    {
        Fill(2);
        Assert.StartsWith("-ERR Invalid stream ID", _keys.Run("xdel s 1 bad"));
        Assert.Equal(":1", _keys.Run("xdel s 1 1 3"));
        Assert.Equal(["xadd s", "xadd s", "xdel s"], _keys.Events);
    }

    private void Fill(int entries)
    {
        for (int i = 1; i <= entries; i++) _keys.Run($"xadd s {i} f v");
    }
}
