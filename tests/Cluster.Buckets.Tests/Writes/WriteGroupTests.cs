using Cluster.Buckets.Writes;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests.Writes;

public class WriteGroupTests : BucketTest
{
    private readonly SetClock _clock = new();

    [Fact]
    public void A_group_gives_the_results_of_single_transactions_also_when_writes_spill_and_fail()
    {
        var (random, replica, alone) = (new Random(1), Open("replica"), Open("alone"));
        var grouped = Open("grouped", Logged(replica, _ => { }) with { CacheBytes = 48 * 8192, ChangeBytes = 3000, CheckpointPages = 500 });
        int failures = 0, writes = 0;
        for (int round = 0; round < Loops.Of(40); round++)
        {
            _clock.Now += TimeSpan.FromSeconds(30);
            using var group = new WriteGroup(grouped);
            for (int i = 0; i < 10 && group.HasRoom; i++, writes++)
            {
                var (first, second, size) = (random.Next(30), random.Next(30), random.Next(1 << random.Next(8, 20)));
                var failure = group.Run(new BucketWrite(Write, i % 2 == 0 ? Stamp() : null)).Failure;
                Assert.Equal(Record.Exception(() => alone.Write(Write))?.Message, failure?.Message);
                if (failure is not null) failures++;

                BsonDocument Write(BucketTransaction open)
                {
                    open.Replace(first, Doc(first, size), upsert: true);
                    _ = size % 2 == 0 ? open.EnsureIndex("n") : open.DropIndex("n");
                    open.Delete(new BsonDocument("n", size % 7));
                    return new("id", open.Insert(Doc(second)));
                }
            }

            group.Commit();
            replica.Verify();
            Assert.Equal(alone.Find(), replica.Find());
        }

        Assert.InRange(failures, writes / 10, writes * 9 / 10);
        Assert.Equal(alone.Find(), grouped.Find());
    }

    [Fact]
    public void A_repeated_request_gets_its_first_outcome_after_a_vacuum_and_only_for_its_user()
    {
        var (bucket, id, refused) = (Open("b", Manual with { Time = _clock }), Guid.CreateVersion7(_clock.Now), Stamp());
        byte[] reply = Insert(bucket, RequestStamp.Of(id, "ada", "", []), "{}").Reply;
        bucket.Insert(Doc(1));
        Assert.Equal(BucketError.DuplicateKey, ErrorOf(Insert(bucket, refused, Doc(1))));
        bucket.Delete(BucketQuery.ById(1));
        bucket.Vacuum();
        Assert.Equal(BucketError.DuplicateKey, ErrorOf(Insert(bucket, refused, Doc(1))));
        Assert.Equal(reply, Insert(bucket, RequestStamp.Of(id, "ada", "", []), "{}").Reply);
        Assert.Equal(BucketError.InvalidInput, ErrorOf(Insert(bucket, RequestStamp.Of(id, "ada", "", [1]), "{}")));
        Assert.Equal(BucketError.Denied, ErrorOf(Insert(bucket, RequestStamp.Of(id, "bob", "", []), "{}")));
        Assert.Equal(1, bucket.Count());
    }

    [Fact]
    public void Receipts_stay_within_their_size_and_a_forgotten_request_does_not_run_again()
    {
        var (bucket, first) = (Open("b", Manual with { Time = _clock }), Stamp());
        Insert(bucket, first, "{}");
        for (int i = 0; i < 24; i++) Assert.Null(Run(bucket, new(_ => new("large", new byte[1 << 20]), Stamp())).Failure);
        Assert.InRange(bucket.Status.Pages * 8192, Receipts.BytesMax, Receipts.BytesMax + (2 << 20));
        Assert.Equal((BucketError.StaleRequest, 1), (ErrorOf(Insert(bucket, first, "{}")), bucket.Count()));
        _clock.Now += TimeSpan.FromMinutes(11);
        bucket.Write(Receipts.RemoveExpired);
        bucket.Vacuum();
        Assert.Equal(4, bucket.Status.Pages);
    }

    [Fact]
    public void A_clock_that_leaps_ahead_and_back_doubles_nothing_and_stops_no_writes()
    {
        var (bucket, first) = (Open("b", Manual with { Time = _clock }), Stamp());
        Insert(bucket, first, "{}");
        _clock.Now += TimeSpan.FromDays(365);
        Insert(bucket, Stamp(), "{}");
        _clock.Now -= TimeSpan.FromDays(365);
        var time = DateTimeOffset.FromUnixTimeMilliseconds(((BucketException)Insert(bucket, first, "{}").Failure!).BucketTime!.Value);
        Assert.Null(Insert(bucket, Stamp(time), "{}").Failure);
        Assert.Equal((BucketError.StaleRequest, 3), (ErrorOf(Insert(bucket, Stamp(time.AddHours(1)), "{}")), bucket.Count()));
    }

    [Theory]
    [InlineData("""{"$set": {"n": 2}}""", 400)]
    [InlineData("""{"$set": {"last": "appended"}}""", 600)]
    [InlineData("""{"$set": {"name": "a longer name"}}""", 6000)]
    [InlineData("""{"$unset": {"name": ""}}""", 6000)]
    public void A_small_change_of_a_large_document_logs_little(string update, int bytesMax)
    {
        var (replica, noise, logged) = (Open("replica"), new byte[500_000], 0);
        var bucket = Open("primary", Logged(replica, batch => logged = batch.Length));
        new Random(1).NextBytes(noise);
        bucket.Insert(new BsonDocument { ["n"] = 1, ["name"] = "short", ["noise"] = noise });
        bucket.Update("{}", update);
        Assert.InRange(logged, 1, bytesMax);
        Assert.Equal(bucket.Find(), replica.Find());
    }

    [Fact]
    public void Golden_batches_with_a_receipt_and_with_copies_apply()
    {
        var replica = Open("replica");
        var stamp = RequestStamp.Of(Guid.Parse("019b76da-a800-7000-8000-000000000001"), "ada", "insert", []);
        var document = new BsonDocument { ["_id"] = 1, ["name"] = "longer", ["text"] = string.Join(' ', Enumerable.Range(0, 1200)) };
        foreach (string name in new[] { "receipt.batch", "copies.batch" })
            replica.ApplyReplicationBatch(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "fixtures", name)));
        replica.Promote();
        Assert.Equal(new BsonDocument("id", 1).ToBson(), Insert(replica, stamp, "{}").Reply);
        Assert.Equal(document, Assert.Single(replica.Find()));
    }

    private static BucketError ErrorOf(WriteOutcome outcome) => Assert.IsType<BucketException>(outcome.Failure).Error;

    private static WriteOutcome Insert(Bucket bucket, RequestStamp stamp, object document) =>
        Run(bucket, new(open => new("id", open.Insert(document)), stamp));

    private static WriteOutcome Run(Bucket bucket, BucketWrite write)
    {
        using var group = new WriteGroup(bucket);
        var outcome = group.Run(write);
        group.Commit();
        return outcome;
    }

    private RequestStamp Stamp(DateTimeOffset? time = null) =>
        RequestStamp.Of(Guid.CreateVersion7(time ?? (_clock.Now += TimeSpan.FromMilliseconds(1))), "ada", "", []);

    private BucketOptions Logged(Bucket replica, Action<byte[]> seen) => Manual with
    {
        Time = _clock, DeltaBatches = true, CompressBatches = true, DeltaCopies = true,
        CommitLog = (batches, _) =>
        {
            foreach (var batch in batches)
            {
                seen(batch.Data);
                Apply(replica, batch);
            }
        },
    };

    private sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
