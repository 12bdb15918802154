using Cluster.Commands.Scripting;

namespace Cluster.Commands.Tests;

public sealed class FunctionTests
{
    private const string Library = """
        #!lua name=queue
        redis.register_function('Push', function(keys, args) return redis.call('rpush', keys[1], unpack(args)) end)
        redis.register_function{function_name = 'peek', flags = {'no-writes'}, description = 'first',
          callback = function(keys, args) return redis.call(args[1], keys[1], 0) end}
        """;

    private readonly TestKeys _keys = new();

    public FunctionTests() => Assert.Equal("$5 queue", _keys.Run("FUNCTION", "LOAD", Library));

    [Fact]
    public void A_function_runs_in_an_engine_that_has_not_seen_it()
    {
        _keys.Keyspace.Scripts = new();
        Assert.Equal(":2", _keys.Run("FCALL push 1 l a b"));
        Assert.Equal("$1 a", _keys.Run("FCALL_RO PEEK 1 l lindex"));
    }

    [Fact]
    public void Only_a_function_without_the_flag_may_write()
    {
        Assert.StartsWith("-ERR Write commands are not allowed from read-only scripts.", _keys.Run("FCALL peek 1 l rpush"));
        Assert.Equal("-ERR Can not execute a script with write flag using *_ro command.", _keys.Run("FCALL_RO push 1 l a"));
    }

    [Theory]
    [InlineData("return 1", "Missing library metadata")]
    [InlineData("#!js name=queue\n", "Engine 'js' not found")]
    [InlineData("#!lua name=queue\nreturn", "No functions registered")]
    [InlineData("#!lua name=queue\nlocal", "Error compiling function: user_function:2: '<name>' expected near '<eof>'")]
    [InlineData("#!lua name=queue\nredis.call('ping')", "nonexistent global variable 'call'")]
    [InlineData("#!lua name=other\nredis.register_function('PUSH', function() end)", "Function PUSH already exists")]
    public void A_failed_load_changes_nothing(string source, string error)
    {
        long written = _keys.WrittenBytes;
        Assert.Contains(error, _keys.Run("FUNCTION", "LOAD", "REPLACE", source));
        Assert.Equal(written, _keys.WrittenBytes);
        Assert.Equal(":1", _keys.Run("FCALL push 1 l a"));
    }

    [Fact]
    public void A_library_that_loads_for_ever_is_stopped()
    {
        var limit = Assert.Throws<CommandLimitException>(() => _keys.Run("FUNCTION", "LOAD", "#!lua name=slow\nwhile true do end"));
        Assert.Equal("ERR FUNCTION LOAD timeout", limit.Message);
        Assert.Equal(":1", _keys.Run("FCALL push 1 l a"));
    }

    [Fact]
    public void Replacing_a_library_removes_its_old_functions()
    {
        _keys.Run("FUNCTION", "LOAD", "REPLACE", "#!lua name=queue\nredis.register_function('peek', function() return 7 end)");
        Assert.Equal("-ERR Function not found", _keys.Run("FCALL push 1 l a"));
        Assert.Equal(":7", _keys.Run("FCALL peek 0"));
        Assert.Equal("+OK", _keys.Run("FUNCTION DELETE queue"));
        Assert.Equal(0, _keys.Count);
    }

    [Fact]
    public void A_dump_restores_the_libraries_elsewhere()
    {
        var dump = new ArgumentList();
        dump.Add("FUNCTION"u8);
        dump.Add("DUMP"u8);
        var reply = new ReplyBuffer(_keys.Keyspace);
        CommandCall.Run(ScriptCommands.Function, dump.Arguments, _keys.Keyspace, 2, reply);
        string payload = TestKeys.Text(reply.Span[(reply.Span.IndexOf((byte)'\n') + 1)..^2]);

        var other = new TestKeys();
        Assert.Equal("-ERR DUMP payload version or checksum are wrong", other.Run("FUNCTION", "RESTORE", payload[1..]));
        Assert.Equal("+OK", other.Run("FUNCTION", "RESTORE", payload));
        Assert.Equal("-ERR Library queue already exists", other.Run("FUNCTION", "RESTORE", payload));
        Assert.Equal(
            "*1 *6 $12 library_name $5 queue $6 engine $3 LUA $9 functions *2 *6 $4 name $4 Push $11 description $-1 $5 flags *0 "
            + "*6 $4 name $4 peek $11 description $5 first $5 flags *1 +no-writes",
            other.Run("FUNCTION LIST LIBRARYNAME Q*"));
    }
}
