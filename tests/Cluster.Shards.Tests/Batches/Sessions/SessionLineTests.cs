using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Cluster.Storage.Sessions;
using Cluster.Storage.Time;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Sessions;

/// <summary>Which batches of a connection wait, and which reads are kept. A batch is written as commands between semicolons.</summary>
public sealed class SessionLineTests : IBatchOwner
{
    private readonly ShardQueue _queue = new(0, batchesMax: 1, bytesMax: 1, TimeProvider.System);
    private readonly HybridClock _clock = new(TimeProvider.System);
    private readonly ConnectionSession _session = new();
    private readonly List<CommandBatch> _returned = [];

    [Theory]
    [InlineData("get a", "set b", false)]
    [InlineData("set a", "set a", false)]
    [InlineData("set a", "get a", false)]
    [InlineData("get a", "get a; set b", false)]
    [InlineData("sinter a b", "smove c d m", false)]
    [InlineData("get a", "set a", true)]
    [InlineData("set b; get a", "set c; set a", true)]
    [InlineData("sinter a b", "smove c b m", true)]
    [InlineData("multi a", "set a", true)]
    [InlineData("multi a", "set b", false)]
    [InlineData("get a", "get a; joined b; set b", true)]
    [InlineData("count", "set a", true)]
    [InlineData("get a", "flush", true)]
    [InlineData("get a", "eval return 1 b", true)]
    [InlineData("eval_ro return 1 b", "set a", true)]
    [InlineData("sort_ro b by w*", "set a", true)]
    [Trait("Guarantee", "G18")]
    public void A_batch_waits_only_for_reads_that_could_not_be_repeated_behind_it(string first, string second, bool waits)
    {
        var (earlier, later) = (Batch(first), Batch(second));
        Assert.True(Admit(earlier));

        Assert.Equal((!waits, waits), (Admit(later), _session.HasWaiting));

        Answer(earlier);
        Assert.Equal(waits, _queue.TryTake(out var released) && released == later && Admit(later));
        Assert.False(_session.HasWaiting);
    }

    [Theory]
    [InlineData("get a; set b; get b", "---")]
    [InlineData("get a; get b; set b", "-k-")]
    [InlineData("get c; get a; get a; joined b; set b", "-kkk-")]
    [InlineData("get a; count; set b; count", "kk--")]
    [InlineData("get a; eval return 0; get a; set b", "k---")]
    public void A_read_is_kept_if_it_shares_a_key_with_a_later_write_or_kept_read(string commands, string kept)
    {
        var batch = Batch(commands);

        SettledKeys.MarkKeptReads(batch);

        Assert.Equal(kept, string.Concat(Enumerable.Range(0, batch.Count).Select(index => batch[index].IsKept ? 'k' : '-')));
    }

    [Fact]
    [Trait("Guarantee", "G5")]
    public void Batches_behind_a_waiting_one_take_their_sequences_and_return_in_order()
    {
        CommandBatch[] batches = [Batch("get a"), Batch("set a"), Batch("set b"), Batch("get c")];
        Assert.Equal([true, false, false, false], batches.Select(Admit));

        Answer(batches[0]);
        while (_queue.TryTake(out var released)) Assert.True(Admit(released));
        foreach (int index in (int[])[3, 1, 2]) Answer(batches[index]);

        Assert.Equal([0, 1, 2, 0], batches.Select(static batch => batch.Stamp.Sequence));
        Assert.Equal(batches, _returned);
    }

    [Fact]
    public void A_shard_that_stops_returns_all_waiting_batches()
    {
        CommandBatch[] batches = [Batch("get a"), Batch("set a"), Batch("get a"), Batch("set a")];
        Assert.Equal([true, false, false, false], batches.Select(Admit));

        batches[0].RejectAsStopped();
        _queue.RefuseIfAbandoned();

        Assert.Equal(batches, _returned);
        Assert.False(_session.HasWaiting);
    }

    [Theory, InlineData(true), InlineData(false)]
    [Trait("Guarantee", "G29")]
    public void A_session_ends_before_a_shard_may_have_evicted_it_and_otherwise_goes_on(bool leavesRecords)
    {
        HashSet<Guid> ids = [];
        for (long now = 0; now < SessionLimits.IdleMicros; now += SessionLimits.IdleMicros / 10)
        {
            var batch = Batch("set a");
            batch.Progress.SubmittedAt = now;
            Assert.True(Admit(batch));
            ids.Add(batch.Stamp.Id);
            if (leavesRecords) batch.Replies.SetOk(0);
            else batch.Replies.SetNil(0);
            batch.Complete();
        }

        Assert.Equal(leavesRecords ? 1 : 2, ids.Count);
        Assert.All(ids, id => Assert.True(_session.Is(0, id)));
    }

    [Fact]
    public void A_session_goes_on_after_an_unknown_write_although_a_read_was_served_since()
    {
        var (lost, read, next) = (Batch("set a"), Batch("get a"), Batch("set a"));
        Assert.True(Admit(lost));
        lost.Replies.SetUnknown(0, 0, 0, 0);
        lost.Complete();
        Assert.True(Admit(read));
        Answer(read);

        next.Progress.SubmittedAt = SessionLimits.IdleMicros;
        Assert.True(Admit(next));

        Assert.Equal(lost.Stamp with { Sequence = 2 }, next.Stamp);
    }

    [Theory]
    [InlineData("get a", "set b", true)]
    [InlineData("get a; sinter c d", "get e; set b", true)]
    [InlineData("get a", "set a", false)]
    [InlineData("get a", "get a; set b", false)]
    [InlineData("get a; set c", "set b", false)]
    [InlineData("count", "set b", false)]
    [InlineData("get a", "flush", false)]
    [Trait("Guarantee", "G18")]
    public void Deferred_commands_that_a_write_has_passed_run_again_only_if_they_read_other_keys(string first, string second, bool runs)
    {
        var (deferred, writer, read) = (Batch(first), Batch(second), Batch("get a"));
        deferred.Deferral.Begin(0);
        Answer(writer);
        Answer(read);

        var order = new DeferralOrder();
        foreach (var batch in (CommandBatch[])[deferred, writer, read]) order.Visit(batch);

        Assert.Equal((runs, !runs), (deferred.Replies.HasDeferred, deferred.IsRefused(0)));
        Assert.Equal((false, runs), (writer.Replies.HasDeferred, read.Replies.HasDeferred));
    }

    void IBatchOwner.Completed(CommandBatch batch) => _returned.Add(batch);

    private static void Answer(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++) batch.Replies.SetOk(i);
        batch.Complete();
    }

    private static void Add(CommandBatch batch, string[] words)
    {
        byte[] key = TestClient.Bytes(words[^1]);
        if (words[0] == "get") batch.Add(CommandKind.Get, key);
        else if (words[0] == "joined") batch.Add(CommandKind.Get, key, flags: CommandFlags.Joined);
        else if (words[0] == "set") batch.Add(CommandKind.Set, key, "v"u8);
        else if (words[0] == "count") batch.Add(CommandKind.Count);
        else if (words[0] == "flush") batch.Add(CommandKind.FlushAll);
        else if (words[0] == "multi") TestClient.AddTransaction(batch, commands => commands.Add(CommandKind.Get, key));
        else TestClient.AddCall(batch, words);
    }

    private bool Admit(CommandBatch batch) => batch.Attempt.TryAdmit(_queue, _clock);

    private CommandBatch Batch(string commands)
    {
        var batch = CommandBatch.Rent();
        (batch.Owner, batch.Session) = (this, _session);
        foreach (string command in commands.Split("; ")) Add(batch, command.Split(' '));
        return batch;
    }
}
