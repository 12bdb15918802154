namespace Cluster.Commands.Tests;

public sealed class LuaFidelityTests
{
    private readonly TestKeys _keys = new();

    public static TheoryData<string, string> RepliesOfRedis()
    {
        using var reader = new StreamReader(typeof(LuaFidelityTests).Assembly.GetManifestResourceStream("redis-replies.txt")!);
        var cases = new TheoryData<string, string>();
        foreach (string[] pair in reader.ReadToEnd().Split('\r', '\n').Where(line => line is not ("" or ['#', ..])).Chunk(2))
            cases.Add(pair[0], pair[1]);
        return cases;
    }

    [Theory]
    [MemberData(nameof(RepliesOfRedis))]
    public void A_script_gets_the_reply_that_Redis_gives(string script, string reply)
    {
        var printable = _keys.Run("EVAL", script, "0", "v").Select(next => next is >= ' ' and <= '~' ? $"{next}" : $"\\x{(int)next:x2}");
        Assert.Equal(reply, string.Concat(printable));
    }

    [Fact]
    public void An_error_names_its_line_also_after_a_shebang() =>
        Assert.StartsWith("-ERR user_script:4: late script: ", _keys.Run("EVAL", "#!lua\nlocal a = 1 ..\n'x'\nerror('late')", "0"));

    [Fact]
    public void Equal_tables_have_equal_encodings()
    {
        const string script = "local t = {} for _, name in ipairs(ARGV) do t[name] = 1 end return {cjson.encode(t), cmsgpack.pack(t)}";
        string reply = _keys.Run("EVAL", script, "0", "c", "a", "d", "b");
        Assert.StartsWith("""*2 $25 {"a":1,"b":1,"c":1,"d":1} """, reply);
        Assert.Equal(reply, new TestKeys().Run("EVAL", script, "0", "b", "d", "a", "c"));
    }

    [Fact]
    public void Options_and_seeds_end_with_their_run()
    {
        string seeded = _keys.Run("EVAL", "math.randomseed(1) return math.random(1e9)", "0");
        _keys.Run("EVAL", "cjson.encode_number_precision(2) redis.setresp(3) math.randomseed(1)", "0");
        Assert.NotEqual(seeded, _keys.Run("EVAL", "return math.random(1e9)", "0"));
        Assert.Equal("*2 $4 1234 $-1", _keys.Run("EVAL", "return {cjson.encode(1234), false}", "0"));
    }

    [Fact]
    public void A_client_of_RESP3_gets_its_types()
    {
        _keys.Protocol = 3;
        const string script = "redis.setresp(3) return {true, {double = 1.5}, {map = {a = 1}}, {set = {a = 1}}, {big_number = '7'}, "
            + "{verbatim_string = {format = 'md', string = 'x'}}}";
        Assert.Equal("*6 #t ,1.5 %1 $1 a :1 ~1 $1 a (7 =5 md :x", _keys.Run("EVAL", script, "0"));
    }
}
