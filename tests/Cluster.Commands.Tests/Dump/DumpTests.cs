using Cluster.Commands.Dump;

namespace Cluster.Commands.Tests.Dump;

public class DumpTests
{
    // Payloads that Redis 7.2 has written.
    private const string Compressed = "AMMKQFACYWJh4EIBAWFiCwD9QuJ9TEFNzA==";
    private const string List = "EgECwy9AbxtvAAAABwCBYQLf+wLxiBMD8pDu/gTz////fwX0IBoIAAABAAAJ4EZ44DwAAUj/CwAuG7AzhPrhlg==";
    private const string Integers = "CxQEAAAAAwAAAP3///8FAAAAcBEBAAsA9G/ascs5trY=";
    private const string Set = "FAwMAAAAAgCBYQIBAf8LAOBA4DNXG7hI";
    private const string Hash = "EBERAAAABACBZgKBdgIBAQIB/wsAc5JPZKOUFhI=";
    private const string Scores = "ER0dAAAABgCBYgKELWluZgWBYQKDMS41BIFjAgMB/wsAQK94/DB5Fbg=";

    private const string Stream =
        "FQEQAAAAAAAAAAEAAAAAAAAAAT8/AAAAGAACAQEBAQGBYQIAAQIBAAEAAQEBBAEDAQEB3/8CgWICBAEAAQIB3/8CAgGBYwKBZAKBZQKBZgIIAf8CAwABAQIAAwEB"
        + "ZwIAAgIAAAAAAAAAAQAAAAAAAAAB8FSYrqIBAAABAAAAAAAAAAIAAAAAAAAAAPBUmK6iAQAAAQECbWXwVJiuogEAAPBUmK6iAQAAAgAAAAAAAAABAAAAAAAAAAEA"
        + "AAAAAAAAAgAAAAAAAAAACwCD/GgOIOGI1w==";

    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData(Compressed, "LCS k k LEN", ":80")]
    [InlineData(List, "LRANGE k 1 5", "*5 $2 -5 $4 5000 $6 -70000 $10 2147483647 $13 1099511627776")]
    [InlineData(Integers, "SMEMBERS k", "*3 $2 -3 $1 5 $5 70000")]
    [InlineData(Set, "SMISMEMBER k a 1 b", "*3 :1 :1 :0")]
    [InlineData(Hash, "HGETALL k", "*4 $1 f $1 v $1 1 $1 2")]
    [InlineData(Scores, "ZRANGE k 0 -1 WITHSCORES", "*6 $1 b $4 -inf $1 a $3 1.5 $1 c $1 3")]
    [InlineData(Stream, "XRANGE k - +", "*2 *2 $3 1-1 *2 $1 a $1 1 *2 $3 3-0 *4 $1 c $1 d $1 e $1 f")]
    [InlineData(Stream, "XPENDING k g", "*4 :2 $3 1-1 $3 2-0 *1 *2 $2 me $1 2")]
    public void A_payload_of_Redis_is_restored_and_survives_another_dump(string payload, string query, string expected)
    {
        Assert.Equal("+OK", _keys.Run("RESTORE", "k", "0", TestKeys.Text(Convert.FromBase64String(payload))));
        Assert.Equal(expected, _keys.Run(query));
        Assert.Equal("+OK", _keys.Run("RESTORE", "k", "0", PartsOf("k").Single(), "REPLACE"));
        Assert.Equal(expected, _keys.Run(query));
    }

    [Fact]
    public void Any_damage_under_a_valid_checksum_is_rejected_without_effect_or_gives_a_readable_key()
    {
        var random = new Random(1);
        int rejected = 0;
        foreach (string payload in (string[])[Compressed, List, Integers, Set, Hash, Scores, Stream])
        {
            for (int i = 0; i < 2000; i++)
            {
                var damaged = new ByteBuffer();
                damaged.Assign(Convert.FromBase64String(payload).AsSpan(..^DumpFormat.FooterBytes));
                if (i % 10 == 0) damaged.Truncate(random.Next(damaged.Length));
                else damaged.Span[random.Next(damaged.Length)] = (byte)random.Next(256);
                DumpFormat.AppendFooter(_keys.Keyspace, damaged);
                long written = _keys.WrittenBytes;
                string reply = _keys.Run("RESTORE", "k", "0", TestKeys.Text(damaged.Span), "REPLACE");
                if (reply == "+OK")
                {
                    Assert.Equal("+OK", _keys.Run("RESTORE", "again", "0", PartsOf("k").Single(), "REPLACE"));
                    continue;
                }

                Assert.Equal(("-ERR Bad data format", written), (reply.Split(':')[0], _keys.WrittenBytes));
                rejected++;
            }
        }

        Assert.InRange(rejected, 5000, 13_000);
    }

    [Fact]
    public void Restore_checks_the_key_the_time_and_the_checksum()
    {
        string payload = TestKeys.Text(Convert.FromBase64String(Hash));
        Assert.Equal("-ERR DUMP payload version or checksum are wrong", _keys.Run("RESTORE", "k", "0", payload.Replace('v', 'w')));
        Assert.Equal("-ERR Invalid TTL value, must be >= 0", _keys.Run("RESTORE", "k", "-1", payload));
        Assert.Equal("-ERR no such key", _keys.Run("RESTORE", "k", "0", payload, "APPEND"));
        Assert.Equal("+OK", _keys.Run("RESTORE", "k", $"{_keys.TimeOfDay / 1000 + 5}", payload, "ABSTTL"));
        Assert.Equal(_keys.ClusterTime + 5000, _keys.Find("k"u8).ExpiresAt);
        Assert.StartsWith("-BUSYKEY", _keys.Run("RESTORE", "k", "0", payload));
        Assert.Equal("-ERR Bad data format", _keys.Run("RESTORE", "k", "0", payload, "APPEND"));
        Assert.Equal("+OK", _keys.Run("RESTORE", "k", "1", payload, "ABSTTL", "REPLACE"));
        Assert.Equal(["restore k", "del k"], _keys.Events);
    }

    [Theory]
    [InlineData("RPUSH k v#", "LRANGE {0} 0 -1")]
    [InlineData("SADD k v#", "SORT {0} ALPHA")]
    [InlineData("HSET k f# v#", "HMGET {0} f1 f2500 f5000 f5001")]
    [InlineData("ZADD k #.5 v#", "ZRANGE {0} 0 -1 WITHSCORES")]
    [InlineData("XADD k #-1 f v#", "XINFO STREAM {0} FULL COUNT 0")]
    public void The_parts_of_a_large_collection_add_up_to_it(string add, string query)
    {
        for (int i = 1; i <= 5000; i++) _keys.Run(add.Replace("#", $"{i}"));
        if (add[0] == 'X')
        {
            _keys.Run("XGROUP CREATE k empty $");
            _keys.Run("XGROUP CREATE k g 0");
            _keys.Run("XGROUP CREATECONSUMER k g idle");
            _keys.Run("XREADGROUP GROUP g busy COUNT 4500 STREAMS k >");
            _keys.Run("XDEL k 7-1 5000-1");
        }

        var parts = PartsOf("k");
        Assert.InRange(parts.Count, 3, 10);
        foreach (string part in parts) Assert.Equal("+OK", _keys.Run("RESTORE", "c", "0", part, part == parts[0] ? "REPLACE" : "APPEND"));
        Assert.Equal(_keys.Run(query.Replace("{0}", "k")), _keys.Run(query.Replace("{0}", "c")));

        // DUMP.PART finds its place again from a cursor.
        for (long cursor = 0, count = 0; cursor != 0 || count == 0; count++)
        {
            string part = TestKeys.Text(DumpWriter.WritePart(_keys.Keyspace, "k"u8, ref cursor, bytes: 1 + count % 300));
            _keys.Keyspace.EndCommand();
            Assert.Equal("+OK", _keys.Run("RESTORE", "d", "0", part, count == 0 ? "REPLACE" : "APPEND"));
        }

        Assert.Equal(_keys.Run(query.Replace("{0}", "k")), _keys.Run(query.Replace("{0}", "d")));
    }

    [Theory]
    [InlineData("SET k v", 6)]
    [InlineData("ZADD k 1 v", 8)]
    [InlineData("XADD k 1 f v", 9)]
    [InlineData("XGROUP CREATE k g 0 MKSTREAM", 10)]
    public void A_payload_has_the_lowest_version_for_its_type_and_is_judged_by_its_type(string add, int version)
    {
        _keys.Run(add);
        byte[] payload = DumpWriter.Write(_keys.Keyspace, "k"u8).ToArray();
        _keys.Keyspace.EndCommand();
        Assert.Equal(version, DumpFormat.VersionOf(payload));
        Assert.Equal("+OK", RestoreAs(payload[0]));
        Assert.Equal("-ERR Bad data format: type 99 of RDB version 15 is not supported", RestoreAs(99));

        string RestoreAs(byte type)
        {
            var later = new ByteBuffer();
            later.Assign([type, .. payload[1..^DumpFormat.FooterBytes]]);
            DumpFormat.AppendFooter(keys: null, later, version: 15);
            return _keys.Run("RESTORE-ASKING", "k", "0", TestKeys.Text(later.Span), "REPLACE");
        }
    }

    [Theory, InlineData(1), InlineData(40), InlineData(3000)]
    public void A_restored_table_finds_and_frees_every_field_and_refuses_a_repeated_one(int count)
    {
        string[] fields = [.. Enumerable.Range(0, count).Select(i => $"field{i}")];
        Assert.Equal("-ERR Bad data format", Restore([.. fields, fields[0]]));
        Assert.Equal("+OK", Restore(fields));
        Assert.Equal(($":{count}", 0), (_keys.Run(["HDEL", "k", .. fields]), _keys.Count));

        string Restore(string[] names)
        {
            var value = new ValueEncoder();
            value.Begin(DumpType.Hash);
            foreach (var (index, name) in names.Index()) value.Element(TestKeys.Bytes(name), new byte[index % 300]);
            return _keys.Run("RESTORE", "k", "0", TestKeys.Text(value.EndPayload()));
        }
    }

    private List<string> PartsOf(string key)
    {
        var parts = new List<string>();
        parts.Add(TestKeys.Text(DumpWriter.Write(_keys.Keyspace, TestKeys.Bytes(key), part => parts.Add(TestKeys.Text(part)))));
        _keys.Keyspace.EndCommand();
        return parts;
    }
}
