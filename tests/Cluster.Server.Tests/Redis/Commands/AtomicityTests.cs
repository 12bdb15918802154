using Cluster.Server.Tests.Support;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

public sealed class AtomicityTests : NodeClients
{
    [Theory]
    [InlineData(2)]
    [InlineData(5000)]
    public async Task DEL_of_several_keys_is_one_record_and_a_retry_gets_its_count(int count)
    {
        string[] keys = [.. Enumerable.Range(0, count).Select(i => $"k{i}")];
        await Main.CallAsync(["MSET", .. keys.Skip(1).SelectMany(key => new[] { key, "v" })]);
        await Main.CallAsync(["SADD", keys[0], .. Enumerable.Range(0, 2000).Select(i => $"member {i}")]);
        Assert.Equal($":{count + 1}", await Main.CallAsync(["EXISTS", .. keys, "missing", keys[0]]));
        string session = (await RunAsync(Main, "CLUSTER SESSION NEW"))[0];
        await Main.CallAsync("MSET", "a", "1", "b", "2");

        var before = Shards.StoreOf(0).LastLsn;
        Assert.Equal(":2", await Main.CallAsync("DEL", "a", "missing", "b", "a"));
        Assert.Equal(1, KeyRecords.CountAfter(Shards.StoreOf(0), before));

        for (int attempt = 0; attempt < 2; attempt++)
        {
            await Main.CallAsync("CLUSTER", "SESSION", session, "1");
            Assert.Equal($":{count}", await Main.CallAsync(["UNLINK", .. keys]));
        }

        Assert.Equal(":0", await Main.CallAsync(["TOUCH", .. keys]));
    }

    [Theory]
    [InlineData("SET", "GETDEL k")]
    [InlineData("SET", "GETSET k new")]
    [InlineData("RPUSH", "LPOP k")]
    [Trait("Guarantee", "G38")]
    public async Task A_retry_gets_the_large_value_that_its_first_attempt_has_removed(string store, string take)
    {
        string value = new('v', 5 << 20), session = (await RunAsync(Main, "CLUSTER SESSION NEW"))[0];
        await Main.CallAsync(store, "k", value);
        for (int attempt = 0; attempt < 2; attempt++) Assert.Equal(value, (await RunAsync(Main, $"CLUSTER SESSION {session} 1", take))[1]);
    }

    [Theory]
    [InlineData("READWRITE", "MGET")]
    [InlineData("READONLY", "MGET")]
    [InlineData("READONLY", "EXISTS")]
    [Trait("Guarantee", "G17")]
    public async Task A_read_of_many_keys_never_sees_half_of_a_write(string mode, string command)
    {
        var reader = await ConnectAsync(mode);
        var reading = Task.Run(async () =>
        {
            for (int i = 0; i < 40; i++)
            {
                await reader.SendAsync(RespClient.Encode([command, "first", .. Enumerable.Repeat("none", 10_000), "last"]));
                string[] words = (await WordsAsync(reader))[0].Split(' ');
                Assert.Contains((words[0], words[^1]), new[] { ("v", "v"), ("$-1", "$-1"), (":0", ":0"), (":2", ":2") });
            }
        });
        for (int i = 0; !reading.IsCompleted; i++) await RunAsync(Main, i % 2 == 0 ? "MSET first v last v" : "DEL first last");
        await reading;
    }

    [Theory]
    [InlineData(200, "last", "old")]
    [InlineData(700, "other", "old")]
    [InlineData(700, "last", "-TRYAGAIN")]
    [Trait("Guarantee", "G17")]
    public async Task MGET_never_shows_a_write_that_is_made_while_its_reply_is_read(int values, string written, string expected)
    {
        await RunAsync(Main, "SETRANGE large 99999 x", "SET last old");
        var reader = await ConnectAsync();
        await reader.SendAsync(RespClient.Encode(["MGET", .. Enumerable.Repeat("large", values), "last"]));
        Assert.Equal($"*{values + 1}\r\n", await reader.TakeLineAsync());
        await RunAsync(Main, $"SET {written} new");
        for (int i = 0; i < values; i++) await reader.ReplyAsync();
        Assert.StartsWith(expected, (await WordsAsync(reader))[0]);
    }

    [Fact, Trait("Tier", "2")]
    public async Task DEL_of_more_keys_than_a_transaction_holds_deletes_them_all()
    {
        string[] keys = [.. Enumerable.Range(0, 4 * 65_536 + 1).Select(i => $"k{i}")];
        foreach (string[] some in keys.Chunk(50_000)) await Main.CallAsync(["MSET", .. some.SelectMany(key => new[] { key, "v" })]);
        Assert.Equal($":{keys.Length}", await Main.CallAsync(["EXISTS", .. keys]));
        Assert.Equal($":{keys.Length}", await Main.CallAsync(["DEL", .. keys]));
        Assert.Equal(":0", await Main.CallAsync("DBSIZE"));
    }

    [Fact]
    public async Task Check_and_set_loses_no_update_on_READONLY_connections()
    {
        await Main.CallAsync("SET", "n", "0");
        var clients = new List<RespClient>();
        for (int i = 0; i < 4; i++) clients.Add(await ConnectAsync("READONLY"));
        await Task.WhenAll(clients.Select(async client =>
        {
            for (int done = 0; done < 50;)
            {
                int seen = int.Parse((await RunAsync(client, "WATCH n", "GET n"))[1]);
                if ((await RunAsync(client, "MULTI", $"SET n {seen + 1}", "EXEC"))[2] == "+OK") done++;
            }
        }));
        Assert.Equal(["200"], await RunAsync(Main, "GET n"));
    }

    [Fact]
    public async Task A_transaction_publishes_although_its_client_leaves_during_a_large_reply()
    {
        await Main.CallAsync("SETRANGE", "large", "5000000", "x");
        var subscriber = await ConnectAsync("SUBSCRIBE news");
        var leaving = await ConnectAsync("MULTI", "GET large", "GET large", "GET large", "SET k 1", "PUBLISH news done");
        leaving.CloseInput();
        await leaving.SendAsync("EXEC\r\n");
        Assert.Equal(["message news done"], await WordsAsync(subscriber));
    }
}
