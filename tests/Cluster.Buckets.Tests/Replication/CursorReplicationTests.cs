using System.Text.Json;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests.Replication;

public class CursorReplicationTests : BucketTest
{
    [Fact]
    public void Catching_up_stays_incremental_across_checkpoints_and_restarts()
    {
        using (Bucket primary = Open(), replica = Open("replica"))
        {
            primary.InsertMany(Docs(0, 300, 3000));
            Assert.Equal(primary.Status.Pages, CatchUp(primary, replica));
            primary.Update(BucketQuery.ById(7), new BsonDocument("n", 9));
        }

        using (Bucket primary = Open(), replica = Open("replica")) Assert.Equal(3, CatchUp(primary, replica));
        Assert.True(File.ReadAllBytes(PathOf("primary")).AsSpan(64).SequenceEqual(File.ReadAllBytes(PathOf("replica")).AsSpan(64)));
    }

    [Fact]
    public void Gaps_foreign_histories_and_future_cursors_have_their_own_errors()
    {
        var (primary, replica, other) = (Open(), Open("replica"), Open("other"));
        primary.Insert(Doc(1));
        other.Insert(Doc(9));
        var first = primary.ReplicationCursor;
        primary.Insert(Doc(2));
        var gap = Fails(BucketError.ReplicationGap, () => Apply(replica, primary.ReadReplicationBatch(first)!));
        Assert.Equal(replica.ReplicationCursor, gap.Cursor);
        Fails(BucketError.OtherGeneration, () => Apply(other, primary.ReadReplicationBatch(default)!));
        Fails(BucketError.OtherGeneration, () => Apply(primary, other.ReadReplicationBatch(default)!));
        Fails(BucketError.OtherGeneration, () => CatchUp(primary, other));
        Fails(BucketError.InvalidCursor, () => primary.ReadReplicationBatch(first with { Sequence = 3 }));
        Assert.Equal([Doc(9)], other.Find());
    }

    [Fact]
    public void A_promoted_replica_feeds_its_former_primary_unless_both_have_written()
    {
        var (a, b) = (Open(), Open("replica"));
        a.Insert(Doc(1));
        CatchUp(a, b);
        Fails(BucketError.ReadOnly, () => b.Insert(Doc(2)));
        b.Promote();
        b.Insert(Doc(2));
        CatchUp(b, a);
        AssertSamePages(b, a);
        a.Promote();
        b.Insert(Doc(3));
        Fails(BucketError.OtherGeneration, () => CatchUp(b, a));
    }

    [Theory]
    [InlineData(null, "0123456789abcdef", "not signed")]
    [InlineData("0123456789abcdef", null, "no ReplicationKey")]
    [InlineData("0123456789abcdef", "0123456789abcdeF", "does not match")]
    public void A_batch_needs_the_replicas_key(string? sent, string? expected, string message)
    {
        var primary = Open("primary", With(sent));
        primary.Insert(Doc(1));
        Assert.Contains(message, Fails(BucketError.InvalidBatch, () => CatchUp(primary, Open("replica", With(expected)))).Message);

        static BucketOptions With(string? key) => new() { ReplicationKey = key is null ? null : System.Text.Encoding.UTF8.GetBytes(key) };
    }

    [Fact]
    public void Transfers_end_although_each_write_changes_more_than_a_batch()
    {
        var primary = Open();
        Bucket[] replicas = [.. Enumerable.Range(0, 6).Select(i => Open($"replica{i}"))];
        primary.InsertMany(Docs(0, 20, 3000));
        var states = new Dictionary<long, string>();
        for (int round = 0; Array.Exists(replicas, replica => replica.Status.Sequence == 0); round++)
        {
            Assert.InRange(round, 0, 60);
            primary.Update(new BsonDocument(), new BsonDocument("n", 100 + round));
            states[primary.Status.Sequence] = string.Concat(primary.Find<string>());
            foreach (var replica in replicas.Take(round + 1).Where(replica => replica.Status.Sequence == 0))
                Apply(replica, primary.ReadReplicationBatch(replica.ReplicationCursor, 30_000)!);
        }

        foreach (var replica in replicas)
        {
            Assert.Equal(states[replica.Status.Sequence], string.Concat(replica.Find<string>()));
            CatchUp(primary, replica);
            AssertSamePages(primary, replica);
        }
    }

    [Fact]
    public void A_transfer_ends_under_writes_although_its_batches_are_lost_and_read_again()
    {
        var (primary, replica) = (Open(), Open("replica"));
        primary.InsertMany(Docs(0, 20, 3000));
        for (int round = 0; replica.Status.Sequence == 0; round++)
        {
            Assert.InRange(round, 0, 60);
            primary.Update(new BsonDocument(), new BsonDocument("n", 100 + round));
            var batch = primary.ReadReplicationBatch(replica.ReplicationCursor, 30_000)!;
            if (round is 0 or > 6) Apply(replica, batch);
        }

        CatchUp(primary, replica);
        AssertSamePages(primary, replica);
    }

    [Fact]
    public void A_cursor_survives_text_and_JSON()
    {
        var cursor = new ReplicationCursor(long.MaxValue, 3, 2, 1);
        Assert.Equal(cursor, ReplicationCursor.Parse($" {cursor}\r\n"));
        Assert.Equal(cursor, JsonSerializer.Deserialize<ReplicationCursor>(JsonSerializer.Serialize(cursor)));
        Assert.Throws<FormatException>(() => ReplicationCursor.Parse("1-2"));
    }

    [Theory]
    [MemberData(nameof(ModelTests.Seeds), MemberType = typeof(ModelTests))]
    public void A_replica_shows_only_states_of_the_primary_when_batches_are_lost_repeated_and_reordered(int seed)
    {
        var random = new Random(seed);
        var options = Tiny with { Files = new TestSupport.Storage.SimulatedFileLayer(), DeltaBatches = seed % 2 == 0 };
        Bucket primary = Bucket.Open("/p", options), replica = Bucket.Open("/r", options);
        var states = new Dictionary<long, string>();
        var sent = new List<ReplicationBatch>();
        for (int step = 0; step < Loops.Of(300); step++)
        {
            states[primary.Status.Sequence] = string.Concat(primary.Find<string>());
            switch (random.Next(24))
            {
                case 0: primary.Vacuum(); break;
                case 1: primary = Reopen(primary); break;
                case 2: replica = Reopen(replica); break;
                case 3: replica.Checkpoint(); break;
                case 4: primary.Delete(new BsonDocument("n", new BsonDocument("$gt", random.Next(5)))); break;
                case < 9: primary.Insert(Doc(step, random.Next(12_000))); break;
                default: Deliver(); break;
            }
        }

        CatchUp(primary, replica);
        AssertSamePages(primary, replica);

        Bucket Reopen(Bucket bucket)
        {
            bucket.Dispose();
            return Bucket.Open(bucket.Path, options);
        }

        ReplicationBatch Recent() => sent[^Math.Min(sent.Count, random.Next(2) == 0 ? 1 : random.Next(1, 9))];

        void Deliver()
        {
            var from = sent.Count > 0 && random.Next(3) == 0 ? Recent().Next : replica.ReplicationCursor;
            if (primary.ReadReplicationBatch(from, random.Next(1, 70_000)) is { } batch) sent.Add(batch);
            if (sent.Count > 0 && Record.Exception(() => Apply(replica, Recent())) is { } error)
                Assert.Equal(BucketError.ReplicationGap, Assert.IsType<BucketException>(error).Error);
            Assert.Equal(states[replica.Status.Sequence], string.Concat(replica.Find<string>()));
            replica.Verify();
        }
    }
}
