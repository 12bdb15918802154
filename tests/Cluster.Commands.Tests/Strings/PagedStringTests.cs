using static Cluster.Commands.Tests.TestKeys;

namespace Cluster.Commands.Tests;

public sealed class PagedStringTests
{
    [Theory, InlineData(1, 2), InlineData(2, 3), InlineData(3, 4), InlineData(4, 5)]
    public void Strings_with_pages_reply_and_notify_like_whole_ones_and_leave_no_page_behind(int seed, int pageBits)
    {
        var random = new Random(seed);
        bool hasPages = true;
        var paged = new TestKeys { Keyspace = { StringPageBits = pageBits, KeepsStringsWhole = () => !hasPages } };
        var whole = Whole();
        for (int step = 0; step < Loops.Of(6000); step++)
        {
            hasPages = random.Next(20) > 0;
            string command = NextCommand(random, 48 << pageBits);
            Assert.Equal((step, command, whole.Run(command)), (step, command, paged.Run(command)));
            Assert.Equal((step, command, whole.Run("MGET a b c")), (step, command, paged.Run("MGET a b c")));
        }

        Assert.Equal(whole.Events, paged.Events);
        Assert.InRange(whole.Count, 0, 3);
        paged.Run("DEL a b c");
        paged.SweepMarkers();
        Assert.Equal(0, paged.Count);
    }

    [Fact]
    public void Writes_give_the_bytes_that_an_array_has()
    {
        var (keys, random) = (new TestKeys { Keyspace = { StringPageBits = 3 } }, new Random(5));
        byte[] model = [];
        for (int step = 0; step < Loops.Of(3000); step++)
        {
            if (step % 100 == 0) keys.Run("SET", "k", Text(model = Bytes(Letters(random, 400))));
            var (offset, text) = (random.Next(model.Length + 30), Letters(random, 40));
            Array.Resize(ref model, Math.Max(model.Length, offset + text.Length));
            Bytes(text).CopyTo(model, offset);
            keys.Run($"SETRANGE k {offset} {text}");
            Assert.Equal($"${model.Length} {Text(model)}", keys.Run("GET k"));
        }
    }

    [Theory]
    [InlineData("EXPIRE k 100", 100), InlineData("GETEX k EX 100", 100), InlineData("PERSIST k", 100), InlineData("RENAME k other", 100)]
    [InlineData("SETBIT k 4000000 1", 2200), InlineData("SETRANGE k 500000 abc", 2200), InlineData("APPEND k abc", 2200)]
    [InlineData("BITFIELD k SET u8 0 1 INCRBY u8 7000000 1", 4400), InlineData("SETRANGE k 60000000 x", 2200)]
    public void The_first_change_of_a_megabyte_writes_no_more_than_its_pages(string command, int bytesMax)
    {
        var keys = new TestKeys();
        keys.Run("SET", "k", new string('x', 1_000_000), "EX", "50");
        (keys = keys.Copy()).Run(command);
        Assert.InRange(keys.WrittenBytes, 1, bytesMax);
    }

    [Theory, InlineData("EXPIRE k 100"), InlineData("APPEND k y"), InlineData("RENAME k l")]
    public void A_string_that_was_stored_whole_is_written_only_once_more(string command)
    {
        var keys = Whole();
        keys.Run("SET", "k", new string('x', 20_000));
        (keys = keys.Copy()).Run(command);
        (keys = keys.Copy()).Run("EXPIRE k 5");
        keys.Run("EXPIRE l 5");
        Assert.InRange(keys.WrittenBytes, 1, 100);
    }

    [Theory, InlineData(1023, false), InlineData(1024, true), InlineData(6000, true)]
    public void A_string_gets_a_head_when_its_expiry_is_renewed_and_keeps_it(int length, bool isSplit)
    {
        var (keys, value) = (new TestKeys(), new string('x', length));
        keys.Run("SET", "k", value);
        keys.Run("EXPIRE k 100");
        Assert.Equal(1, keys.Count);
        keys.Run("EXPIRE k 200");
        (keys = keys.Copy()).Run("PERSIST k");
        keys.Run("EXPIRE k 300");
        Assert.Equal((isSplit, $"${length} {value}", ":300"), (keys.WrittenBytes < 100, keys.Run("GET k"), keys.Run("TTL k")));
    }

    [Fact]
    public void Comparisons_and_patterns_see_the_value_and_not_its_head()
    {
        var (keys, value) = (new TestKeys(), new string('x', 100_000));
        string[] commands =
            [$"SET k1 {value}", "RPUSH l 1", "SORT l GET k*", "SET x x", "LCS k1 x", $"SET k1 {value} IFEQ {value}", $"DELIFEQ k1 {value}"];
        Assert.Equal(["+OK", ":1", $"*1 $100000 {value}", "+OK", "$1 x", "+OK", ":1"], commands.Select(command => keys.Run(command)));
    }

    [Fact]
    public void A_base_that_is_overwritten_everywhere_is_deleted()
    {
        var keys = new TestKeys();
        keys.Run("SET", "k", new string('x', 100_000));
        for (int at = 0; at < 100_000; at += 1000) keys.Run($"SETRANGE k {at} y");
        Assert.InRange(keys.Stored.Sum(stored => stored.Value.Length), 100_000, 100_100);
    }

    [Fact]
    public void A_dense_HyperLogLog_writes_a_page_for_an_element()
    {
        var (paged, whole) = (new TestKeys(), Whole());
        foreach (string command in Enumerable.Range(0, 500).Select(i => i == 1 ? "PFDEBUG TODENSE k" : $"PFADD k {i}").Append("GET k"))
            Assert.Equal(whole.Run(command), paged.Run(command));
        Assert.InRange(paged.WrittenBytes, 1, 500 * 2200);
    }

    private static TestKeys Whole() => new() { Keyspace = { KeepsStringsWhole = static () => true } };

    private static string Letters(Random random, int lengthMax) => random.GetString("abcdefgh", 1 + random.Next(lengthMax));

    private static string NextCommand(Random random, int size)
    {
        var (key, other, at, bit) = ("abc"[random.Next(3)], "abc"[random.Next(3)], random.Next(size), random.Next(8 * size));
        string[] commands =
        [
            $"SET {key} {Letters(random, 2 * size)}", $"SET {key} {Letters(random, size)} GET KEEPTTL", $"GETDEL {key}", $"INCR {key}",
            $"APPEND {key} {Letters(random, size / 8)}", $"APPEND {key} ", $"SETRANGE {key} {at} {Letters(random, size / 2)}",
            $"SETRANGE {key} {at} ", $"SETBIT {key} {bit} {at % 2}", $"GETBIT {key} {bit}", $"STRLEN {key}", $"TYPE {key}",
            $"BITFIELD {key} SET i64 {bit} {-at} OVERFLOW FAIL INCRBY u3 {2 * bit} {at % 9} GET u31 {at}", $"BITCOUNT {key} {at} {bit} BIT",
            $"BITPOS {key} {bit % 2} {at}", $"BITOP XOR {key} {other} c", $"GETRANGE {key} {at - 9} {bit / 8 - 9}", $"TTL {key}",
            $"EXPIRE {key} {at - 5}", $"GETEX {key} EX {1 + at}", $"PERSIST {key}", $"RENAME {key} {other}", $"COPY {key} {other} REPLACE",
            $"DUMP {key}", $"HLEN {key}", $"PFCOUNT {key}", $"INCRBYFLOAT {key} 1", $"MSET {key} {Letters(random, size)} {other} 1",
            $"DIGEST {key}", $"DELEX {key} IFNE 1", $"SET {key} 1 IFEQ 1 GET",
        ];
        return commands[random.Next(commands.Length)];
    }
}
