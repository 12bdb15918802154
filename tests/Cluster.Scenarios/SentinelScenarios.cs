using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "2")]
public sealed class SentinelScenarios
{
    [Fact]
    public async Task The_sentinel_port_names_the_node_without_a_password_and_shows_no_keys_messages_or_clients()
    {
        int port = Ports.Take();
        using var folder = new Folder();
        using var node = new Member(
            "node-1", folder.Path, 0, $"cluster.sentinel.port={port}", "cluster.sentinel.master-name=shop", "cluster.resp.password=word");
        await node.StartAsync();
        using RespClient client = node.Connect(), sentinel = RespClient.Connect(port);
        await client.CallAsync("AUTH", "word");
        await client.AnswerAsync("SET", "key", "value");

        var address = await sentinel.CallAsync("SENTINEL", "get-master-addr-by-name", "shop");
        Assert.Equal(["127.0.0.1", $"{node.RespPort}"], address.Items!.Select(item => item.Text));
        Assert.Equal("ERR No such master with that name", (await sentinel.CallAsync("SENTINEL", "MASTER", "other")).Text);
        Assert.Contains("cluster.sentinel.port", (await client.CallAsync("SENTINEL", "MASTERS")).Text);
        Assert.True((await sentinel.CallAsync("AUTH", "word")).IsOk);
        foreach (string command in (string[])["GET key", "CLIENT LIST", "CLIENT PAUSE 1", "MONITOR", "ACL LIST", "PUBLISH a b", "MULTI"])
            Assert.StartsWith("ERR unknown command", (await sentinel.CallAsync(command.Split(' '))).Text);
        Assert.Equal("psubscribe", (await sentinel.CallAsync("PSUBSCRIBE", "*")).Items![0].Text);
        Assert.Equal("0", (await client.CallAsync("PUBLISH", "private", "message")).Text);
    }
}
