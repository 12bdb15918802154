using Cluster.Commands.Dump;

namespace Cluster.Commands.Tests.Streams;

/// <summary>What the twins cannot compare with Redis: times, costs, parts of payloads, and the feature level.</summary>
public sealed class QueueOptionTests
{
    private readonly TestKeys _keys = new();

    [Fact]
    public void A_claim_takes_released_entries_then_the_longest_idle_and_then_new_ones()
    {
        Deliver(_keys, entries: 4);
        _keys.TimeOfDay += 500_000;
        _keys.Run("XCLAIM s g c 0 1 JUSTID");
        _keys.Run("XNACK s g SILENT IDS 1 4");
        _keys.Run("XADD s 5 f v");
        _keys.TimeOfDay += 100_000;

        Assert.Equal(
            $"*1 *2 $1 s *4 {Entry(4)} :1700000000600 :0 {Entry(2)} :600 :1 {Entry(3)} :600 :1 {Entry(5)} :0 :0",
            _keys.Run("XREADGROUP GROUP g d CLAIM 600 STREAMS s >"));

        static string Entry(int id) => $"*4 $3 {id}-0 *2 $1 f $1 v";
    }

    [Theory, InlineData(1000, 700), InlineData(300, null)]
    public void A_claim_that_waits_says_when_an_entry_will_be_idle(long minIdle, int? idleIn)
    {
        Deliver(_keys, entries: 1);
        _keys.TimeOfDay += 300_000;
        _keys.Keyspace.Wait = new WaitRequest();
        _keys.Run($"XREADGROUP GROUP g d BLOCK 0 CLAIM {minIdle} STREAMS s >");
        Assert.Equal(idleIn, _keys.Keyspace.Wait.Terms?.Claim?.IdleIn);
    }

    [Theory, InlineData("XLEN s"), InlineData("XTRIM s MAXLEN 0")]
    public void After_its_first_call_a_claim_reads_few_pages_however_many_entries_are_pending(string change)
    {
        Deliver(_keys, entries: 5000);
        _keys.Run(change);
        _keys.Run("XREADGROUP GROUP g d COUNT 1 CLAIM 0 STREAMS s >");
        var cold = _keys.Copy();
        cold.Run("XREADGROUP GROUP g d COUNT 1 CLAIM 0 STREAMS s >");
        Assert.InRange(cold.PagesRead, 1, 40);
    }

    [Fact]
    public void A_pending_entry_that_is_trimmed_and_added_again_can_be_claimed()
    {
        Deliver(_keys, entries: 1);
        _keys.Run("XTRIM s MAXLEN 0");
        Assert.Equal("*-1", _keys.Run("XREADGROUP GROUP g d CLAIM 0 STREAMS s >"));
        _keys.Run("XSETID s 0");
        _keys.Run("XADD s 1 f again");
        Assert.Contains("again", _keys.Run("XREADGROUP GROUP g d CLAIM 0 STREAMS s >"));
    }

    [Fact]
    public void An_idempotent_ID_counts_for_exactly_its_time_and_later_additions_free_it()
    {
        string first = _keys.Run("XADD s MAXLEN 0 IDMP p a * f v");
        for (int producer = 0; producer < 300; producer++) _keys.Run($"XADD s MAXLEN 0 IDMP other{producer} a * f v");
        _keys.TimeOfDay += 99_999_000;
        Assert.Equal(first, _keys.Run("XADD s MAXLEN 0 IDMP p a * f v"));
        Assert.Contains("pids-tracked :301 $12 iids-tracked :301 ", _keys.Run("XINFO STREAM s"));

        _keys.TimeOfDay += 1000;
        Assert.Contains("pids-tracked :0 $12 iids-tracked :0 ", _keys.Run("XINFO STREAM s"));
        Assert.NotEqual(first, _keys.Run("XADD s MAXLEN 0 IDMP p a * f v"));
        _keys.TimeOfDay += 100_000_000;
        for (int i = 0; i < 100; i++) _keys.Run("XADD s MAXLEN 0 * f v");
        Assert.Equal(1, _keys.Count);
    }

    [Fact]
    public void The_parts_of_a_payload_keep_the_released_entries_in_order_and_the_idempotent_IDs()
    {
        Deliver(_keys, entries: 60);
        _keys.Run("XCFGSET s IDMP-MAXSIZE 20");
        for (int i = 0; i < 50; i++) _keys.Run($"XNACK s g FAIL IDS 1 {1 + i * 7 % 60}");
        for (int i = 0; i < 90; i++) _keys.Run($"XADD s IDMP p{i % 3} {i} * f v");

        for (long cursor = 0, count = 0; cursor != 0 || count == 0; count++)
        {
            string part = TestKeys.Text(DumpWriter.WritePart(_keys.Keyspace, "s"u8, ref cursor, bytes: 1 + count % 100));
            _keys.Keyspace.EndCommand();
            Assert.Equal("+OK", _keys.Run("RESTORE", "t", "0", part, count == 0 ? "REPLACE" : "APPEND"));
        }

        string[] queries = ["XINFO STREAM @ FULL COUNT 0", "XREADGROUP GROUP g d CLAIM 9 STREAMS @ >", "XADD @ IDMP p2 89 * f v"];
        foreach (string query in queries)
            Assert.Equal(_keys.Run(query.Replace('@', 's')), _keys.Run(query.Replace('@', 't')).Replace("$1 t ", "$1 s "));
    }

    [Theory]
    [InlineData("XREADGROUP GROUP g d CLAIM 0 STREAMS s >"), InlineData("XNACK s g FAIL IDS 1 1"), InlineData("XADD s IDMPAUTO p * f v")]
    [InlineData("XCFGSET s IDMP-MAXSIZE 5"), InlineData("XIDMPRECORD s p a 1")]
    public void Below_its_feature_level_no_option_is_stored_by_its_command_or_by_a_payload(string command)
    {
        Deliver(_keys, entries: 1);
        var old = _keys.Copy();
        old.Keyspace.Allows = static _ => false;
        Assert.Contains("needs feature level 11", Assert.Throws<CommandLimitException>(() => old.Run(command)).Message);
        Assert.Equal(0, old.WrittenBytes);
        old.Keyspace.Abandon();

        _keys.Run(command);
        string[] restore = ["RESTORE", "t", "0", TestKeys.Text(DumpWriter.Write(_keys.Keyspace, "s"u8))];
        if (command.Contains("CLAIM")) Assert.Equal("+OK", old.Run(restore));
        else Assert.Throws<CommandLimitException>(() => old.Run(restore));
    }

    private static void Deliver(TestKeys keys, int entries)
    {
        for (int i = 1; i <= entries; i++) keys.Run($"XADD s {i} f v");
        keys.Run("XGROUP CREATE s g 0");
        keys.Run("XREADGROUP GROUP g c STREAMS s >");
    }
}
