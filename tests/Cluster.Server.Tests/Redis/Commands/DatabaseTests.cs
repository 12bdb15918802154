using System.Text;
using Cluster.Commands.Placement;
using Cluster.Server.Tests.Support;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Records;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>Commands and replies are separated by commas. Replies of OK and QUEUED are left out.</summary>
public sealed class DatabaseTests : NodeClients
{
    private static readonly string Members = string.Join(' ', Enumerable.Range(0, 2000));

    [Theory]
    [InlineData("SET k a,SELECT 1,GET k,SET k b,APPEND k c,GETRANGE k 1 1,MGET k x,SELECT 0,GET k", "$-1,:2,c,bc $-1,a")]
    [InlineData("RPUSH k a,RPUSH k b,SELECT 15,RPUSH k c,RPUSH k d,SELECT 0,RPUSH k e", ":1,:2,:1,:2,:3")]
    [InlineData("SET a 1,SELECT 1,SET b 1,DBSIZE,KEYS *,SCAN 0 MATCH b,RANDOMKEY,DEL a b,RESET,GET a", ":1,b,0 b,b,:1,+RESET,1")]
    [InlineData("SET a 1,SELECT 1,SET b 1,READONLY,DEL x,WAIT 0 0,MGET a b,DBSIZE,SCAN 0,TYPE b", ":0,:0,$-1 1,:1,0 b,+string")]
    [InlineData("MULTI,SET a 0,SELECT 2,SET b 2,KEYS *,DBSIZE,EXEC,GET b", "+OK +OK +OK b :1,2")]
    [InlineData("SET a 1,SET b 1 PXAT 1,MULTI,DEL a,RANDOMKEY,SET c 1,RANDOMKEY,EXEC,RANDOMKEY", ":1 $-1 +OK c,c")]
    [InlineData("SET k 0,MULTI,SELECT 2,DISCARD,GET k", "0")]
    [InlineData("SET k 0,SELECT 1,SET k 1,FLUSHDB,DBSIZE,SET k 2,GET k,SELECT 0,GET k", ":0,2,0")]
    [InlineData("SET k 0,COPY k k DB 1,FLUSHDB,GET k,SET n 1,KEYS *,SELECT 1,KEYS *,FLUSHALL,DBSIZE,SELECT 0,DBSIZE", ":1,$-1,n,k,:0,:0")]
    [InlineData("SET k 0,COPY k k DB 1,MULTI,FLUSHDB,SELECT 1,DBSIZE,SELECT 0,FLUSHALL,EXEC,SELECT 1,DBSIZE", ":1,+OK +OK :1 +OK +OK,:0")]
    [InlineData("SET k v EXAT 9999999999,MOVE k 3,MOVE k 3,SELECT 3,EXPIRETIME k,MOVE k 0,SELECT 0,GET k", ":1,:0,:9999999999,:1,v")]
    [InlineData("SET k a,COPY k k DB 1,SET k b,MOVE k 1,COPY k k DB 1,COPY k k DB 1 REPLACE,SELECT 1,GET k", ":1,:0,:0,:1,b")]
    [InlineData("SADD s MANY,COPY s s DB 1,MOVE s 2,SELECT 1,DEL s,SELECT 2,SISMEMBER s 1999", ":2000,:1,:1,:1,:1")]
    [InlineData("SET k a,SWAPDB 0 1,GET k,SET k b,SELECT 1,GET k,MULTI,SWAPDB 0 1,APPEND k c,EXEC,GET k", "$-1,a,+OK :2,bc")]
    [InlineData("RPUSH l MANY,LPOP l,SWAPDB 0 1,LPOP l,SELECT 1,LPOP l", ":2000,0,$-1,1")]
    [InlineData("SET w1 a,SELECT 1,SET w1 b,RPUSH l 1,SORT l GET w*", ":1,b")]
    [InlineData("SET k v,MOVE k 16,SELECT 16", "-ERR DB index is out of range,-ERR DB index is out of range")]
    public async Task Each_database_has_its_own_keys(string commands, string replies) => Assert.Equal(replies, await SayAsync(commands));

    [Fact]
    public async Task A_script_begins_in_the_database_of_its_client_and_its_SELECT_ends_with_it()
    {
        const string script = "EVAL \"redis.call('rpush','k','a') redis.call('select',2) return redis.call('rpush','k','a','b')\" 1 k";
        Assert.Equal(["+OK", ":2", ":4", ":2"], await RunAsync(Main, "SELECT 1", script, script, "LLEN k"));
    }

    [Theory]
    [InlineData("SET k v", "SET k w,FLUSHDB,SWAPDB 2 3", true)]
    [InlineData("SET k v", "SELECT 1,SET k w", false)]
    [InlineData("SET k v", "SELECT 1,FLUSHDB", false)]
    [InlineData("SET k v", "SWAPDB 1 2,SWAPDB 1 2", false)]
    [InlineData("SET x v", "SELECT 1,FLUSHDB,SWAPDB 1 2", true)]
    [InlineData("SET x v", "SELECT 1,FLUSHDB,SET k v", false)]
    [InlineData("SET x v", "SET k v,SWAPDB 0 1", false)]
    [InlineData("SET x v", "SET k v,MOVE k 1", false)]
    public async Task A_watch_stays_with_its_database(string before, string meanwhile, bool runs)
    {
        var client = await ConnectAsync("SELECT 1", before, "WATCH k", "SELECT 5");
        await SayAsync(meanwhile);
        Assert.Equal(runs ? ":1" : "*-1", await SayAsync("MULTI,INCR n,EXEC", client));
    }

    [Theory]
    [InlineData("RPUSH k other,SELECT 1,RPUSH k a")]
    [InlineData("RPUSH k a,SWAPDB 0 1")]
    [InlineData("RPUSH k a,MOVE k 1")]
    [InlineData("SELECT 1,SET x 1,FLUSHDB,SWAPDB 1 2,RPUSH k a")]
    public async Task A_waiting_client_stays_with_its_database(string changes)
    {
        var client = await ConnectAsync("SELECT 1");
        await client.SendAsync("BLPOP k 0\r\n");
        await UntilAsync(() => Main.Services.Clients.All.Any(session => session.Connection?.Blocked?.IsWaiting == true));
        await SayAsync(changes);
        Assert.Equal(["k a"], await WordsAsync(client));
    }

    [Fact]
    public async Task Flushes_outnumber_the_spaces_and_leave_no_key_or_page()
    {
        await SayAsync("SET kept 1,SELECT 1,SADD s MANY");
        Assert.All((await SayAsync(string.Join(',', Enumerable.Repeat("INCR n,FLUSHDB", 600)))).Split(','), one => Assert.Equal(":1", one));
        await UntilAsync(() => Shards.StoreOf(0) is { Count: 1, MarkerCount: 0, PageCount: 1 });
        Assert.Equal("kept", await SayAsync("SELECT 0,KEYS *"));
    }

    [Fact]
    public async Task No_name_reaches_a_key_of_another_database_or_the_table()
    {
        await SayAsync("SELECT 2,SET k secret,SWAPDB 1 2,SELECT 0,RPUSH l k");
        string stored = Encoding.Latin1.GetString(new SpaceKeys().Of(2, "k"u8));
        foreach (string name in new[] { stored, Encoding.Latin1.GetString(DatabaseEntry.KeyOf(1).Span) })
        {
            Assert.StartsWith("-ERR", await Main.CallAsync("GET", name));
            Assert.StartsWith("-ERR", await Main.CallAsync("COPY", "l", name, "DB", "3"));
            Assert.StartsWith("-ERR", await Main.CallAsync("EVAL", "return redis.call('get', ARGV[1])", "0", name));
        }

        Assert.DoesNotContain("secret", await Main.CallAsync("SORT", "l", "ALPHA", "GET", stored[..^1] + "*"));
    }

    [Fact]
    public async Task Events_name_the_database_that_has_the_key_at_that_time()
    {
        var subscriber = await ConnectAsync("CONFIG SET notify-keyspace-events KAn", "PSUBSCRIBE *");
        await SayAsync("SELECT 1,SET k v,MOVE k 12,MULTI,SADD s a,PEXPIRE s 1,SWAPDB 1 2,EXEC");
        Assert.Equal(
            "1__:k new,1__:k set,12__:k new,1__:k move_from,12__:k move_to,1__:s new,1__:s sadd,1__:s expire,2__:s expired",
            string.Join(',', await WordsAsync(subscriber, 9)).Replace("pmessage * __keyspace@", "", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("SET k w", "invalidate k")]
    [InlineData("FLUSHDB", "invalidate _")]
    [InlineData("SWAPDB 1 2", "invalidate _")]
    public async Task A_cached_key_is_invalidated(string change, string push)
    {
        var cache = await ConnectAsync("HELLO 3", "SELECT 1", "SET k v", "CLIENT TRACKING ON", "GET k");
        await SayAsync("SELECT 1," + change);
        Assert.Equal([push], await WordsAsync(cache));
    }

    [Fact]
    public async Task Reports_show_the_database()
    {
        await SayAsync("SELECT 3,SET a 1,SET b 1 EX 99");
        await UntilAsync(() => Shards.Backend.Directory[0].Keys == 2);
        Assert.Contains("db3:keys=2,expires=1", await Main.CallAsync("INFO", "keyspace"));
        Assert.Contains(" db=3 ", await Main.CallAsync("CLIENT", "INFO"));
        var monitor = await ConnectAsync("MONITOR");
        await Main.CallAsync("EVAL", "redis.call('select', 4) redis.call('get', 'k')", "0");
        Assert.Equal(["[3", "[3", "[4"], (await WordsAsync(monitor, 3)).Select(line => line.Split(' ')[1]));
    }

    [Theory]
    [InlineData("SELECT 1;SET k v;MOVE k 2;SWAPDB 1 2;FLUSHDB", true)]
    [InlineData("PING;MULTI;SELECT 2;GET k;EXEC", true)]
    [InlineData("GET k", false)]
    [InlineData("DBSIZE", false)]
    [InlineData("SELECT 3", false)]
    [InlineData("SELECT 1;MOVE k 0", false)]
    [InlineData("SELECT 1;COPY a b REPLACE DB 1 DB 3", false)]
    [InlineData("SELECT 1;SWAPDB 1 0", false)]
    [InlineData("SELECT 1;FLUSHALL", false)]
    [InlineData("SELECT 1;EVAL \"redis.call('select',0)\" 0", false)]
    [InlineData("EVAL \"redis.call('get','k')\" 0", false)]
    public async Task A_user_reaches_only_its_databases(string commands, bool isAllowed)
    {
        var client = await ConnectAsync("ACL SETUSER app on nopass ~* &* +@all db=2,1,31", "AUTH app x");
        string[] replies = await RunAsync(client, commands.Split(';'));
        Assert.DoesNotContain(isAllowed ? replies : replies[..^1], reply => reply.StartsWith('-'));
        Assert.Equal(!isAllowed, replies[^1].Contains("No permissions to access database", StringComparison.Ordinal));
    }

    [Fact]
    public async Task On_three_shards_a_numbered_database_combines_any_keys()
    {
        await using var live = new LiveShards(3);
        await using var client = live.Connect();
        Assert.Equal(":3 :2,0 c,:3,:1", await SayAsync(
            "SET a 0,SET b 0,SET c 0,SELECT 1,MSET a 1 b 1 c 1,MULTI,DBSIZE,DEL a b,EXEC,SCAN 0,SELECT 0,DBSIZE,MOVE b 1", client));
        Assert.All(await RunAsync(client, "MOVE a 1", "SWAPDB 0 1", "EVAL \"redis.call('select',1)\" 1 a"),
            reply => Assert.StartsWith("-CROSSSLOT", reply));
        Assert.StartsWith("-CROSSSLOT", await SayAsync("MULTI,GET a,SELECT 1,GET a,EXEC", client));
        Assert.Equal(":0,:2,:0", await SayAsync("FLUSHDB,DBSIZE,SET a 0,SELECT 1,DBSIZE,FLUSHALL,SELECT 0,DBSIZE", client));
    }

    [Fact]
    public async Task A_feed_shows_all_databases_with_their_swaps()
    {
        await SayAsync("SET a 1,SELECT 1,SET b 1,FLUSHDB,MULTI,SET c 1,SWAPDB 1 2,SWAPDB 2 3,EXEC");
        await UntilAsync(() => Shards.StoreOf(0).Count == 2);
        Assert.Equal(
            ["set 0:a 1", "set 1:b 1", "flush 1: 0 16383", "swapdb 1: 2", "swapdb 2: 3", "set 3:c 1"], FedChanges.Of(Shards.StoreOf(0)));
    }

    [Fact]
    public async Task The_flush_of_another_shard_is_no_change_of_a_numbered_database()
    {
        await SayAsync("FLUSHDB");
        Assert.Equal(["flush 0: 8192 16383"], FedChanges.Of(Shards.StoreOf(0), keys: KeyRange.Initial(1, 2)));
    }

    [Fact]
    public async Task A_flush_of_database_0_does_not_stop_an_import() =>
        Assert.Equal(":0,:0", await SayAsync("SET k v,IMPORT.CLAIM k token,FLUSHDB,DBSIZE,IMPORT.APPLY k token 0 0 1 note"));

    [Fact]
    public async Task Keys_swaps_and_flushes_are_logged_as_in_the_golden_file()
    {
        await SayAsync("SELECT 1,SET k v,SWAPDB 1 2,SELECT 2,FLUSHDB");
        var payloads = new List<byte>();
        using var log = Shards.StoreOf(0).ReadCommitted(Lsn.None);
        while (log.MoveNext()) payloads.AddRange(log.Current.HasStamp ? log.Current.Payload : default);
        Assert.Equal(await File.ReadAllBytesAsync(Repository.Path("tests", "fixtures", "keys-v3", "put-swap-flush.bin")), payloads);
    }

    private static async Task UntilAsync(Func<bool> condition) =>
        Assert.True(await Task.Run(() => SpinWait.SpinUntil(condition, TimeSpan.FromSeconds(60))));

    private async Task<string> SayAsync(string commands, RespClient? client = null) => string.Join(',',
        (await RunAsync(client ?? Main, commands.Replace("MANY", Members, StringComparison.Ordinal).Split(',')))
        .Where(reply => reply is not ("+OK" or "+QUEUED")));
}
