using Cluster.Commands.Import;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>C39, for commands that write.</summary>
public sealed class WriteBesideTests()
    : WorkerTestKit(new ShardSettings { ActorStepsMax = 10_000, CommandTimeLimit = TimeSpan.FromMinutes(1) })
{
    private const string Slowly = "for i = 1, 1000000 do end ";

    /// <summary>A value that gets a page of its own.</summary>
    private static string Paged(char letter) => new(letter, 3000);

    [Theory]
    [InlineData(Slowly + "redis.call('incr', 'n')")]
    [InlineData("redis.call('incr', 'n') " + Slowly)]
    public void Other_keys_are_written_while_a_long_script_writes_and_it_runs_once(string script)
    {
        var writer = Send("eval", script, "0");
        Assert.Equal("+OK", WriteMeanwhile("set", "b", "1"));
        Node.RunDiskWork();
        Assert.Equal("+OK", WriteMeanwhile("set", "b", "2"));
        Assert.Equal(("$-1", 1), (Await(writer), LongRuns));
        Assert.Equal(("$1 1", "$1 2"), (Run("get", "n"), Run("get", "b")));
        Assert.Empty(Store.ReadSets);
    }

    [Theory]
    [InlineData("redis.call('incr', 'n')", "set n 5", "$1 6")]
    [InlineData("redis.call('set', 'n', redis.call('get', 'a'))", "set a 7", "$1 7")]
    [InlineData("redis.call('set', 'n', redis.call('exists', 'a'))", "del a", "$1 0")]
    [InlineData("redis.call('set', 'n', redis.call('exists', 'a'))", "swapdb 0 1", "$1 0")]
    [InlineData("redis.call('set', 'n', redis.call('exists', 'absent'))", "set absent 1", "$1 1")]
    [InlineData("redis.call('set', 'n', redis.call('dbsize'))", "set b 1", "$1 2")]
    [InlineData("redis.call('set', 'n', #redis.call('scan', 0)[2])", "set b 1", "$1 2")]
    [InlineData("redis.call('set', 'n', #redis.call('randomkey'))", "set b 1", "$1 1")]
    [InlineData("redis.call('flushall') redis.call('set', 'n', redis.call('exists', 'b'))", "set b 1", "$1 0")]
    [InlineData("redis.call('set', 'n', 'v')", "set n w", "$1 v")]
    public void A_write_of_what_it_has_read_or_written_makes_it_run_again_and_it_takes_effect_once(string work, string write, string n)
    {
        Run("set", "a", "1");
        var writer = Send("eval", $"{Slowly} redis.log(redis.LOG_WARNING, 'ran') {work}", "0");
        Node.RunDiskWork();
        Assert.NotNull(WriteMeanwhile(write.Split(' ')));
        Assert.Equal(("$-1", 2), (Await(writer), LongRuns));
        Assert.Equal(n, Run("get", "n"));
        Assert.Single(Node.Lines, line => line == "script: ran");
    }

    [Fact]
    public void A_flush_of_the_shard_makes_it_run_again()
    {
        Run("set", "n", "5");
        var writer = Send("eval", Slowly + "return redis.call('incr', 'n')", "0");
        Node.RunDiskWork();
        Send(batch => batch.Add(CommandKind.FlushAll));
        Assert.Equal((":1", 2), (Await(writer), LongRuns));
    }

    [Fact]
    public void A_key_that_expires_and_is_seen_as_gone_does_not_come_back()
    {
        Run("set", "n", "5", "px", "1000");
        var writer = Send("eval", Slowly + "return redis.call('persist', 'n')", "0");
        Node.RunDiskWork();
        Node.Advance(seconds: 1.1);
        Parts.Execution.BeginTurn();
        var reader = Send("exists", "n");
        Commit();
        Commit(); // The leadership round of the read.
        Assert.Equal(":0", reader.Reply);
        Assert.Equal((":0", 2), (Await(writer), LongRuns));
    }

    [Fact]
    public void Values_that_get_their_first_pages_at_the_same_time_keep_them_apart()
    {
        string[] scripts =
        [
            Slowly + "redis.call('hset', 'a', 'f', ARGV[1])",
            Slowly + "redis.call('hset', 'b', 'f', ARGV[1])",
            "redis.call('hset', 'c', 'f', ARGV[1]) " + Slowly,
        ];
        var writers = scripts.Select((script, i) =>
        {
            Parts.Execution.BeginTurn();
            return Send("eval", script, "0", Paged((char)('a' + i)));
        }).ToList();
        Assert.Equal(3, Store.ReadSets.Count);
        Node.RunDiskWork();
        Assert.Equal(":1", WriteMeanwhile("hset", "d", "f", Paged('d')));

        Assert.All(writers, writer => Assert.Equal("$-1", Await(writer)));
        Assert.Equal(3, LongRuns);
        Assert.All("abcd", key => Assert.Equal($"$3000 {Paged(key)}", Run("hget", $"{key}", "f")));
    }

    [Fact]
    public void Each_place_stops_before_the_owners_of_the_next_and_the_last_before_those_of_moves()
    {
        for (int place = 0; place <= RunBeside.WriterPlace; place++)
        {
            var run = new RunBeside(place);
            run.NoteOwner(run.FirstOwner);
            Assert.False(run.WasFutile);
            run.NoteOwner(Math.Min(new RunBeside(place + 1).FirstOwner, 1 << 20));
            Assert.True(run.WasFutile);
        }
    }

    [Fact]
    public void A_reader_of_a_page_without_a_head_conflicts_with_any_write()
    {
        var run = new RunBeside(place: 0);
        run.NoteLookup(Store.HashOf(ImportCommands.Token.Span));
        Assert.False(run.Reads.HasConflict);
        run.Reads.NoteWrite(Store.HashOf(ImportCommands.Token.Span));
        Assert.True(run.Reads.HasConflict);
    }

    [Fact]
    public void A_long_write_holds_nobody_while_it_reads_from_disk()
    {
        Run("hset", "cold", "f", Paged('c'));
        Cool();
        var writer = Send("eval", "redis.call('incr', 'n') " + Slowly + "return #redis.call('hget', 'cold', 'f')", "0");
        Assert.Equal(":1", WriteMeanwhile("incr", "other"));
        Assert.False(Scheduler.RunsAlone);
        Assert.Equal((":3000", 1), (Await(writer), LongRuns));
    }

    [Fact]
    public void A_long_write_starts_while_long_reads_have_all_their_places()
    {
        for (int i = 0; i <= RunBeside.SharedPlaces; i++)
        {
            Parts.Execution.BeginTurn();
            Send("eval", Slowly, "0");
        }

        Parts.Execution.BeginTurn();
        Send("eval", "redis.call('incr', 'n') " + Slowly, "0");
        Assert.Equal(RunBeside.SharedPlaces + 1, Store.ReadSets.Count);
        RunWorkers();
        Assert.Equal("$1 1", Run("get", "n"));
    }
}
