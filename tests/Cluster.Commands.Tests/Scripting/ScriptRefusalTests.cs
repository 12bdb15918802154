using ClusterConnections;

namespace Cluster.Commands.Tests.Scripting;

public sealed class ScriptRefusalTests
{
    [Theory]
    [InlineData("return redis.error_reply(ARGV[1])"), InlineData("return {err=ARGV[1]}"), InlineData("error({err=ARGV[1]})")]
    public void A_script_that_has_written_cannot_pass_for_a_node_that_refuses(string end)
    {
        string reply = new TestKeys().Run(["EVAL", $"redis.call('set', 'k', 'v') {end}", "0", "TRYAGAIN the shard is busy"]);
        Assert.StartsWith("-TRYAGAIN the shard is busy", reply);
        Assert.False(FixedWording.IsRefusalOfNode(reply[1..]));
    }

    [Theory, InlineData("get", "TRYAGAIN the shard is busy"), InlineData("incr", "MINE not now")]
    public void Other_errors_of_scripts_stay_as_they_are(string command, string error) =>
        Assert.Equal($"-{error}", new TestKeys().Run(["EVAL", $"redis.call('{command}', 'k') return {{err=ARGV[1]}}", "0", error]));
}
