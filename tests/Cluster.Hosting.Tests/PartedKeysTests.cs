using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Commands on several keys during a move. Of two shards, one has a, and the other has b and c.</summary>
public sealed class PartedKeysTests
{
    private const string LongLoop = "for i = 1, 3000000 do end";

    [Theory, Trait("Tier", "2")]
    [InlineData("SEPARATE 1", "MOVE", "MOVE a 1")]
    [InlineData("SEPARATE 1", "COPY", "COPY a a DB 1")]
    [InlineData("2", "SORT", "SORT b BY nosort GET *")]
    [InlineData("2", "MULTI", "MULTI", "SET a 1", "SELECT 1", "DBSIZE", "EXEC")]
    [InlineData("2", "MULTI", "MULTI", "SET a 1", "EVAL \"return(redis.call('EXISTS','b'))\" 0", "EXEC")]
    [InlineData("2", "EVAL", "EVAL \"return #redis.call('KEYS', '*')\" 0")]
    [InlineData("2", "EVAL", "EVAL \"return redis.call('EXISTS', 'c')\" 1 b")]
    [InlineData("2", "EVAL", "EVAL \"return redis.call('EXISTS', 'c')\" 0")]
    [InlineData("2", "EVAL", $"EVAL \"{LongLoop} return redis.call('EXISTS', 'a')\" 1 b")]
    [InlineData("2", "MOVE", "SET c 1", "MOVE c 1")]
    [InlineData("2", "COPY", "COPY b b DB 1 REPLACE")]
    [InlineData("2", "EVAL", "EVAL \"redis.call('SELECT', 1) return redis.call('EXISTS', 'b')\" 1 b")]
    [InlineData("2", "EVAL", "SELECT 1", "EVAL \"redis.call('SELECT', 0) return redis.call('EXISTS', 'c')\" 0")]
    public async Task A_command_that_would_fail_afterwards_cancels_the_move(string goal, string name, params string[] commands) =>
        Assert.Matches($"state=cancelled .*client's {name} has used", await RepeatDuringMoveAsync($"{goal} RATE 1b", commands));

    [Theory]
    [InlineData("RPOPLPUSH with keys of different hash slots", "RPOPLPUSH c b")]
    [InlineData("MULTI with keys of different databases", "MULTI", "SET c 1", "SELECT 1", "INCR c", "EXEC")]
    [InlineData("MULTI with keys of different hash slots", "SELECT 1", "MULTI", "INCR n", "SELECT 0", "RPOPLPUSH c b", "EXEC")]
    public async Task Keys_that_stay_together_by_luck_cancel_a_move_that_spreads_a_whole_database(string cause, params string[] commands) =>
        Assert.Matches($"state=cancelled .*{cause}", await RepeatDuringMoveAsync("2 RATE 1b", commands));

    [Fact]
    public async Task The_reason_names_the_database_of_a_transaction() => Assert.Matches(
        @"MULTI with keys that would be in different shards \(database 1\)",
        await RepeatDuringMoveAsync("SEPARATE 1 RATE 1b", "SELECT 1", "MULTI", "SET a 1", "SELECT 2", "SET a 1", "EXEC"));

    [Theory]
    [InlineData("its keys include 'b', 'a'", "MSET b 1 a 1")]
    [InlineData("that was 'a'; its keys include 'b'", "EVAL \"return redis.call('EXISTS', 'a')\" 1 b")]
    public async Task The_reason_names_keys_and_client(string keys, string command) => Assert.Matches(
        $@"--force; {keys}; the client is 127.0.0.1:\d+ name=mailer$",
        await RepeatDuringMoveAsync("2 RATE 1b", "CLIENT SETNAME mailer", command));

    [Fact, Trait("Tier", "2")]
    public async Task Commands_whose_keys_stay_together_let_it_finish() => Assert.Contains("state=finished", await RepeatDuringMoveAsync(
        "2", "SORT b BY nosort GET {b}*", "SELECT 1", "MOVE a 2", "MULTI", "DBSIZE", "EXEC", "EVAL \"return #redis.call('KEYS', '*')\" 0",
        "SELECT 0", "MULTI", "SET a 1", "EVAL \"return(redis.call('EXISTS','{a}x'))\" 0", "EXEC"));

    /// <summary>Returns the status of the ended move. No command may get an error. At a byte per second, the copy does not end.</summary>
    private static async Task<string> RepeatDuringMoveAsync(string goal, params string[] commands)
    {
        await using var node = await ClusterNode.StartAsync(options =>
            (options.Settings["cluster.shards"], options.Settings["cluster.write-timeout"]) = ("1", "60s"));
        Assert.Equal("+OK", await node.CallAsync($"SET large {new string('x', 1000)}"));
        Assert.Equal(":1", await node.CallAsync("RPUSH b a"));
        await Client.EventuallyAsync(async () => Assert.Equal("+OK", await node.CallAsync($"CLUSTER RESHARD {goal}")));
        using var deadline = new CancellationTokenSource(Client.Patience);
        while (true)
        {
            deadline.Token.ThrowIfCancellationRequested();
            Assert.DoesNotMatch("(?m)^-", await node.RepliesAsync(commands));
            string status = (await node.CallAsync("CLUSTER RESHARD STATUS"))!;
            if (!status.Contains("state=cancelled") && !status.Contains("state=finished")) continue;
            string limited = await node.RepliesAsync(["ACL SETUSER ops on nopass +cluster", "AUTH ops x", "CLUSTER RESHARD STATUS"]);
            Assert.Matches(@"reason=([^;]*--force)?\s+shard=0", limited);
            return status;
        }
    }
}
