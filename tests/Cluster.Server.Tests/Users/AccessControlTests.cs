using Cluster.Server.Tests.Support;
using Cluster.Server.Users;
using Xunit;

namespace Cluster.Server.Tests.Users;

public class AccessControlTests
{
    private const string NoKey = "-NOPERM No permissions to access a key";

    [Theory]
    [InlineData("+@all ~*", "FLUSHALL", true)]
    [InlineData("+@all -@dangerous ~*", "FLUSHALL", false)]
    [InlineData("+@all -@dangerous ~*", "CLUSTER FORGET n1", false)]
    [InlineData("+@all -@admin ~*", "CLUSTER REPLSLOT LIST", false)]
    [InlineData("+@all -@admin ~*", "CLUSTER SLOTS", true)]
    [InlineData("+@all -@admin ~*", "ACL SETUSER app +@all", false)]
    [InlineData("+@connection", "CLUSTER POLICY all", true)]
    [InlineData("+@read ~*", "HGET k f", true)]
    [InlineData("+@read ~*", "HSET k f v", false)]
    [InlineData("+@write ~*", "EVAL x 0", false)]
    [InlineData("+@all -@hash +hget ~*", "HGET k f", true)]
    [InlineData("+hget -@hash ~*", "HGET k f", false)]
    [InlineData("+client|id", "client ID", true)]
    [InlineData("+client -client|kill", "CLIENT KILL ID 1", false)]
    [InlineData("+select|0", "SELECT 0", true)]
    [InlineData("+select|0", "SELECT 1", false)]
    [InlineData("", "HELLO", true)]
    [InlineData("+@all ~a*", "MGET a1 a2", true)]
    [InlineData("+@all ~a*", "MGET a1 b", false)]
    [InlineData("+@all ~a*", "OBJECT ENCODING b", false)]
    [InlineData("+@all ~a*", "XREAD COUNT 1 STREAMS a b 0 0", false)]
    [InlineData("+@all ~a*", "ZUNIONSTORE a 2 a b", false)]
    [InlineData("+@all %R~r %W~w", "COPY r w", true)]
    [InlineData("+@all %R~r %W~w", "COPY w r", false)]
    [InlineData("+@all %W~w", "SET w 1", true)]
    [InlineData("+@all %W~w", "SET w 1 GET", false)]
    [InlineData("+@all %W~w", "LPOP w", false)]
    [InlineData("+@all %W~w", "EXISTS w", true)]
    [InlineData("+@all %R~r", "BITFIELD r GET u4 0", true)]
    [InlineData("+@all %R~r", "BITFIELD r GET u4 0 SET u4 0 1", false)]
    [InlineData("(+@all %R~r) (+@all %W~w)", "GET r", true)]
    [InlineData("(+@all %R~r) (+@all %W~w)", "COPY r w", false)]
    [InlineData("+@all ~l", "SORT l BY nosort", true)]
    [InlineData("+@all ~l", "SORT l BY w*", false)]
    [InlineData("+@all ~l", "SORT l GET secret", false)]
    [InlineData("+@all ~l", "SORT l STORE other", false)]
    [InlineData("+@all %R~*", "SORT l BY w* GET o*", true)]
    [InlineData("+@all &news.*", "PUBLISH news.a x", true)]
    [InlineData("+@all &news.*", "SPUBLISH news.a x", true)]
    [InlineData("+@all &news.*", "SUBSCRIBE news.a other", false)]
    [InlineData("+@all &news.*", "PSUBSCRIBE news.*", true)]
    [InlineData("+@all &news.*", "PSUBSCRIBE news.a*", false)]
    public async Task Rules_decide_as_in_Redis(string rules, string command, bool isAllowed)
    {
        await using var client = new RespClient(new FakeShards());
        Assert.Equal("+OK", await client.CallAsync($"ACL SETUSER app {rules}".Split(' ')));
        Assert.StartsWith(isAllowed ? "+OK" : "$", await client.CallAsync($"ACL DRYRUN app {command}".Split(' ')));
    }

    [Theory, InlineData("ACL SETUSER app on"), InlineData("CONFIG SET timeout 9")]
    public async Task A_transaction_that_changes_what_the_cluster_keeps_does_nothing(string change)
    {
        await using var node = new OneNode();
        node.Services.Config.Share = _ => throw new InvalidOperationException("the change was sent");
        foreach (string command in new[] { "MULTI", change, "INCR a" }) await node.CallAsync(command);
        Assert.EndsWith("send that command before MULTI", await node.CallAsync("EXEC"));
        Assert.Equal(":0", await node.CallAsync("EXISTS a"));
    }

    [Theory]
    [InlineData("READWRITE")]
    [InlineData("READONLY")]
    public async Task A_denial_that_a_script_hides_is_logged_once(string mode)
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync("+@all ~a");
        await app.CallAsync(mode);
        Assert.Equal(":1", await app.CallAsync("EVAL_RO", "redis.pcall('get', 'b') return 1", "0"));
        Assert.Contains("count|:1|$6|reason|$3|key|$7|context|$3|lua|$6|object|$1|b|$8|username|$3|app|", await node.CallAsync("ACL LOG"));
    }

    [Theory]
    [InlineData("+nothing", "Unknown command or category")]
    [InlineData("+@nothing", "Unknown command or category")]
    [InlineData("+config|nothing", "Unknown command or category")]
    [InlineData("-get|k", "Unknown command or category")]
    [InlineData("+config|get|save", "first-arg of a subcommand")]
    [InlineData("%~k", "Syntax error")]
    [InlineData("~a\nb", "Syntax error")]
    [InlineData("~* ~k", "after the * pattern")]
    [InlineData("#abc", "exactly 64 characters")]
    [InlineData("<never", "does not exist")]
    [InlineData("(+get", "Unmatched parenthesis")]
    public async Task An_invalid_rule_changes_nothing(string rules, string reason)
    {
        await using var client = new RespClient(new FakeShards());
        Assert.Contains(reason, await client.CallAsync($"ACL SETUSER app on {rules}".Split(' ')));
        Assert.Equal("$-1", await client.CallAsync("ACL", "GETUSER", "app"));
    }

    [Fact]
    public async Task A_user_needs_its_password_and_must_be_on()
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync("+@all");
        Assert.StartsWith("-WRONGPASS", await app.CallAsync("AUTH", "app", "other"));
        Assert.Equal("$3|app", await app.CallAsync("ACL", "WHOAMI"));
        await node.CallAsync("ACL SETUSER app off");
        Assert.StartsWith("-WRONGPASS", await node.Connect().CallAsync("AUTH", "app", "secret"));

        await node.CallAsync("CONFIG SET requirepass master");
        Assert.Equal("*0", await node.CallAsync("CONFIG GET requirepass"));
        Assert.Equal("+RESET", await app.CallAsync("RESET"));
        Assert.StartsWith("-NOAUTH", await app.CallAsync("GET", "k"));
        Assert.Equal("+OK", await app.CallAsync("AUTH", "master"));
        Assert.Null(node.Services.Access.Default.Restrictions);
    }

    [Fact]
    public async Task A_denied_command_has_no_effect_and_is_logged()
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync("+set ~a*");
        Assert.Equal("+OK", await app.CallAsync("SET", "a", "1"));
        for (int i = 0; i < 2; i++) Assert.Equal(NoKey, await app.CallAsync("SET", "b", "1"));
        Assert.Equal("-NOPERM User app has no permissions to run the 'get' command", await app.CallAsync("GET", "a"));
        Assert.Equal(":1", await node.CallAsync("EXISTS a b"));
        string log = await node.CallAsync("ACL LOG");
        Assert.Contains("count|:2|$6|reason|$3|key|$7|context|$8|toplevel|$6|object|$1|b|$8|username|$3|app", log);
        Assert.Contains("acl_access_denied_key:2|", await node.CallAsync("INFO stats"));
    }

    [Fact]
    public async Task A_transaction_is_checked_when_it_is_queued_and_again_at_EXEC()
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync("+@all ~a ~b");
        await app.CallAsync("MULTI");
        Assert.Equal(NoKey, await app.CallAsync("SET", "c", "1"));
        Assert.StartsWith("-EXECABORT", await app.CallAsync("EXEC"));

        foreach (string command in (string[])["MULTI", "SET a 1", "SET b 1"]) await app.CallAsync(command.Split(' '));
        await node.CallAsync("ACL SETUSER app resetkeys ~a");
        Assert.StartsWith("*2|+OK|-NOPERM ACLs rules changed", await app.CallAsync("EXEC"));
        Assert.Equal(":1", await node.CallAsync("EXISTS a b c"));
    }

    [Fact]
    public async Task A_script_has_the_permissions_of_its_caller()
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync("+@scripting +@transaction +set ~a* (+get ~b*)");
        const string script = "return redis.call(unpack(ARGV))";
        Assert.Equal("+OK", await app.CallAsync("EVAL", script, "0", "set", "a", "1"));
        Assert.Equal("$-1", await app.CallAsync("EVAL", script, "0", "get", "b"));
        Assert.StartsWith("-ERR ACL failure in script: No permissions to access", await app.CallAsync("EVAL", script, "0", "get", "a"));
        Assert.Contains("to run the 'del' command", await app.CallAsync("EVAL", script, "0", "del", "a"));
        Assert.Equal("$-1", await app.CallAsync("EVAL", "return redis.acl_check_cmd('del', 'a')", "0"));
        await app.CallAsync("MULTI");
        await app.CallAsync("EVAL", script, "0", "del", "a");
        Assert.StartsWith("*1|-ERR ACL failure in script", await app.CallAsync("EXEC"));
        Assert.Equal(":1", await node.Admin.CallAsync("EVAL", script, "0", "del", "a"));
    }

    [Fact]
    public async Task Connections_end_with_their_user_and_subscribers_with_their_channel()
    {
        await using var node = new OneNode();
        var subscriber = await node.ConnectAsAppAsync("+@all &a &b");
        var other = await node.ConnectAsAppAsync("+@all &a &b");
        await subscriber.CallAsync("SUBSCRIBE", "a");
        await other.CallAsync("SUBSCRIBE", "b");
        await node.CallAsync("ACL SETUSER app resetchannels &b");
        await subscriber.Ended;
        Assert.Equal(":1", await node.CallAsync("PUBLISH b x"));
        Assert.Equal(":1", await node.CallAsync("ACL DELUSER app"));
        await other.Ended;
    }

    [Fact]
    public void The_description_of_a_user_reads_back_as_the_same_user()
    {
        var access = new AccessControl([]);
        Assert.Null(access.Set("app", "on >p %R~a %W~a %W~b &c +@all -@hash +hget -@hash -debug (+get ~d )".Split(' ')));
        string line = access.All[0].ToString();
        Assert.EndsWith(" ~a %W~b resetchannels &c +@all +hget -@hash -debug (~d resetchannels -@all +get)", line);
        var other = new AccessControl([]);
        Assert.Null(other.Set("app", line.Split(' ')[2..]));
        Assert.Equal(line, other.All[0].ToString());
        Assert.NotNull(other.Authenticate("app"u8, "p"u8));
    }

    [Theory]
    [InlineData("+@write", "PUBLISH news x", false)]
    [InlineData("+@all -@write", "PUBLISH news x", true)]
    [InlineData("+@connection", "TIME", false)]
    public async Task A_command_has_the_same_categories_in_a_script(string rules, string command, bool isAllowed)
    {
        await using var node = new OneNode();
        var app = await node.ConnectAsAppAsync($"&* {rules} +eval");
        string direct = await app.CallAsync(command.Split(' '));
        string scripted = await app.CallAsync(["EVAL", "return redis.call(unpack(ARGV))", "0", .. command.Split(' ')]);
        Assert.Equal((isAllowed, isAllowed), (direct[0] != '-', scripted[0] != '-'));
    }

    [Theory]
    [InlineData("eval")]
    [InlineData("evalsha")]
    [InlineData("fcall")]
    public async Task A_command_that_runs_a_script_is_not_described_as_a_write(string command)
    {
        await using var client = new RespClient(new FakeShards());
        string[] words = (await client.CallAsync("COMMAND", "INFO", command)).Split('|');
        Assert.Contains("+@scripting", words);
        Assert.Empty(words.Intersect(["+write", "+@write"]));
    }
}
