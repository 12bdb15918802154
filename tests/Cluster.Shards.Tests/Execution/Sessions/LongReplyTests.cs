using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Execution.Sessions;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Sessions;
using Xunit;
using static Cluster.Shards.Tests.Support.TestClient;

namespace Cluster.Shards.Tests.Execution.Sessions;

/// <summary>C20: which long replies a retry finds, and when they go.</summary>
public sealed class LongReplyTests : PartTestKit
{
    private static readonly string Long = new('x', 300);

    private static readonly Dictionary<string, Action<CommandBatch>> Neighbours = new()
    {
        ["GETDEL"] = b => b.Add(CommandKind.GetDelete, "long"u8),
        ["SET GET"] = b => b.Add(CommandKind.Set, "long"u8, "new"u8, CommandFlags.ReturnOld),
        ["transaction of strings"] = b => AddTransaction(b, c => c.Add(CommandKind.GetDelete, "long"u8)),
        ["many replies that each fit"] = b =>
        {
            for (int i = 0; i < 127; i++) b.Add(CommandKind.Set, "other"u8, Bytes(Long[..200]), CommandFlags.ReturnOld);
        },
        ["MSET after a write without a record"] = b =>
        {
            b.Add(CommandKind.Set, "long"u8, "new"u8, CommandFlags.ReturnOld | CommandFlags.IfAbsent);
            b.Arguments.AddSetMany();
            b.Arguments.AddPair("other"u8, "v"u8);
        },
    };

    private readonly Guid _session;
    private long _sequence;

    public LongReplyTests()
    {
        Lead();
        _session = SessionId.Create(Node.Services.Hybrid.Now, 7);
        Execute(b =>
        {
            b.Add(CommandKind.Set, "long"u8, Bytes(Long));
            AddCall(b, "rpush", "queue", "first", "second");
        });
    }

    public static IEnumerable<object[]> Pipelines =>
        from neighbour in Neighbours.Keys
        from form in Enumerable.Range(0, 4)
        select new object[] { neighbour, form % 2 == 0, form / 2 == 0 };

    [Theory, MemberData(nameof(Pipelines))]
    [Trait("Guarantee", "G38")]
    public void A_retried_pop_returns_its_element_beside_other_long_replies(string neighbour, bool popsFirst, bool inTransaction)
    {
        Action<CommandBatch> alone = b => AddCall(b, "lpop", "queue"), pop = inTransaction ? b => AddTransaction(b, alone) : alone;
        var pipeline = popsFirst ? pop + Neighbours[neighbour] : Neighbours[neighbour] + pop;
        string[] replies = Execute(pipeline);
        Assert.Contains("first", replies[popsFirst ? 0 : ^1]);
        var last = Store.LastLsn;

        Assert.Equal(replies, Retry(pipeline));
        Assert.Equal(last, Store.LastLsn);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void A_script_that_only_publishes_is_not_run_again_by_a_retry(int copies)
    {
        string script = $"redis.call('publish', 'news', 'x') return redis.call('lindex', KEYS[1], 0):rep({copies})";
        Action<CommandBatch> publish = b => AddCall(b, "eval", script, "1", "queue");
        string[] replies = Execute(publish);
        Assert.Contains("first", replies[0]);
        Assert.True(Store.AppendDelete(Core.Term, Store.Stamp(Node.Services.Hybrid), session: default, "queue"u8).Appended);
        Assert.Equal(replies, Retry(publish));
    }

    [Theory]
    [InlineData("GETDEL")]
    [InlineData("SET GET")]
    [InlineData("transaction of strings")]
    [InlineData("many replies that each fit")]
    [Trait("Guarantee", "G38")]
    public void A_retried_write_of_strings_returns_the_old_value(string name)
    {
        string[] replies = Execute(Neighbours[name]);
        Assert.Contains(Long[..200], replies[^1]);
        Assert.Equal(replies, Retry(Neighbours[name]));
    }

    [Theory, Trait("Guarantee", "G29")]
    [InlineData("getex text ex 700", 120_000), InlineData("getex text ex 700", 3000), InlineData("hgetex hash ex 700 fields 1 f", 20_000)]
    [InlineData("eval redis.call('expire','hash',700);return{redis.call('hget','hash','f'),1,redis.call('get','text')} 0", 120_000)]
    public void A_read_that_renews_stores_no_copy_of_its_reply_and_a_retry_gets_it_also_after_overwrites(string command, int bytes)
    {
        string value = new Random(1).GetString("abcdef", bytes);
        Execute(Storing(value));
        Action<CommandBatch> renew = b => AddCall(b, command.Split(' '));
        string[] replies = Execute(renew);
        Assert.Contains(value, replies[0]);
        Assert.InRange(Store.Find(LongReplies.KeyOf(Store.LastLsn).Span).Location.Length, 1, 200);
        Assert.Equal(replies, Retry(renew));

        long renewal = _sequence;
        foreach (char letter in "xy") Execute(Storing(new string(letter, bytes)));
        (var last, long newest, _sequence) = (Store.LastLsn, _sequence, renewal);
        Assert.Equal(replies, Retry(renew));
        Assert.Equal(last, Store.LastLsn);
        _sequence = newest;
        Assert.Equal(replies[0].Replace(value, new string('y', bytes)), Execute(renew)[0]);
    }

    [Theory, Trait("Guarantee", "G38")]
    [InlineData("getdel text"), InlineData("getset text new"), InlineData("hgetdel hash fields 1 f")]
    public void What_a_command_takes_away_is_copied_into_its_stored_reply(string command)
    {
        Execute(Storing(new string('v', 600_000)) + (b => AddCall(b, "append", "text", "leaves its pages to the sweep")));
        Execute(b => AddCall(b, command.Split(' ')));
        Assert.InRange(Store.Find(LongReplies.KeyOf(Store.LastLsn).Span).Location.Length, 600_000, 601_000);
    }

    [Fact, Trait("Tier", "2")]
    public void A_shard_that_goes_round_the_ring_between_sweeps_deletes_old_replies_and_keeps_new_ones()
    {
        Action<CommandBatch> pop = b => AddCall(b, "rpop", "queue");
        var written = new List<Lsn>();
        for (int period = 0; period < 4; period++)
        {
            for (int i = 1; i <= LongReplies.Slots; i++)
            {
                Assert.True(Store.AppendDelete(Core.Term, Store.Stamp(Node.Services.Hybrid), session: default, "absent"u8).Appended);
                if (i % 4096 == 0) Commit();
            }

            Execute(b => AddCall(b, "rpush", "queue", Long));
            string[] popped = Execute(pop);
            written.Add(Store.LastLsn);
            for (int round = 0; round < 10; round++) Parts.Term!.Pages.Advance(Now + period * 60_000_000L + round * 10_000);

            Assert.Equal(popped, Retry(pop));
            Assert.Equal([written[^1]], written.Where(lsn => Store.Find(LongReplies.KeyOf(lsn).Span).Found));
        }
    }

    private static Action<CommandBatch> Storing(string value) => b =>
    {
        b.Add(CommandKind.Set, "text"u8, Bytes(value));
        AddCall(b, "hset", "hash", "f", value);
    };

    private static string[] RepliesOf(CommandBatch batch) => [.. Enumerable.Range(0, batch.Count).Select(i => Text(batch, i))];

    private CommandBatch Stamped(Action<CommandBatch> fill, long sequence)
    {
        var batch = CommandBatch.Rent();
        fill(batch);
        (batch.Owner, batch.Progress.SubmittedAt, batch.Stamp) = (this, Now, new SessionStamp(_session, sequence));
        return batch;
    }

    private string[] Execute(Action<CommandBatch> fill)
    {
        var batch = Stamped(fill, ++_sequence);
        int answered = Replies.Count;
        Scheduler.Execute(batch);
        for (int turn = 0; turn < 10 && Replies.Count == answered; turn++)
        {
            Node.RunDiskWork();
            Commit();
            foreach (var fetch in Posted.OfType<ValueFetch>()) Parts.Execution.ValuesFetched(fetch);
            Posted.Clear();
            Scheduler.ResumeHeld();
        }

        return RepliesOf(batch);
    }

    /// <summary>As at the next leader, which has only the log.</summary>
    private string[] Retry(Action<CommandBatch> fill)
    {
        var batch = Stamped(fill, _sequence);
        batch.Attempt.MayBeAppended = true;
        var appender = new BatchAppender(Store, Node.Services.Hybrid, WritePolicy.Quorum);
        for (var held = new HeldBatch(batch); appender.Evaluate(batch, Core.Term, held) is { Need: not Need.Nothing } evaluation;)
        {
            held.Advance(evaluation);
            held.Fetch = evaluation.Wanted;
            Assert.True(held.Fetch?.TryStart(held, Node, Node));
            Node.RunDiskWork();
        }

        return RepliesOf(batch);
    }
}
