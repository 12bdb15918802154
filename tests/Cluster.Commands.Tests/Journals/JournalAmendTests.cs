using Cluster.Commands.Journals;

namespace Cluster.Commands.Tests;

public class JournalAmendTests
{
    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Values_that_return_below_the_highest_number_fill_small_nodes(bool descends)
    {
        const long first = 1L << 50;
        long[] numbers = [.. Enumerable.Sequence(first, first + 9999, 1)];
        Change([numbers[^1]], removes: false);
        foreach (long[] some in (descends ? Enumerable.Reverse(numbers) : numbers).Chunk(128)) Change(some, removes: false);
        Assert.InRange(_keys.Count, 10_000 * 300 / 2400, 10_000 * 300 / 500);

        var series = new Series(_keys.Keyspace);
        var page = new ByteBuffer();
        series.Open("p"u8, JournalKeys.All);
        series.Read(0, long.MaxValue, page, int.MaxValue);
        List<long> read = [];
        for (var entry = default(SeriesEntry); entry.End < page.Length; read.Add(entry.Number))
            entry = SeriesEntry.At(page.Span, entry.End);
        _keys.Keyspace.EndCommand();
        Assert.Equal(numbers, read);

        foreach (long[] some in numbers.Chunk(128)) Change(some, removes: true);
        Assert.Equal(0, _keys.Count);
    }

    [Fact]
    public void Events_return_only_before_the_oldest_one_that_the_caller_has_seen()
    {
        _keys.Run("journal.append p 0 a 3 1 0 x 2 0 y 3 0 z");
        _keys.Run("journal.delete p a 2");
        Assert.Equal(":0", _keys.Run("journal.amend p OLDEST 2 a 7 1 0 x"));
        Assert.Equal(":1", _keys.Run("journal.amend p OLDEST 3 a 7 1 0 x a 8 2 0 y"));
        Assert.Equal(":0", _keys.Run("journal.amend p HIGHEST 2 a 9 3 0 other"));
        Assert.Matches("(?s)x.*y.*z", _keys.Run("journal.read p ea 0 9"));
        Assert.Throws<CommandLimitException>(() => _keys.Run("journal.amend p HIGHEST 3 a 9 4 0 x b 10 1 0 x"));
    }

    [Fact]
    public void An_event_that_a_snapshot_includes_is_not_removed_and_a_removal_makes_its_writer_stale()
    {
        const string Retract = "journal.amend p HIGHEST 2 a 0 2 0  a 0 3 0 ";
        _keys.Run("journal.append p 0 a 2 1 0 kept 2 0 wrong");
        _keys.Run("journal.save p a 2 11 0 0 1 state");
        Assert.Equal(":0", _keys.Run(Retract));
        _keys.Run("journal.drop p a 2 11");
        Assert.Equal(":1", _keys.Run(Retract));
        Assert.DoesNotContain("wrong", _keys.Run("journal.read p ea 0 9") + _keys.Run($"journal.read p a 0 {long.MaxValue}"));
        Assert.StartsWith("*2 :0 ", _keys.Run("journal.append p 0 a NEXT 1 3 0 stale"));
        Assert.StartsWith("*1 ", _keys.Run("journal.append p 0 a NEXT 1 4 0 fresh"));
    }

    [Fact]
    public void A_snapshot_of_removed_events_is_refused_and_one_of_deleted_events_is_not()
    {
        _keys.Run("journal.append p 0 a 2 1 0 kept 2 0 wrong");
        _keys.Run("journal.save p a 2 10 0 0 2 first");
        Assert.Equal(":1", _keys.Run("journal.amend p HIGHEST 2 a 0 2 0  a 0 3 0 "));
        Assert.Throws<CommandLimitException>(() => _keys.Run("journal.save p a 2 10 0 1 2 second"));
        Assert.Throws<CommandLimitException>(() => _keys.Run("journal.save p a 2 11 0 0 1 stale"));
        Assert.Equal("+OK", _keys.Run("journal.save p a 3 12 0 0 1 restarted"));

        // These snapshots arrive after later persists and deletions.
        _keys.Run("journal.append p 0 b 4 1 0 w 2 0 x 3 0 y 4 0 z");
        _keys.Run("journal.delete p b 3");
        Assert.Equal("+OK", _keys.Run("journal.save p b 3 10 0 0 1 bridge"));
        Assert.Equal("+OK", _keys.Run("journal.save p b 1 11 0 0 1 superseded"));

        // A copied journal may lack the number after its snapshot.
        _keys.Run("journal.append p 0 c 1 12 0 x");
        Assert.Equal("+OK", _keys.Run("journal.save p c 10 10 0 0 1 copied"));
    }

    [Fact]
    public void Events_and_their_snapshot_go_only_while_that_is_the_newest_and_the_actor_has_not_persisted()
    {
        _keys.Run("journal.append p 0 a 2 1 0 kept 2 0 wrong");
        _keys.Run("journal.save p a 1 10 0 0 1 earlier");
        _keys.Run("journal.save p a 2 11 0 0 1 state");
        Assert.Equal(":0", _keys.Run("journal.amend p KEEP 2 10 a 0 2 0  a 0 3 0 "));
        Assert.Equal(":1", _keys.Run("journal.amend p KEEP 2 11 a 0 2 0  a 0 3 0 "));
        Assert.Equal(":0", _keys.Run("journal.amend p DROP 2 11 a 0 3 0 "));
        Assert.Contains("state", _keys.Run("journal.load p a 11 0"));
        Assert.Equal(":1", _keys.Run("journal.amend p DROP 3 11 a 0 4 0 "));
        Assert.DoesNotContain("state", _keys.Run("journal.load p a 11 0"));
        Assert.Contains("earlier", _keys.Run("journal.load p a 10 0"));
        Assert.StartsWith("*2 :0 ", _keys.Run("journal.append p 0 a NEXT 1 4 0 stale"));
    }

    [Fact]
    public void A_snapshot_returns_only_where_there_is_none_and_the_actor_has_not_begun_again()
    {
        Assert.Equal("+OK", _keys.Run("journal.savenx p a 5 11 0 0 1 old 0"));
        Assert.Equal("+OK", _keys.Run("journal.savenx p a 5 11 0 0 1 old 0"));
        Assert.Equal(":-1", _keys.Run("journal.savenx p a 5 12 0 0 1 other 0"));
        _keys.Run("journal.append p 0 b 1 1 0 x");
        Assert.Equal(":-1", _keys.Run("journal.savenx p b 5 11 0 0 1 old 0"));
    }

    [Fact]
    public void Events_after_a_drop_pass_the_offsets_of_a_clock_that_was_ahead()
    {
        long ahead = _keys.TimeOfDay + TimeSpan.MicrosecondsPerDay;
        _keys.Run($"journal.append p {ahead} a 1 1 0 x");
        for (int drop = 0; drop < 2; drop++)
        {
            _keys.Run("journal.claim p  d");
            Assert.Equal("*1 :0", _keys.Run("journal.erase 0 p"));
            _keys.Run("journal.claim p d ");
            Assert.Equal((1, "*1 :0"), (_keys.Count, _keys.Run("journal.partitions 0 p")));
        }

        _keys.Run("journal.append p 0 a 1 1 0 y");
        Assert.Equal($"*1 :{ahead + 4}", _keys.Run("journal.last a p"));
    }

    private void Change(long[] numbers, bool removes)
    {
        var open = new Series(_keys.Keyspace);
        open.Open("p"u8, JournalKeys.All);
        foreach (long number in numbers)
        {
            if (removes) open.Remove(number);
            else open.Set(number, new byte[290]);
        }

        open.Save();
        _keys.Keyspace.EndCommand();
    }
}
