using System.Collections.Immutable;
using Cluster.Replication;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Xunit;

namespace Cluster.Server.Tests.Redis.Commands;

public class ClusterCommandTests
{
    private static readonly Guid One = new("11111111-1111-1111-1111-111111111111");
    private static readonly Guid Two = new("22222222-2222-2222-2222-222222222222");

    private static FixedTopology Topology(Guid? leaderOfOne = null) => new()
    {
        Current = new TopologyView(
            5,
            [
                new NodeView(One, "node-1", "akka.tcp://cluster@127.0.0.1:4053", "127.0.0.1:7379", "127.0.0.1:8379", "", NodeStatus.Up),
                new NodeView(Two, "node-2", "akka.tcp://cluster@127.0.0.1:4054", "127.0.0.1:7380", "127.0.0.1:8380", "", NodeStatus.Up),
            ],
            [
                new ShardView(0, 3, One, 10, Replicas()),
                new ShardView(1, 4, leaderOfOne, 11, Replicas()),
            ]),
    };

    private static ImmutableArray<ReplicaStatus> Replicas() =>
    [
        new(One, ShardRole.Leader, ShardState.Leading, 1, 1),
        new(Two, ShardRole.Follower, ShardState.Replicating, 1, 1),
    ];

    [Fact]
    public async Task SLOTS_and_NODES_name_the_leader_of_each_range()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        string one = "11111111111111111111111111111111" + "00000000";
        string two = "22222222222222222222222222222222" + "00000000";
        Assert.Equal(
            $"*2|*3|:0|:8191|*3|$9|127.0.0.1|:7379|$40|{one}|*3|:8192|:16383|*3|$9|127.0.0.1|:7380|$40|{two}",
            await client.CallAsync("CLUSTER", "SLOTS"));
        string nodes = await client.CallAsync("CLUSTER", "NODES");
        Assert.Contains($"{one} 127.0.0.1:7379@4053 myself,master - 0 0 5 connected 0-8191\n", nodes);
        Assert.Contains($"{two} 127.0.0.1:7380@4054 master - 0 0 5 connected 8192-16383\n", nodes);
        Assert.Equal($"$40|{one}", await client.CallAsync("CLUSTER", "MYID"));
        Assert.Contains("cluster_state:ok|cluster_slots_assigned:16384|cluster_slots_ok:16384|", await client.CallAsync("CLUSTER", "INFO"));
    }

    [Fact]
    public async Task MAXSTALENESS_reads_and_sets_the_limit_and_rejects_invalid_values()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        Assert.Equal(":0", await client.CallAsync("CLUSTER", "MAXSTALENESS"));
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "MAXSTALENESS", "1500"));
        Assert.Equal(":1500", await client.CallAsync("CLUSTER", "MAXSTALENESS"));
        Assert.StartsWith("-ERR expected CLUSTER MAXSTALENESS", await client.CallAsync("CLUSTER", "MAXSTALENESS", "-1"));
        Assert.StartsWith("-ERR expected CLUSTER MAXSTALENESS", await client.CallAsync("CLUSTER", "MAXSTALENESS", "3600001"));
        Assert.Equal(":1500", await client.CallAsync("CLUSTER", "MAXSTALENESS"));
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "MAXSTALENESS", "off"));
        Assert.Equal(":0", await client.CallAsync("CLUSTER", "MAXSTALENESS"));
    }

    [Fact]
    [Trait("Guarantee", "G20")]
    public async Task A_read_uses_the_local_replica_only_if_it_has_reached_the_bookmark()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards, Topology(Two), One, Routing.Forward);
        var replica = shards.Directory[0];
        (replica.HasLocalReplica, replica.State, replica.CommitLsn) = (true, ShardState.Replicating, 5);
        Assert.Equal("+OK", await client.CallAsync("READONLY"));
        Assert.True(await ReadsHereAsync());
        Assert.Contains("TRYAGAIN", $"{await client.CallAsync("CLUSTER", "WAITBOOKMARK", "900:7:1")}", StringComparison.Ordinal);
        await client.CallAsync("CLUSTER", "WAITBOOKMARK", "0:7:1");
        await client.CallAsync("CLUSTER", "WAITBOOKMARK", "0:6:1");
        replica.CommitLsn = 6;
        Assert.False(await ReadsHereAsync());
        replica.CommitLsn = 7;
        Assert.True(await ReadsHereAsync());
        replica.State = ShardState.Fenced;
        Assert.False(await ReadsHereAsync());

        async Task<bool> ReadsHereAsync()
        {
            await client.CallAsync("GET", "k");
            return shards.Batches[^1].ReadOnly;
        }
    }

    [Fact]
    public async Task POLICY_reads_and_sets_the_policy_and_rejects_invalid_values()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        Assert.Equal("$6|quorum", await client.CallAsync("CLUSTER", "POLICY"));
        Assert.Equal("+OK", await client.CallAsync("CLUSTER", "POLICY", "ACK-N", "2"));
        Assert.Equal("$7|ack-n 2", await client.CallAsync("CLUSTER", "POLICY"));
        Assert.StartsWith("-ERR expected local, ack-n N, quorum, all or regions N", await client.CallAsync("CLUSTER", "POLICY", "ack-n"));
        Assert.StartsWith(
            "-ERR expected local, ack-n N, quorum, all or regions N", await client.CallAsync("CLUSTER", "POLICY", "regions", "65"));
        Assert.Equal("$7|ack-n 2", await client.CallAsync("CLUSTER", "POLICY"));
    }

    [Fact]
    [Trait("Guarantee", "G12")]
    public async Task A_write_carries_the_policy_of_its_connection_or_else_of_its_node()
    {
        var shards = new FakeShards(1);
        await using var client = new RespClient(shards, WritePolicy.All);
        Assert.Equal("$3|all", await client.CallAsync("CLUSTER", "POLICY"));
        foreach (var policy in (WritePolicy[])[WritePolicy.All, WritePolicy.Regions(2), WritePolicy.Local])
        {
            if (policy != WritePolicy.All)
                Assert.Equal("+OK", await client.CallAsync(["CLUSTER", "POLICY", .. policy.ToString().Split(' ')]));
            shards.Hold(0);
            var reply = client.CallAsync("SET", "k", "v");
            Assert.True(await shards.ArrivedAsync());
            Assert.Equal(policy, shards.Held(0).Policy);
            shards.LetGo(0);
            Assert.Equal("+OK", await reply);
        }
    }

    [Fact]
    public async Task A_transfer_names_a_shard_and_a_node_that_exist()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        Assert.Equal("-ERR expected a shard from 0 to 1, got '2'", await client.CallAsync("CLUSTER", "TRANSFER", "2", "node-1"));
        Assert.Equal(
            "-ERR no node of the cluster has the name or id 'node-3': CLUSTER PLACEMENT lists them",
            await client.CallAsync("CLUSTER", "TRANSFER", "0", "node-3"));
        Assert.Equal(
            "-ERR wrong number of arguments for 'cluster addvoter': expected a shard and a node",
            await client.CallAsync("CLUSTER", "ADDVOTER", "0"));
    }

    [Fact]
    public async Task SHARDS_says_of_every_replica_whether_it_may_be_read()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        string shards = await client.CallAsync("CLUSTER", "SHARDS");
        Assert.StartsWith("*2|*4|$5|slots|*2|:0|:8191|$5|nodes|*2|*14|$2|id|$40|11111111111111111111111111111111", shards);
        Assert.Contains("$4|role|$6|master|$18|replication-offset|:", shards);
        Assert.Contains("$6|health|$6|online", shards);
        await client.CallAsync("HELLO", "3");
        Assert.StartsWith("*2|%2|$5|slots|*2|:0|:8191|$5|nodes|*2|%7|$2|id|", await client.CallAsync("CLUSTER", "SHARDS"));
    }

    [Fact]
    public async Task PLACEMENT_ends_with_a_summary_and_invalid_administrative_commands_get_a_usage_error()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        Assert.EndsWith("moving=0 leaderless=0 epoch=5", await client.CallAsync("CLUSTER", "PLACEMENT"));
        Assert.Equal("-ERR expected CLUSTER DRAIN node, or CLUSTER DRAIN node CANCEL, or CLUSTER DRAIN node FORCE",
            await client.CallAsync("CLUSTER", "DRAIN"));
        Assert.Equal(
            "-ERR no node of the cluster has the name or id 'node-9': CLUSTER PLACEMENT lists them",
            await client.CallAsync("CLUSTER", "REPLACE", "node-9"));
        Assert.Equal("-ERR expected CLUSTER REPLICAS count", await client.CallAsync("CLUSTER", "REPLICAS", "many"));
    }

    [Fact]
    public async Task PLACEMENT_finds_a_node_by_name_or_id()
    {
        var topology = Topology(Two);
        topology.Current = topology.Current with
        {
            Placement = new PlacementView([new(One, NodeDuty.Serving, 0, 2, 1), new(Two, NodeDuty.Draining, 0, 1, 0)], 1, 0)
        };
        await using var client = new RespClient(new FakeShards(2), topology, One, Routing.Forward);
        string line = "node=node-2 duty=draining replicas=1 leaders=0 silent-since=here|moving=1 leaderless=0 epoch=5";
        foreach (string name in (string[])["node-2", $"{Two}", $"{Two:N}00000000"])
            Assert.EndsWith("|" + line, await client.CallAsync("CLUSTER", "PLACEMENT", name));
        topology.Current =
            topology.Current with { Placement = new PlacementView([new(One, NodeDuty.Serving, 0, 2, 1) { IsHeard = false }], 0, 1) };
        Assert.Contains(
            "node=node-1 duty=serving replicas=2 leaders=1 silent-since=unheard", await client.CallAsync("CLUSTER", "PLACEMENT"));
        Assert.StartsWith("-ERR no node of the cluster", await client.CallAsync("CLUSTER", "PLACEMENT", "node-9"));
    }

    [Fact]
    public async Task LEVEL_lists_the_nodes_and_the_cluster_level()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(Two), One, Routing.Forward);
        string text = await client.CallAsync("CLUSTER", "LEVEL");
        Assert.Contains("node=node-1 away", text);
        Assert.EndsWith("level=0 required=0", text);
        Assert.Equal("-ERR expected CLUSTER LEVEL, or CLUSTER LEVEL RAISE", await client.CallAsync("CLUSTER", "LEVEL", "LOWER"));
    }

    [Theory]
    [InlineData("MGET", "*2|$-1|$-1")]
    [InlineData("DEL", ":0")]
    [InlineData("UNLINK", ":0")]
    [InlineData("EXISTS", ":0")]
    [InlineData("TOUCH", ":0")]
    public async Task Keys_of_several_shards_are_served_and_keys_of_one_are_redirected(string command, string reply)
    {
        await using var client = Redirecting();
        Assert.Equal(reply, await client.CallAsync(command, "foo", "bar"));
        Assert.Equal(reply, await client.CallAsync(command, "bar", "foo"));
        Assert.Equal("-MOVED 12182 127.0.0.1:7380", await client.CallAsync(command, "foo", "{foo}2"));
    }

    [Theory]
    [InlineData("MULTI,GET bar,GET foo", "+QUEUED", "-CROSSSLOT")]
    [InlineData("WATCH bar,MULTI,GET foo", "+QUEUED", "-CROSSSLOT")]
    [InlineData("WATCH foo bar,MULTI", "+OK", "-CROSSSLOT")]
    [InlineData("MULTI,GET bar,DISCARD,MULTI,GET foo,GET foo", "-MOVED", "-EXECABORT")]
    public async Task A_transaction_is_redirected_only_by_its_first_shard(string commands, string lastReply, string exec)
    {
        await using var client = Redirecting();
        string reply = "";
        foreach (string command in commands.Split(',')) reply = await client.CallAsync(command.Split(' '));
        Assert.StartsWith(lastReply, reply);
        Assert.StartsWith(exec, await client.CallAsync("EXEC"));
    }

    [Fact]
    public async Task A_forwarding_node_redirects_only_a_client_that_is_named_per_node()
    {
        await using var client = Redirecting(Routing.Forward);
        Assert.Equal("$-1", await client.CallAsync("GET", "foo"));
        await client.CallAsync("CLIENT", "SETNAME", "app:per-node");
        Assert.Equal("-MOVED 12182 127.0.0.1:7380", await client.CallAsync("GET", "foo"));
    }

    /// <summary>At the leader of "bar". The other node leads "foo".</summary>
    private static RespClient Redirecting(Routing routing = Routing.Redirect)
    {
        var shards = new FakeShards(2);
        shards.Directory[0].Leadership = new ShardLeadership(3, One);
        shards.Directory[1].Leadership = new ShardLeadership(4, Two);
        return new RespClient(shards, Topology(Two), One, routing);
    }

    [Fact]
    public async Task A_shard_without_leader_is_in_no_slot_map()
    {
        await using var client = new RespClient(new FakeShards(2), Topology(), One, Routing.Forward);
        Assert.StartsWith("*1|*4|:0|:8191|", await client.CallAsync("CLUSTER", "SLOTS"));
        Assert.Contains("cluster_state:fail|", await client.CallAsync("CLUSTER", "INFO"));
    }
}
