using Cluster.Shards.Tests.Support;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Log;
using Cluster.Storage.Sessions;
using Cluster.Storage.Store;
using Cluster.Storage.Threading;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Sessions;

/// <summary>Two attempts of one write of a session at one leader, of which the older one waits for values (R11).</summary>
public sealed class RepeatedEvaluationTests : IDisposable, IBatchOwner
{
    private static readonly Term Term = new(1);

    private readonly string _folder = Directory.CreateTempSubdirectory("evaluation-").FullName;
    private readonly WriterPool _writers = new(1);
    private readonly ManualTimeProvider _time = new();
    private readonly ShardStore _store;
    private readonly BatchAppender _appender;
    private readonly SessionStamp _stamp = new(SessionId.Create(1, 7), 1);

    public RepeatedEvaluationTests()
    {
        _store = ShardStore.Open(new ShardStoreOptions
        {
            Hasher = new SipKeyHasher(1, 2),
            Epochs = new EpochDomain(),
            Log = new ShardLogOptions
            {
                Folder = Path.Combine(_folder, "0"),
                Shard = 0,
                ClusterId = Guid.NewGuid(),
                Environment = StorageEnvironment.ForProcess(_writers),
                Listener = new NobodyListens(),
                CreateIfMissing = true,
                SegmentBytes = 1 << 20,
                BufferBytes = 1 << 20,
            },
        });
        _appender = new BatchAppender(_store, new HybridClock(_time), WritePolicy.Quorum);
    }

    [Fact]
    public void A_held_attempt_appends_nothing_after_a_newer_attempt_replaced_it()
    {
        var old = Batch(commands: 1);
        Assert.Equal(1, Evaluate(old, 0));
        Increment(old, "b");
        var newer = Batch(commands: 2);
        newer.Attempt.MayBeAppended = true;
        Assert.Equal(2, Evaluate(newer, 0));
        Assert.Equal((1, 1), (newer.ReplyTo(0).Integer, newer.ReplyTo(1).Integer));
        var last = _store.LastLsn;

        Assert.Equal(2, Evaluate(old, 1));

        Assert.Equal(last, _store.LastLsn);
        Assert.StartsWith("UNKNOWN ", System.Text.Encoding.ASCII.GetString(old.ReplyBytes(1)));
    }

    [Fact]
    public void A_held_attempt_appends_nothing_after_a_later_write_of_its_session()
    {
        var old = Batch(commands: 1);
        Evaluate(old, 0);
        Increment(old, "b");
        var later = Batch(commands: 1);
        later.Stamp = _stamp with { Sequence = 2 };
        Evaluate(later, 0);
        var last = _store.LastLsn;
        Assert.Equal(2, Evaluate(old, 1));
        Assert.Equal(last, _store.LastLsn);
    }

    [Fact]
    public void An_attempt_from_a_closed_stream_is_not_evaluated()
    {
        var origin = new ForwardOrigin(Guid.NewGuid(), shard: 0, stream: 1, term: 1, Guid.NewGuid(), new Nowhere());
        var batch = Batch(commands: 1);
        batch.Owner = origin;
        origin.IsOver = true;
        Evaluate(batch, 0);
        Assert.Equal(ReplyKind.Error, batch.ReplyTo(0).Kind);
        Assert.Equal(Lsn.None, _store.LastLsn);
    }

    [Fact]
    [Trait("Guarantee", "G18")]
    public void A_held_read_from_a_closed_stream_does_not_see_a_write_of_the_next_stream()
    {
        var read = CommandBatch.Rent();
        read.Add(CommandKind.Get, "a"u8);
        read.Owner = new ForwardOrigin(Guid.NewGuid(), shard: 0, stream: 1, term: 1, Guid.NewGuid(), new Nowhere()) { IsOver = true };
        Evaluate(Batch(commands: 1), 0);

        Evaluate(read, 0);

        Assert.StartsWith("TRYAGAIN ", System.Text.Encoding.ASCII.GetString(read.ReplyBytes(0)));
    }

    [Fact]
    public void An_attempt_that_was_not_overtaken_resumes_where_it_stopped()
    {
        var batch = Batch(commands: 1);
        Evaluate(batch, 0);
        Increment(batch, "a");
        Assert.Equal(2, Evaluate(batch, 1));
        Assert.Equal(2, batch.ReplyTo(1).Integer);

        // A retry with one more command finds the earlier ones.
        var again = Batch(commands: 1);
        Increment(again, "a");
        Increment(again, "a");
        again.Attempt.MayBeAppended = true;
        Evaluate(again, 0);
        Assert.Equal((1, 2, 3), (again.ReplyTo(0).Integer, again.ReplyTo(1).Integer, again.ReplyTo(2).Integer));
        Increment(again, "a");
        Evaluate(again, 3);
        Assert.Equal(4, again.ReplyTo(3).Integer);
        Assert.Equal(4, _store.LastLsn.Value);
    }

    [Fact]
    public void An_abandoned_write_reports_the_term_and_LSN_of_its_record()
    {
        var batch = Batch(commands: 2);
        Evaluate(batch, 0);
        batch.Attempt.Rewind(Term.Value);
        batch.RefuseUnanswered("CLUSTERDOWN"u8);
        Assert.Equal("UNKNOWN outcome unknown, shard=0 term=1 lsn=1", System.Text.Encoding.ASCII.GetString(batch.ReplyBytes(0)));
        Assert.Equal("UNKNOWN outcome unknown, shard=0 term=1 lsn=2", System.Text.Encoding.ASCII.GetString(batch.ReplyBytes(1)));
    }

    [Fact]
    public void A_transaction_with_a_nested_session_stamp_is_rejected()
    {
        var nested = Batch(commands: 1);
        var batch = CommandBatch.Rent();
        batch.Arguments.BeginTransaction(0, writes: true);
        batch.Arguments.EndTransaction(nested);
        Evaluate(batch, 0);
        Assert.Equal("ERR the transaction is malformed", System.Text.Encoding.ASCII.GetString(batch.ReplyBytes(0)));
        Assert.Equal(Lsn.None, _store.LastLsn);
    }

    [Fact]
    public void The_expiry_of_a_watched_key_aborts_the_transaction()
    {
        var client = CommandBatch.Rent();
        client.Arguments.AddWithNumber(CommandKind.Set, "lock"u8, -20_000, "mine"u8, CommandFlags.Expires);
        client.Add(CommandKind.Watch, "lock"u8);
        Evaluate(client, 0);
        var token = WatchToken.Read(client.ReplyBytes(1));
        _time.Advance(TimeSpan.FromMilliseconds(30));

        var batch = CommandBatch.Rent();
        TestClient.AddTransaction(batch, b => b.Add(CommandKind.Set, "guarded"u8, "1"u8), ("lock", token));
        Evaluate(batch, 0);

        Assert.Equal(ReplyKind.Nil, batch.ReplyTo(0).Kind);
        Assert.False(_store.Find("guarded"u8).Found);
    }

    [Fact]
    public void A_time_to_live_counts_from_a_log_in_the_future_until_its_first_clock_record()
    {
        const long Minute = 60_000_000;
        long now = new HybridClock(_time).Now;
        _store.AppendPut(Term, now + 60 * Minute, session: default, "key"u8, "value"u8);
        Assert.Equal(now + 61 * Minute, ExpireInAMinute());
        _store.AppendClock(Term, now, default);
        Assert.Equal(now + Minute, ExpireInAMinute());

        long ExpireInAMinute()
        {
            var batch = CommandBatch.Rent();
            batch.Arguments.AddWithNumber(CommandKind.Expire, "key"u8, -Minute);
            Evaluate(batch, 0);
            return _store.Find("key"u8).ExpiresAt;
        }
    }

    public void Dispose()
    {
        _store.Dispose();
        _writers.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    void IBatchOwner.Completed(CommandBatch batch) => Assert.Fail("an appender completes no batch");

    private int Evaluate(CommandBatch batch, int from)
    {
        batch.Owner ??= this;
        return _appender.Evaluate(batch, Term, new HeldBatch(batch) { Next = from }).Next;
    }

    private CommandBatch Batch(int commands)
    {
        var batch = CommandBatch.Rent();
        for (int i = 0; i < commands; i++) Increment(batch, i == 0 ? "a" : "b");
        batch.Stamp = _stamp;
        return batch;
    }

    private static void Increment(CommandBatch batch, string key) =>
        batch.Arguments.AddWithNumber(CommandKind.Increment, TestClient.Bytes(key), 1);

    private sealed class NobodyListens : ILogListener
    {
        public void Flushed(Lsn through)
        {
        }

        public void FlushFailed(Exception cause)
        {
        }
    }

    private sealed class Nowhere : IShardPeers
    {
        public void Send(Guid to, int shard, IShardMessage message) => message.Release();
    }
}
