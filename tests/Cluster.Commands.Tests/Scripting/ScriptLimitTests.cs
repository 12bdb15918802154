namespace Cluster.Commands.Tests;

public sealed class ScriptLimitTests
{
    private readonly TestKeys _keys = new();

    [Theory]
    [InlineData("while true do end")]
    [InlineData("while true do pcall(function() while true do end end) end")]
    [InlineData("while true do xpcall(function() while true do end end, function() while true do end end) end")]
    [InlineData("while true do coroutine.resume(coroutine.create(function() while true do end end)) end")]
    [InlineData("local function f(n) for i = 1, n > 0 and 9 or 0 do coroutine.wrap(f)(n - 1) end end f(30)")]
    [InlineData("while true do redis.pcall('hset', 'h', 'f', 'v') end")]
    [InlineData("table.sort({1, 2, 3}, function() while true do end end)")]
    [InlineData("string.gsub('a', 'a', function() while true do end end)")]
    [InlineData("string.find(('a'):rep(200), ('a*'):rep(30) .. 'b')")]
    [InlineData("string.find(('a'):rep(2e5), ('a'):rep(1e5) .. 'b', 1, true)")]
    [InlineData("table.insert({}, -1e15, 1)")]
    [InlineData("loadstring('while true do end')()")]
    [InlineData("local s = ('a'):rep(1e6) while true do local t = s .. 'b' end")]
    [InlineData("local t = {} t[1], t[2] = t, t return t")]
    [InlineData("local t = {} for i = 1, 9 do t[i] = t end cmsgpack.pack(t)")]
    [InlineData("cjson.encode_sparse_array(false, 0) cjson.encode({[1e15] = 1})")]
    public void Nothing_in_a_script_swallows_or_delays_an_interruption(string script)
    {
        int checkpoints = 0;
        _keys.AtCheckpoint = () =>
        {
            if (++checkpoints == 20) throw new CommandInterruptedException();
        };
        Assert.Throws<CommandInterruptedException>(() => _keys.Run("EVAL", script, "0"));
        Assert.Equal(20, checkpoints);
        _keys.Keyspace.Abandon();
        Assert.Equal("$3 a-2", _keys.Run("EVAL", "return (('a b'):gsub(' b', '-' .. 4 / 2))", "0"));
    }

    [Theory]
    [InlineData("pcall(string.rep, 'abc', 1e18)")]
    [InlineData("local s = ('a'):rep(2e7) pcall(function() return s..s..s..s..s..s..s..s..s..s..s..s..s..s end)")]
    [InlineData("local s, t = ('a'):rep(2e7), {} for i = 1, 20 do t[i] = s:sub(i) end")]
    public void A_script_that_needs_too_much_memory_is_stopped(string script)
    {
        var limit = Assert.Throws<CommandLimitException>(() => _keys.Run("EVAL", script, "0"));
        Assert.Equal("ERR the script needs more than 256 MiB of memory", limit.Message);
        Assert.Equal(":1", _keys.Run("EVAL", "return collectgarbage('count') < 1024", "0"));
    }

    [Theory]
    [InlineData("local function f() return 1 + f() end f()", "stack overflow")]
    [InlineData("local function f() string.gsub('a', 'a', f) end f()", "stack overflow")]
    [InlineData("string.find(('a'):rep(9000), ('a?'):rep(9000))", "pattern too complex")]
    [InlineData("error(select(2, loadstring(('('):rep(1e5))))", "too many syntax levels")]
    [InlineData("cjson.decode_max_depth(1e9) cjson.decode(('['):rep(2e6))", "too many nested")]
    [InlineData("cjson.encode_max_depth(1e9) local t = {} t[1] = t cjson.encode(t)", "excessive nesting")]
    [InlineData("cmsgpack.unpack(('\\145'):rep(1e6))", "stack overflow")]
    [InlineData("local t = {} t[1] = t return t", "reached lua stack limit")]
    public void Deep_recursion_is_an_error(string script, string error) => Assert.Contains(error, _keys.Run("EVAL", script, "0"));

    [Fact]
    public void Scripts_see_only_these_globals()
    {
        const string script = "local t = {} for name in pairs(_G) do t[#t + 1] = name end table.sort(t) return {ok = table.concat(t, ' ')}";
        Assert.Equal(
            "+ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error gcinfo getmetatable ipairs load loadstring "
            + "math next os pairs pcall rawequal rawget rawset redis select server setmetatable string struct table tonumber tostring "
            + "type unpack xpcall",
            _keys.Run("EVAL", script, "0"));
    }

    [Fact]
    public void A_finalizer_never_runs() => Assert.Equal(":0", _keys.Run(
        "EVAL", "local n = 0 setmetatable({}, {__gc = function() n = 1 end}) collectgarbage() collectgarbage() return n", "0"));

    [Fact]
    public void A_shard_forgets_its_oldest_scripts()
    {
        string[] hashes = [.. Enumerable.Range(0, 4097).Select(number => _keys.Run("SCRIPT", "LOAD", $"return {number}")[4..])];
        Assert.StartsWith("-NOSCRIPT", _keys.Run("EVALSHA", hashes[0], "0"));
        for (int i = 1; i < 1100; i++) Assert.Equal($":{i}", _keys.Run("EVALSHA", hashes[i], "0"));
        Assert.Equal(":1", _keys.Run("EVALSHA", hashes[1], "0"));
        Assert.Equal("+OK", _keys.Run("SCRIPT FLUSH"));
        Assert.Equal(0, _keys.Count);
    }
}
