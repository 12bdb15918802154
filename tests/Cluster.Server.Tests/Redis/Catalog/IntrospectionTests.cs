using Cluster.Server.Redis.Catalog;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Redis.Catalog;

public class IntrospectionTests
{
    [Theory]
    [InlineData("INFO", "|blocked_clients:0|")]
    [InlineData("INFO", "|maxmemory_policy:noeviction|")]
    [InlineData("INFO", "|uptime_in_days:0|")]
    [InlineData("INFO cpu", "|used_cpu_user:")]
    [InlineData("HELLO 3 AUTH default x", "|proto|:3|")]
    [InlineData("CLIENT INFO", " multi=-1 qbuf=26 ")]
    [InlineData("COMMAND DOCS get", "|arguments|*1|*8|$4|name|$3|key|$4|type|$3|key|")]
    [InlineData("COMMAND DOCS", "|pure-token|$5|token|$7|KEEPTTL|")]
    [InlineData("COMMAND", "|lastkey|:-1|$7|keystep|:2|")]
    [InlineData("COMMAND INFO publish", "|+pubsub|:0|:0|:0|")]
    [InlineData("COMMAND INFO ssubscribe", "|+pubsub|:1|:-1|:1|")]
    [InlineData("COMMAND LIST FILTERBY ACLCAT admin", "|$6|config|")]
    [InlineData("CLUSTER HELP", "|+SCOPE [NODE | CLUSTER]|")]
    public async Task A_reply_is_well_formed_and_has_what_tools_read(string command, string part)
    {
        await using var client = new RespClient(new FakeShards());
        Assert.Contains(part, await client.CallAsync(command.Split(' ')));
        Assert.Equal("+PONG", await client.CallAsync("PING"));
    }

    [Fact]
    public void The_documented_arguments_fit_the_arity()
    {
        foreach (var spec in CommandTable.WithSubcommands)
        {
            int words = spec.Name.Split('|').Length + CommandSyntax.Parse(spec.Syntax).Sum(argument => argument.WordsMin);
            Assert.True(spec.Accepts(words), $"{spec.Name} has arity {spec.Arity}, but its syntax needs {words} words");
        }
    }

    [Fact]
    public async Task INFO_counts_keys_and_calls()
    {
        await using var live = new LiveShards(3);
        await using var client = live.Connect();
        Assert.DoesNotContain("db0", await client.CallAsync("INFO", "keyspace"));
        foreach (string command in (string[])["SET a 0", "CONFIG RESETSTAT", "SET a 1", "SET b 1 EX 1000", "SET c"])
            await client.CallAsync(command.Split(' '));
        Assert.Contains("db0:keys=2,expires=1,", await client.CallAsync("INFO", "keyspace"));
        Assert.Matches("cmdstat_set:calls=2,usec=[^|]*,rejected_calls=1,failed_calls=0", await client.CallAsync("INFO", "commandstats"));
    }
}
