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

                Assert.Equal(("-ERR Bad data format", written), (reply, _keys.WrittenBytes));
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
    }

    private List<string> PartsOf(string key)
    {
        var parts = new List<string>();
        parts.Add(TestKeys.Text(DumpWriter.Write(_keys.Keyspace, TestKeys.Bytes(key), part => parts.Add(TestKeys.Text(part)))));
        _keys.Keyspace.EndCommand();
        return parts;
    }
}
