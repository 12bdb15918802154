using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.PubSub;

public sealed class TrackingTests : NodeClients
{
    [Fact]
    public async Task A_key_is_invalidated_once_for_each_read()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON", "GET k", "HGET h f");
        await RunAsync(Main, "SET k 1", "SET k 2", "SET other 1", "HSET h f 1");
        await cache.SendAsync("PING\r\n");
        Assert.Equal(["invalidate k", "invalidate h", "+PONG"], await WordsAsync(cache, 3));
    }

    [Fact]
    public async Task The_invalidation_that_a_woken_command_causes_follows_its_reply()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON");
        for (int round = 0; round < 50; round++)
        {
            await RunAsync(cache, "LLEN done");
            await cache.SendAsync("BLMOVE jobs done LEFT LEFT 0\r\n");
            Assert.True(SpinWait.SpinUntil(() => Main.Services.Clients.All.Any(client => client.Connection!.IsBlocked), 20_000));
            await RunAsync(Main, "RPUSH jobs job");
            Assert.Equal(["job", "invalidate done"], await WordsAsync(cache, 2));
        }
    }

    [Fact]
    public async Task A_cache_that_begins_during_a_long_script_learns_of_its_swap_of_databases()
    {
        const string Script = "redis.call('swapdb', 0, 1) while redis.call('pubsub', 'numsub', 'end')[2] == 0 do end return 1";
        var busy = await ConnectAsync("SET k old");
        await busy.SendAsync(RespClient.Encode("EVAL", Script, "0"));
        Assert.True(SpinWait.SpinUntil(() => Shards.Backend.Directory.Scripts.Oldest()?.Duration.TotalMilliseconds > 50, 20_000));
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON");
        Assert.Equal(["old"], await RunAsync(cache, "GET k"));

        await ConnectAsync("SUBSCRIBE end");
        await busy.ReplyAsync();

        Assert.Equal(["invalidate _"], await RunAsync(cache, "PING"));
    }

    [Fact]
    public async Task Node_redis_is_told_its_keys_by_name_when_changes_may_have_been_missed()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT SETINFO LIB-NAME node-redis", "CLIENT TRACKING ON", "GET k");
        Main.Services.Tracking.AllChanged(isFlush: false);
        Assert.Equal(["invalidate k"], await WordsAsync(cache));
        Assert.Equal(["+PONG"], await RunAsync(cache, "PING"));
    }

    [Fact]
    public async Task A_redirect_is_broken_as_soon_as_its_target_is_closing()
    {
        string target = (await RunAsync(await ConnectAsync("HELLO 3"), "CLIENT ID"))[0][1..];
        var cache = await ConnectAsync("HELLO 3", $"CLIENT TRACKING ON REDIRECT {target}", "GET k");
        Main.Services.Clients.All.Single(client => $"{client.Id}" == target).Closing = true;
        await RunAsync(Main, "SET k 1");
        Assert.Equal([$"tracking-redir-broken :{target}"], await RunAsync(cache, "PING"));
    }

    [Fact]
    public async Task Prefixes_count_as_the_memory_of_their_client_until_tracking_ends()
    {
        long Held() => Main.Services.Clients.All.Sum(client => client.Connection!.HeldBytes);
        await RunAsync(Main, "HELLO 3");
        for (int i = 0; i < 1000; i++) await RunAsync(Main, $"CLIENT TRACKING ON BCAST PREFIX {i}:{new string('p', 1000)}");
        Assert.InRange(Held(), 1_000_000, 2_000_000);
        await RunAsync(Main, "CLIENT TRACKING OFF");
        Assert.InRange(Held(), 0, 500_000);
    }

    [Fact]
    public async Task The_last_value_that_a_client_reads_during_writes_is_current_or_invalidated()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON");
        for (int i = 0; i < 100; i++)
        {
            var write = RunAsync(Main, $"SET k {i}");
            await cache.SendAsync("GET k\r\n");
            await write;
            await cache.SendAsync("PING\r\n");
            string? cached = null;
            while ((await WordsAsync(cache))[0] is var reply and not "+PONG") cached = reply == "invalidate k" ? null : reply;
            Assert.Contains(cached, new[] { null, $"{i}" });
        }
    }

    [Fact]
    public async Task The_invalidation_for_an_own_write_is_sent_with_its_reply()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON");
        for (int i = 0; i < 200; i++)
        {
            await cache.CallAsync("GET", "k");
            await cache.SendAsync($"SET k {i}\r\n");
            Assert.Equal("+OK\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n", await cache.FlushedAsync());
        }
    }

    [Theory]
    [InlineData("EVAL")]
    [InlineData("EVAL_RO")]
    public async Task A_script_tracks_the_keys_that_it_reads_whether_declared_or_not(string command)
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON", $"{command} \"return redis.call('get','read')\" 1 unread");
        await RunAsync(Main, "SET unread 1", "SET read 1");
        Assert.Equal(["invalidate read"], await WordsAsync(cache));
    }

    [Theory]
    [InlineData(false, "invalidate k")]
    [InlineData(true, "invalidate _")]
    public async Task A_script_under_another_named_session_drops_the_cache(bool switches, string push)
    {
        var listener = await ConnectAsync("HELLO 3");
        string id = (await RunAsync(listener, "CLIENT ID"))[0][1..];
        var sessions = await RunAsync(Main, "CLUSTER SESSION NEW", "CLUSTER SESSION NEW");
        const string script = "EVAL \"return redis.call('get','k')\" 1 k";
        var cache = await ConnectAsync($"CLIENT TRACKING ON REDIRECT {id}", $"CLUSTER SESSION {sessions[0]} 1", script);
        await RunAsync(cache, $"CLUSTER SESSION {sessions[switches ? 1 : 0]} 2", script);
        await RunAsync(Main, "SET k 1");
        Assert.Equal([push], await WordsAsync(listener));
    }

    [Theory]
    [InlineData("OPTIN", "YES", "invalidate a")]
    [InlineData("OPTOUT", "NO", "invalidate b")]
    public async Task Caching_decides_for_the_next_command_only(string mode, string answer, string push)
    {
        var cache = await ConnectAsync("HELLO 3", $"CLIENT TRACKING ON {mode}", $"CLIENT CACHING {answer}", "GET a", "GET b");
        await RunAsync(Main, "MSET a 1 b 1");
        await cache.SendAsync("PING\r\n");
        Assert.Equal([push, "+PONG"], await WordsAsync(cache, 2));
    }

    [Theory, InlineData("GET"), InlineData("NOSUCH")]
    public async Task A_rejected_command_uses_up_the_choice_of_caching(string rejected)
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON OPTOUT", "CLIENT CACHING NO", rejected, "GET a", "GET b");
        await RunAsync(Main, "SET a 1", "SET b 1");
        Assert.Equal(["invalidate a", "invalidate b"], await WordsAsync(cache, 2));
    }

    [Fact]
    public async Task A_key_that_never_changes_forgets_readers_that_have_stopped_and_keeps_the_others()
    {
        await ConnectAsync("HELLO 3", "CLIENT TRACKING ON", "GET k");
        var (staying, passing) = (await ConnectAsync("HELLO 3", "CLIENT TRACKING ON", "GET k"), await ConnectAsync("HELLO 3"));
        for (int i = 0; i < 100; i++) await RunAsync(passing, "CLIENT TRACKING ON", "GET k", "CLIENT TRACKING OFF");
        Assert.Matches(@"tracking_total_items:\d\b", (await RunAsync(Main, "INFO", "SET k 1"))[0]);
        Assert.Equal(["invalidate k"], await WordsAsync(staying));
    }

    [Fact]
    public async Task Broadcasts_go_by_prefix_to_a_subscriber_of_RESP2_without_the_clients_own_writes()
    {
        var listener = await ConnectAsync();
        string id = (await RunAsync(listener, "CLIENT ID", "SUBSCRIBE __redis__:invalidate"))[0][1..];
        await ConnectAsync($"CLIENT TRACKING ON BCAST PREFIX a: REDIRECT {id} NOLOOP", "SET a:own 1");
        await RunAsync(Main, "MSET a:1 1 b:1 1 a:2 1", "FLUSHALL");
        Assert.Equal(["message __redis__:invalidate a:1 a:2", "message __redis__:invalidate $-1"], await WordsAsync(listener, 2));
    }

    [Fact]
    public async Task A_key_stays_tracked_when_changes_may_have_been_missed()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON", "GET k");
        Main.Services.Tracking.AllChanged(isFlush: false);
        await RunAsync(Main, "SET k 1");
        Assert.Equal(["invalidate _", "invalidate k"], await WordsAsync(cache, 2));
    }

    [Fact]
    public async Task A_key_read_after_an_own_write_stays_tracked_with_NOLOOP()
    {
        var cache = await ConnectAsync("HELLO 3", "CLIENT TRACKING ON NOLOOP", "SET k 1", "GET k");
        await RunAsync(Main, "SET k 2");
        Assert.Equal(["invalidate k"], await WordsAsync(cache));
    }

    [Fact]
    public async Task A_client_learns_that_its_redirect_has_gone()
    {
        var listener = await ConnectAsync();
        string id = (await RunAsync(listener, "CLIENT ID"))[0][1..];
        var cache = await ConnectAsync("HELLO 3", $"CLIENT TRACKING ON REDIRECT {id}", "GET k");
        await RunAsync(listener, "QUIT");
        await listener.Ended;
        await RunAsync(Main, "SET k 1");
        Assert.Equal([$"tracking-redir-broken :{id}"], await WordsAsync(cache));
        Assert.Equal([$"flags on broken_redirect redirect :{id} prefixes"], await RunAsync(cache, "CLIENT TRACKINGINFO"));
    }

    [Fact]
    public async Task A_full_table_invalidates_keys_to_make_room()
    {
        var cache = await ConnectAsync("HELLO 3", "CONFIG SET tracking-table-max-keys 2", "CLIENT TRACKING ON", "MGET a b c");
        Assert.Matches("^invalidate [abc]$", (await WordsAsync(cache))[0]);
        Assert.Equal(2, Main.Services.Tracking.Counts.Keys);
    }
}
