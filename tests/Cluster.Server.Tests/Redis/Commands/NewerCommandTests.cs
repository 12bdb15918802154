using System.Diagnostics;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Topology;
using Cluster.Storage.Levels;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

/// <summary>Commands and options since Redis 7.2 that concern more than one key's value. Semicolons separate commands.</summary>
public sealed class NewerCommandTests : NodeClients
{
    [Theory]
    [InlineData("SET k 1;MULTI;SET k 2 IFEQ 1;SET k 3 IFEQ 1;GET k;EXEC", "+OK $-1 2")]
    [InlineData("ACL SETUSER u on nopass +@all %W~*;AUTH u x;SET k 2 IFEQ 1", "-NOPERM No permissions to access a key")]
    [InlineData("CLIENT PAUSE 10000000000000 WRITE", "+OK")]
    [InlineData("COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 5", "a b")]
    [InlineData("MSET {a}1 v {a}2 v b v;CLUSTER COUNTKEYSINSLOT 15495", ":2")]
    [InlineData("SET {b}0 v;SELECT 1;MSET a v b v;CLUSTER GETKEYSINSLOT 3300 5", "b")]
    [InlineData("SET b v;CLUSTER GETKEYSINSLOT 3300 0", "")]
    [InlineData("CLUSTER COUNTKEYSINSLOT 16384", "-ERR Invalid slot")]
    [InlineData("MSET a v b v;SADD {b}s m;CLUSTERSCAN 0 SLOT 3300 TYPE string", "0 b")]
    [InlineData("EVAL \"return 1\" 0;SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "return 1")]
    [InlineData("SCRIPT SHOW e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "-NOSCRIPT No matching script.")]
    [InlineData("EVAL \"return server.call('info','server'):match('redis_version:(%d)')\" 0", "7")]
    [InlineData("EVAL \"return server.call('pubsub','numsub','c')\" 0", "c :0")]
    public async Task The_last_command_gets_this_reply(string commands, string reply) =>
        Assert.Equal(reply, (await RunAsync(Main, commands.Split(';')))[^1]);

    [Theory, InlineData("node-redis(app)", Features.HighestLevel, true), InlineData("node-redis", Features.BaseLevel, false)]
    [InlineData("go-redis(,go1.24)", Features.HighestLevel, false)]
    public async Task Only_a_library_that_expects_them_gets_the_fields_of_producers_for_any_stream(string library, int level, bool gets)
    {
        ((FixedTopology)Main.Services.Topology).Current = TopologyView.Empty with { Level = level };
        var client = await ConnectAsync($"CLIENT SETINFO LIB-NAME {library}", "XADD s 1 f v");
        const string Fields = "idmp-duration :100 idmp-maxsize :100 pids-tracked :0 iids-tracked :0 iids-added :0 iids-duplicates :0";

        string[] replies = await RunAsync(client, "XINFO STREAM s", "MULTI", "XINFO STREAM s", "EXEC");

        Assert.Contains($"recorded-first-entry-id 1-0 {(gets ? $"{Fields} " : "")}groups :0", replies[0]);
        Assert.Equal(replies[0], replies[^1]);
    }

    [Theory]
    [InlineData("NAME a DB 2 CAPA r FLAGS N", 1)]
    [InlineData("NOT-NAME a NOT-DB 2 SKIPME yes", 1)]
    [InlineData("LIB-NAME lib NOT-TYPE pubsub", 0)]
    [InlineData("NOT-ID 99998 99999 SKIPME yes", 2)]
    [InlineData("MAXAGE 9999", 0)]
    public async Task CLIENT_LIST_and_KILL_take_the_connections_that_pass_all_filters(string filters, int count)
    {
        await ConnectAsync("CLIENT SETNAME a", "SELECT 2", "CLIENT CAPA future redirect");
        await ConnectAsync("CLIENT SETINFO LIB-NAME lib", "SUBSCRIBE c");
        string[] replies = await RunAsync(Main, $"CLIENT LIST {filters}", $"CLIENT KILL {filters}");
        Assert.Equal((count, $":{count}"), (replies[0].Split(" laddr=").Length - 1, replies[1]));
    }

    [Theory]
    [InlineData("PING", "1__:h hexpired,1__:h del")]
    [InlineData("HSET h stays 1;MOVE h 2;SWAPDB 2 3", "3__:h hexpired")]
    [InlineData("HSET h stays 1;COPY h c DB 0;DEL h;SWAPDB 0 4", "4__:c hexpired")]
    public async Task The_leader_reports_expired_fields_where_their_hash_is_now(string moves, string events)
    {
        var subscriber = await ConnectAsync("CONFIG SET notify-keyspace-events Khgx", "PSUBSCRIBE __keyspace*");
        await RunAsync(Main, $"SELECT 1;MULTI;HSETEX h PX 1 FIELDS 1 f v;{moves};HSET last f v;EXEC".Split(';'));
        while (!(await WordsAsync(subscriber))[0].EndsWith("last hset", StringComparison.Ordinal)) continue;
        Assert.Equal(events.Split(','), (await WordsAsync(subscriber, events.Split(',').Length)).Select(push => push.Split('@')[1]));
        Assert.Contains(moves == "PING" ? "expired_keys:1|" : "expired_fields:1|", await Main.CallAsync("INFO", "stats"));
    }

    [Fact]
    public async Task The_slow_log_has_a_transaction_before_the_pop_that_it_woke_even_if_that_is_answered_first()
    {
        long began = Stopwatch.GetTimestamp();
        foreach (string name in (string[])["blpop", "exec"])
        {
            var (sample, command) = (new CommandSample(), new ArgumentList());
            command.Add(System.Text.Encoding.ASCII.GetBytes(name));
            sample.Offer(CommandTable.FindByFullName(name)!, command.Arguments);
            Main.Services.Statistics.SlowLog.Record(
                micros: 10_000, name == "exec" ? began : null, sample, new ClientSession(1, null, null));
        }

        Assert.Matches("^:1 .* blpop .* :0 .* exec ", (await RunAsync(Main, "SLOWLOG GET"))[0]);
    }
}
