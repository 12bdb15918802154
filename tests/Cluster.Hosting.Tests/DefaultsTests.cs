using Xunit;

namespace Cluster.Hosting.Tests;

[Trait("Tier", "2")]
public class DefaultsTests
{
    [Fact]
    public async Task An_embedded_node_that_joins_takes_the_password_and_the_settings_of_its_cluster()
    {
        await using var first = await ClusterNode.StartAsync(options =>
        {
            options.Defaults = "0.5";
            (options.Settings["cluster.resp.password"], options.Settings["cluster.commit-policy"]) = ("p", "all");
        });
        await using var second = await ClusterNode.StartAsync(options =>
        {
            options.SeedNodes.Add(first.SeedAddress);
            options.Settings["cluster.commit-policy"] = "local";
        });
        Assert.StartsWith("-NOAUTH", await second.CallAsync("GET k"));
        string replies = await second.RepliesAsync("AUTH p", "CLUSTER POLICY", "MSET a 1 b 2", "INFO server");
        Assert.StartsWith("+OK\r\n$3\r\nall\r\n+OK\r\n", replies);
        Assert.Contains("redis_mode:standalone", replies);
    }
}
