using System.Text;
using Cluster.Commands.Dump;
using Cluster.Commands.Json;

namespace Cluster.Commands.Tests.Json;

public sealed class JsonCommandTests
{
    private const string Shop = """
        {"books":[{"title":"Dune","price":8.5,"tags":["sf"]},{"title":"emma","price":12,"isbn":null},{"title":"It's","price":30}],
         "limit":12,"pattern":"^D","a b":1,"a.b":2,"$x":3,"é":4,"":5}
        """;

    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData(" { \"a\" : [ 1 , { } ] }\n", """{"a":[1,{}]}""")]
    [InlineData("""{"b":1,"a":2,"\u0062":{"x":1,"x":2}}""", """{"b":{"x":2},"a":2}""")]
    [InlineData("""["\u00e9<\/\u0001\u000a\ud83d\ude00"]""", """["é</\u0001\n😀"]""")]
    [InlineData("[9223372036854775807,18446744073709551615,18446744073709551616]",
        "[9223372036854775807,18446744073709551615,1.8446744073709552e19]")]
    [InlineData("[1.0,1.50,1E2,-0,0.0,0.00001,0.000001,1e15,1e16,0.1e-6]",
        "[1.0,1.5,100.0,-0.0,0.0,0.00001,1e-6,1000000000000000.0,1e16,1e-7]")]
    [InlineData("[0.30000000000000004,5e-324,-1.7976931348623157e308]", "[0.30000000000000004,5e-324,-1.7976931348623157e308]")]
    public void A_document_reads_as_canonical_text(string given, string expected)
    {
        Assert.Equal("+OK", Run("JSON.SET", "k", "$", given));
        Assert.Equal(expected, Get("k"));
    }

    [Theory]
    [InlineData("$.books[?(@.price<$.limit)].title", """["Dune"]""")]
    [InlineData("$.books[?@.price >= 12 && !@.isbn].price", "[30]")]
    [InlineData("$.books[?(@.isbn == null || (@.price > 8 && @.price < 9))].price", "[8.5,12]")]
    [InlineData("""$.books[?(@.title =~ "(?i)^E\w+")].price""", "[12]")]
    [InlineData("$.books[?(@.title =~ $.pattern)].price", "[8.5]")]
    [InlineData("""$.books[?(@.title == 'It\'s')].price""", "[30]")]
    [InlineData("""$.books[?(@.title != "Dune" && @.title < "e")].price""", "[30]")]
    [InlineData("$.books[?(@.price == 12.0)].price", "[12]")]
    [InlineData("$..[?(@.tags[?(@ == 'sf')])].title", """["Dune"]""")]
    [InlineData("$.books[-2:].price", "[12,30]")]
    [InlineData("$.books[::2]['title', \"price\"]", """["Dune",8.5,"It's",30]""")]
    [InlineData("$.[\"books\"].[0].tags.*", """["sf"]""")]
    [InlineData("$['a b','a.b','$x','\\u00e9','']", "[1,2,3,4,5]")]
    [InlineData("books[1].title", "\"emma\"")]
    [InlineData("['a.b']", "2")]
    [InlineData("$x", "3")]
    [InlineData(".é", "4")]
    [InlineData("..price", "8.5")]
    public void A_path_finds(string path, string expected)
    {
        Run("JSON.SET", "k", ".", Shop);
        Assert.Equal(expected, Get("k", path));
    }

    [Theory]
    [InlineData("JSON.SET k $ {", "-ERR invalid JSON at line 1 column 2")]
    [InlineData("JSON.SET k $ 1,2", "-ERR invalid JSON at")]
    [InlineData("JSON.SET k $ ", "-ERR invalid JSON at")]
    [InlineData("JSON.SET k $ 1e999", "-ERR invalid JSON: the number at byte 0 is out of range")]
    [InlineData("JSON.SET k $ \"\\ud800\"", "-ERR invalid JSON: the string at byte 0 has half")]
    [InlineData("JSON.SET k $ \"\u00ff\"", "-ERR invalid JSON: it is not UTF-8")]
    [InlineData("JSON.SET k $ 1 NX XX", "-ERR syntax error")]
    [InlineData("JSON.SET new $.a 1", "-ERR new objects must be created at the root")]
    [InlineData("JSON.SET k $.list[5] 1", "-ERR array index out of range")]
    [InlineData("JSON.SET k $..none 1", "-ERR wrong static path")]
    [InlineData("JSON.SET text $ 1", "-WRONGTYPE")]
    [InlineData("JSON.MSET k $ 1 text $ 1", "-WRONGTYPE")]
    [InlineData("JSON.MSET k $ 1 new $.a 1", "-ERR new objects")]
    [InlineData("JSON.MSET k $ 1 new", "-ERR wrong number of arguments")]
    [InlineData("JSON.GET k $.a[", "-ERR invalid JSON path at byte 4: '$.a['")]
    [InlineData("JSON.GET k $..", "-ERR invalid JSON path")]
    [InlineData("JSON.GET k $[?(@.a==)]", "-ERR invalid JSON path")]
    [InlineData("JSON.GET k $[::0]", "-ERR invalid JSON path")]
    [InlineData("JSON.GET k .list .none", "-ERR Path '.none' does not exist")]
    [InlineData("JSON.NUMMULTBY k $.list[*] 1e308", "-ERR result is not a number")]
    [InlineData("JSON.NUMINCRBY k $.list[0] true", "-WRONGTYPE wrong type of value - expected number")]
    [InlineData("JSON.STRAPPEND k .list \"a\"", "-ERR Path '.list' does not exist or not a string")]
    [InlineData("JSON.ARRINSERT k $.list 3 1", "-ERR index out of bounds")]
    [InlineData("JSON.ARRAPPEND new $ 1", "-ERR could not perform this operation on a key that doesn't exist")]
    [InlineData("JSON.OBJLEN new $", "-ERR could not perform")]
    [InlineData("JSON.OBJLEN new", "$-1")]
    [InlineData("JSON.SET new $ 1 XX", "$-1")]
    [InlineData("JSON.MGET k text new .list", "*3 $5 [1,2] $-1 $-1")]
    [InlineData("JSON.GET k .list $.none", "$29 {\".list\":[[1,2]],\"$.none\":[]}")]
    [InlineData("JSON.GET k INDENT - NEWLINE / SPACE _ NOESCAPE", "$26 {/-\"list\":_[/--1,/--2/-]/}")]
    [InlineData("GET k", "-WRONGTYPE")]
    [InlineData("HGETALL k", "-WRONGTYPE")]
    [InlineData("TYPE k", "+ReJSON-RL")]
    [InlineData("OBJECT ENCODING k", "$3 raw")]
    [InlineData("SCAN 0 TYPE rejson-rl", "*2 $1 0 *1 $1 k")]
    public void A_command_replies_and_changes_nothing(string command, string expected)
    {
        _keys.Run("JSON.SET k $ {\"list\":[1,2]}");
        _keys.Run("SET text v");
        long written = _keys.WrittenBytes;
        Assert.StartsWith(expected, _keys.Run(command));
        Assert.Equal(written, _keys.WrittenBytes);
    }

    [Theory]
    [InlineData("9223372036854775806", "NUMINCRBY", "1", "9223372036854775807")]
    [InlineData("-9223372036854775808", "NUMINCRBY", "-1", "-9.223372036854776e18")]
    [InlineData("18446744073709551615", "NUMMULTBY", "18446744073709551615", "3.402823669209385e38")]
    [InlineData("1.5", "NUMMULTBY", "2", "3.0")]
    [InlineData("3", "NUMPOWBY", "39", "4052555153018976267")]
    [InlineData("2", "NUMPOWBY", "-1", "0.5")]
    public void Integers_stay_exact_within_64_bits(string number, string command, string operand, string expected)
    {
        Run("JSON.SET", "k", "$", number);
        Assert.EndsWith($" {expected}", Run($"JSON.{command}", "k", ".", operand));
    }

    [Fact]
    public void Writes_keep_the_expiry_time_and_send_their_events()
    {
        _keys.Run("JSON.MSET k $ [] k $ {} k $.a [1]");
        _keys.Run("EXPIRE k 100");
        string[] writes =
            ["SET k $ {\"a\":[true],\"b\":1} FPHA FP32", "TOGGLE k $..*", "DEL k $.none", "ARRPOP k .a", "FORGET k $.a", "MERGE k $ 1"];
        foreach (string write in writes) _keys.Run($"JSON.{write}");
        Assert.Equal(":100", _keys.Run("TTL k"));
        Assert.Equal(["json.set k", "json.toggle k", "json.arrpop k", "json.del k", "json.merge k"], _keys.Events[4..]);
    }

    [Fact]
    public void What_is_past_a_limit_is_refused()
    {
        string deepest = new string('[', JsonParser.DepthMax) + new string(']', JsonParser.DepthMax);
        string half = $"\"{new string('x', JsonParser.BytesMax / 2)}\"";
        Assert.Equal("+OK", Run("JSON.SET", "k", "$", deepest));
        Assert.Equal($"-{JsonParser.PastLimit}", Run("JSON.SET", "k", "$", $"[{deepest}]"));
        Assert.StartsWith("-ERR the filters of a JSON path have at most", Run("JSON.GET", "k", $"$[?{new string('(', 50_000)}"));
        Assert.Equal("+OK", Run("JSON.SET", "large", "$", half));
        foreach (string[] command in (string[][])[["JSON.ARRAPPEND", "k", "$", deepest], ["JSON.STRAPPEND", "large", half]])
        {
            Assert.Equal(JsonParser.PastLimit, Assert.Throws<CommandLimitException>(() => Run(command)).Message);
            _keys.Keyspace.Abandon();
        }
    }

    [Fact]
    public void Below_its_feature_level_no_document_is_created()
    {
        Run("JSON.SET", "k", "$", "1");
        string payload = TestKeys.Text(DumpWriter.Write(_keys.Keyspace, "k"u8));
        var older = new TestKeys { Keyspace = { Allows = _ => false } };
        string[][] commands =
            [["JSON.SET", "k", "$", "1"], ["JSON.MSET", "k", "$", "1"], ["JSON.MERGE", "k", "$", "1"], ["RESTORE", "k", "0", payload]];
        Assert.All(commands, command => Assert.StartsWith("-ERR JSON needs feature level 11", older.Run(command)));
        Assert.Equal(0, older.Count);
    }

    [Theory]
    [InlineData("JSON.SET k $.first \"a-much-longer-value\"")]
    [InlineData("JSON.SET k $.map.m5000.n 1234567")]
    [InlineData("JSON.SET k $.map.new {}")]
    [InlineData("JSON.MERGE k $ {\"map\":{\"m1\":null,\"m9\":{\"n\":0}}}")]
    [InlineData("JSON.DEL k $.list[0]")]
    [InlineData("JSON.ARRINSERT k $.list 1 \"x\"")]
    [InlineData("JSON.ARRAPPEND k $.list 1")]
    [InlineData("JSON.NUMINCRBY k $.list[5000].n 1")]
    [InlineData("JSON.STRAPPEND k $.text \"more\"")]
    [InlineData("JSON.GET k $.map.m7777 $.list[-2]")]
    [InlineData("JSON.STRLEN k $.text")]
    [InlineData("JSON.OBJLEN k $.map")]
    public void One_member_of_a_megabyte_costs_a_few_pages(string command)
    {
        var keys = Megabyte.Value.Copy();
        Assert.DoesNotMatch("^-", keys.Run(command));
        Assert.InRange(keys.PagesRead, 1, 24);
        Assert.InRange(keys.WrittenBytes, 0, 4000);
    }

    /// <summary>The first is what valkey-json gives for `{}`. The others are CBOR, written from RFC 8949 and RFC 8746.</summary>
    [Theory]
    [InlineData("03 05 02 7B7D", "{}")]
    [InlineData("03 05 C0 07", "7")]
    [InlineData("03 05 06 5B312E35305D", "[1.5]")]
    [InlineData("04 05 11 A2 6161 84 01 3863 F5 F6 620A22 82 F93E00 60", """{"a":[1,-100,true,null],"\n\"":[1.5,""]}""")]
    [InlineData("04 05 19 83 D855 44 CDCCCC3D D84D 44 FFFF0200 DA00010000 44 C03F80BF", "[[0.1],[-1,2],[1.5,-1.0]]")]
    [InlineData("04 05 02 4100", null)]
    [InlineData("03 05 01 7B", null)]
    public void A_payload_of_RedisJSON_is_restored(string value, string? expected)
    {
        var payload = new ByteBuffer();
        payload.Append(Convert.FromHexString($"078145E25238DF912C{value}00".Replace(" ", "")));
        DumpFormat.AppendFooter(keys: null, payload, DumpFormat.Redis4);
        string reply = _keys.Run("RESTORE", "k", "0", TestKeys.Text(payload.Span));
        Assert.Equal(expected is null ? $"-ERR Bad data format: {JsonDump.Rule}" : "+OK", reply);
        if (expected is not null) Assert.Equal(expected, Get("k"));
        if (expected is "{}" or "7") Assert.Equal(payload.Span, DumpWriter.Write(_keys.Keyspace, "k"u8));
    }

    private static Lazy<TestKeys> Megabyte { get; } = new(() =>
    {
        var (keys, numbers) = (new TestKeys(), Enumerable.Range(0, 10_000).ToList());
        string map = string.Join(',', numbers.Select(i => $"\"m{i}\":{{\"n\":{i},\"text\":\"some-words\"}}"));
        string list = string.Join(',', numbers.Select(i => $"{{\"n\":{i},\"text\":\"some-words\"}}"));
        keys.Run("JSON.SET", "k", "$", $$"""{"first":"a","map":{{{map}}},"list":[{{list}}],"text":"{{new string('x', 400_000)}}"}""");
        return keys;
    });

    private string Run(params string[] command) => _keys.Run([.. command.Select(word => TestKeys.Text(Encoding.UTF8.GetBytes(word)))]);

    private string Get(params string[] arguments) =>
        Encoding.UTF8.GetString(TestKeys.Bytes(Run(["JSON.GET", .. arguments]).Split(' ', 2)[1]));
}
