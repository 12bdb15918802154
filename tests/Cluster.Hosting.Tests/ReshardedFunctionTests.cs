using Xunit;

namespace Cluster.Hosting.Tests;

[Trait("Tier", "2")]
public sealed class ReshardedFunctionTests
{
    /// <summary>After each split, the shard with hash slot 0 is not the one with the lowest number. Each join ends in a new one.</summary>
    [Fact]
    public async Task Every_shard_has_each_acknowledged_library_while_several_clients_load_them_during_moves()
    {
        await using var node = await StartAsync(shards: 2);
        var moving = MoveAsync();
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async client =>
        {
            for (int version = 0; !moving.IsCompleted; version++)
            {
                Assert.Equal($"f{client}", await node.CallAsync(Load($"f{client}", version)));
                foreach (char key in "abcd") Assert.Equal($":{version}", await node.CallAsync($"FCALL f{client} 1 {key}"));
            }
        }).Append(moving));

        async Task MoveAsync()
        {
            foreach (string goal in new[] { "SPLIT 0", "1", "2", "SPLIT 5", "1" }) await node.ReshardAsync(goal);
        }
    }

    [Fact]
    public async Task A_pause_of_writes_lets_a_function_without_writes_pass_after_shard_0_is_dropped()
    {
        await using var node = await StartAsync(shards: 1);
        Assert.Equal("reads", await node.CallAsync(Load("reads", 7)));
        await node.ReshardAsync("2");
        await Client.EventuallyAsync(async () => Assert.DoesNotContain("shard=0 ", await node.RepliesAsync("CLUSTER RESHARD STATUS")));
        Assert.Equal("+OK", await node.CallAsync("CLIENT PAUSE 600000 WRITE"));
        Assert.Equal(":7", await node.CallAsync("FCALL reads 1 a"));
    }

    private static string Load(string name, int result) => $$"""FUNCTION LOAD REPLACE "#!lua name={{name}}\nredis.register_function{"""
        + $$"""function_name='{{name}}', callback=function() return {{result}} end, flags={'no-writes'}""" + "}\"";

    private static Task<ClusterNode> StartAsync(int shards) => ClusterNode.StartAsync(options =>
    {
        (options.Settings["cluster.shards"], options.Settings["cluster.write-timeout"]) = ($"{shards}", "60s");
        options.Settings["cluster.keep-retired-shards"] = "2s";
    });
}
