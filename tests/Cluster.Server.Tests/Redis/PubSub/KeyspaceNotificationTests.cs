using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.PubSub;

public sealed class KeyspaceNotificationTests : NodeClients
{
    private const string Prefix = "pmessage __keyevent* __keyevent@0__:";

    [Theory]
    [InlineData("SET k 1 EX 9;INCR k;APPEND k 0;SETRANGE k 0 3", "new k,set k,expire k,incrby k,append k,setrange k")]
    [InlineData("MSET a 1 b 2;EXPIRE a 9;PERSIST a;DEL a c;GETDEL b", "new a,set a,new b,set b,expire a,persist a,del a,del b")]
    [InlineData("SET k 1;SET k 2 NX;GETEX k EX 9;GETEX k PERSIST;EXPIRE k -1", "new k,set k,expire k,persist k,del k")]
    [InlineData("MULTI;SET k 1;SET k 2;DEL k;EXEC", "new k,set k,set k,del k")]
    [InlineData("WATCH w;SET w 1;MULTI;SET k 1;EXEC", "new w,set w")]
    [InlineData("HSET h f 1;HSET h g 2;DEL h", "new h,hset h,hset h,del h")]
    public async Task Commands_send_the_events_of_Redis(string commands, string events)
    {
        var subscriber = await ConnectAsync("CONFIG SET notify-keyspace-events EAn", "PSUBSCRIBE __keyevent*");
        await RunAsync(Main, [.. commands.Split(';'), "PUBLISH __keyevent@0__:end end"]);
        string[] expected = [.. events.Split(',').Append("end end").Select(one => Prefix + one)];
        Assert.Equal(expected, await WordsAsync(subscriber, expected.Length));
    }

    [Fact]
    public async Task Only_the_chosen_classes_are_sent_and_an_untouched_key_expires()
    {
        var subscriber = await ConnectAsync("CONFIG SET notify-keyspace-events Kx", "PSUBSCRIBE *");
        await RunAsync(Main, "SET k v PX 1");
        Assert.Equal(["pmessage * __keyspace@0__:k expired"], await WordsAsync(subscriber));
    }

    [Fact]
    public async Task Unknown_letters_are_refused()
    {
        string[] replies = await RunAsync(
            Main, "CONFIG SET notify-keyspace-events KEA", "CONFIG SET notify-keyspace-events Kq", "CONFIG GET notify-keyspace-events");
        Assert.StartsWith("-ERR CONFIG SET failed", replies[1]);
        Assert.Equal("notify-keyspace-events AKE", replies[2]);
    }
}
