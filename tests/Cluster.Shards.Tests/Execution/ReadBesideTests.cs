using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>C19 and C39. The write timeout is 5 s.</summary>
public sealed class ReadBesideTests()
    : WorkerTestKit(new ShardSettings { ActorStepsMax = 10_000, CommandTimeLimit = TimeSpan.FromMinutes(1) })
{
    private const string Slowly = "for i = 1, 3000000 do end ";

    [Fact]
    public void Other_keys_are_written_while_a_long_script_reads_and_it_runs_once()
    {
        Run("set", "a", "1");
        var reader = Send("eval", Slowly + "return redis.call('get', 'a')", "0");
        Assert.Equal("+OK", WriteMeanwhile("set", "b", "2"));
        Assert.Equal(("$1 1", 1), (Await(reader), LongRuns));
        Assert.Empty(Store.ReadSets);
    }

    [Fact]
    public void A_long_read_sees_a_write_that_was_pending_when_it_came()
    {
        Send("set", "a", "1");
        var reader = Send("eval", Slowly + "return redis.call('get', 'a')", "0");
        Assert.Equal(("$1 1", 1), (Await(reader), LongRuns));
    }

    [Theory]
    [InlineData("'get', 'a'", "set a 2", "$1 2")]
    [InlineData("'get', 'absent'", "set absent 2", "$1 2")]
    [InlineData("'get', 'a'", "del a", "$-1")]
    [InlineData("'get', 'a'", "swapdb 0 1", "$-1")]
    [InlineData("'dbsize'", "set b 2", ":2")]
    [InlineData("'keys', 'b'", "set b 2", "*1 $1 b")]
    public void A_write_of_what_it_has_read_makes_it_run_again(string call, string write, string expected)
    {
        Run("set", "a", "1");
        var reader = Send("eval", $"{Slowly} return redis.call({call})", "0");
        Node.RunDiskWork();
        WriteMeanwhile(write.Split(' '));
        Assert.Equal((expected, 2), (Await(reader), LongRuns));
    }

    [Fact]
    public void A_forwarded_long_read_holds_only_the_batches_of_its_own_connection()
    {
        var origin = new ForwardOrigin(Third, shard: 0, stream: 9, Core.Term.Value, Self, Node);
        Forward(origin, number: 1, lane: 7, "eval", Slowly, "0");
        Forward(origin, number: 2, lane: 7, "set", "a", "1");
        Forward(origin, number: 3, lane: 8, "set", "b", "1");
        Commit();
        Assert.Equal([3], Sent(ForwardOutcome.Answered));
        RunWorkers();
        Commit();
        Commit();
        Assert.Equal([1, 2, 3], Sent(ForwardOutcome.Answered).Order());
    }

    [Fact, Trait("Guarantee", "G35")]
    public void A_write_that_runs_alone_outlasts_the_timeout_while_others_get_a_definite_error_and_an_alarm_names_it()
    {
        var origin = new ForwardOrigin(Third, shard: 0, stream: 9, Core.Term.Value, Self, Node);
        Forward(origin, number: 1, lane: 7, "eval", "redis.call('incr', 'n') " + Slowly, "0");
        Assert.Equal(":1", WriteMeanwhile("incr", "n"));
        RunWorkers();
        var other = Send("incr", "n");
        for (int second = 0; second < 30; second += 2) Pass(seconds: 2);
        Assert.StartsWith("TRYAGAIN the shard is busy", other.Reply);
        Assert.Equal(("EVAL", 15), (Node.Cell.HeldBy, Sent(ForwardOutcome.Pending).Length));

        RunWorkers();
        Pass(seconds: 0.1);
        Commit();
        Assert.Equal("$-1", TestClient.Text(Node.LastSent<ForwardReply>().Batch!, 0));
        Assert.Equal(("$1 2", null), (Run("get", "n"), Node.Cell.HeldBy));
    }

    [Fact]
    public void A_leader_that_turns_away_every_write_for_long_tells_the_verdict_until_it_appends_one()
    {
        var script = Send("eval", "redis.call('incr', 'n') " + Slowly, "0");
        for (int second = 0; second < 20; second += 2)
        {
            Send("incr", "other");
            Pass(seconds: 2);
        }

        Assert.StartsWith("TRYAGAIN the shard is busy", Node.Cell.Refusals.LastingAt(Now));
        Await(script);
        Assert.Null(Node.Cell.Refusals.LastingAt(Now));
    }

    [Theory, InlineData("redis.call('incr', 'n') "), InlineData("")]
    public void An_endless_script_is_stopped_at_its_own_limit(string first)
    {
        var endless = Send("eval", first + "while true do end", "0");
        Pass(seconds: 60.1);
        Assert.StartsWith("ERR the command was stopped and changed nothing", Await(endless));
        Assert.Equal(":0", Run("exists", "n"));
    }

    [Fact]
    public void A_read_that_a_write_has_spoilt_runs_alone_at_its_limit_and_does_not_fail()
    {
        Run("set", "a", "1");
        var reader = Send("eval", "local a = redis.call('get', 'a') " + Slowly + "return a", "0");
        WriteMeanwhile("swapdb", "1", "2");
        Pass(seconds: 60.1);
        Assert.Equal(("$1 1", 2), (Await(reader), LongRuns));
    }

    [Fact]
    public void Long_writes_take_turns_while_other_clients_go_on_and_one_without_a_turn_gets_a_definite_error()
    {
        var scripts = Enumerable.Range(0, 4).Select(_ => Send("eval", "redis.call('incr', 'n') " + Slowly, "0")).ToList();
        Assert.Equal("+OK", WriteMeanwhile("set", "a", "1"));
        for (int run = 0; run < 3; run++)
        {
            Pass(seconds: 3);
            Parts.Execution.BeginTurn();
            RunWorkers();
            Commit();
        }

        Assert.Equal(("$-1", "$-1", 2), (scripts[0].Reply, scripts[1].Reply, LongRuns));
        Assert.StartsWith("TRYAGAIN the shard is busy with a long", scripts[3].Reply);
        Assert.Equal("$1 2", Run("get", "n"));
    }

    [Fact]
    public void The_reply_to_a_write_leaves_before_a_long_command_of_its_pipeline_begins()
    {
        var client = Send(batch =>
        {
            TestClient.AddCall(batch, "rpush", "jobs", "a");
            TestClient.AddCall(batch, "eval", Slowly, "0");
            batch.Allowance = ReplyAllowance.Of(chain: 1, ReplyAllowance.BytesMax);
        });
        Assert.Equal((":1", 0), (Await(client), LongRuns));
        Assert.Empty(Store.ReadSets);
    }

    [Fact]
    public void A_node_that_stops_answers_a_long_command_within_the_write_timeout()
    {
        var endless = Send("eval", "redis.call('incr', 'n') while true do end", "0");
        Leadership.IsNodeLeaving = true;
        Pass(seconds: 4.1);
        Assert.EndsWith("the shard's leader is shutting down", Await(endless));
    }

    private void Pass(double seconds)
    {
        Node.Advance(seconds);
        Scheduler.Advance(Now);
    }

    private void Forward(ForwardOrigin origin, int number, int lane, params string[] command)
    {
        Send(batch =>
        {
            TestClient.AddCall(batch, command);
            (batch.Owner, batch.OwnerTag, batch.Progress.ForwardedLane) = (origin, number, lane);
        });
        EndTurn();
    }

    private long[] Sent(ForwardOutcome outcome) =>
        [.. Node.Sent.Select(sent => sent.Message).OfType<ForwardReply>().Where(one => one.Outcome == outcome).Select(one => one.Number)];
}
