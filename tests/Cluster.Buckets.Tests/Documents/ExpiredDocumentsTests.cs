namespace Cluster.Buckets.Tests.Documents;

/// <summary>No timer runs here, so the documents 1 and 3 have expired and are still stored.</summary>
public sealed class ExpiredDocumentsTests : BucketTest
{
    private static readonly DateTime Past = DateTime.UnixEpoch, Future = new(3000, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly Bucket _bucket;

    public ExpiredDocumentsTests()
    {
        _bucket = Open(options: Manual with { Time = new WithoutTimers() });
        _bucket.EnsureIndex("mail", unique: true);
        _bucket.EnsureIndex("n");
        _bucket.SetExpiry("at", TimeSpan.Zero);
        _bucket.SetExpiry("until", TimeSpan.FromHours(1));
        _bucket.InsertMany([Session(1, Past).Add("until", Past), Session(2, Future), Session(3, Future).Add("until", Past)]);
        _bucket.Insert(Session(4, Future));
        Assert.Equal(2, _bucket.CountExpired());
    }

    [Theory]
    [InlineData("{}", null, null)]
    [InlineData("{}", "-_id", null)]
    [InlineData("""{"n": 0}""", null, "n")]
    [InlineData("""{"n": 0}""", "mail", "$natural")]
    [InlineData("""{"_id": {"$in": [1, 2, 3, 4]}}""", null, null)]
    public void No_plan_returns_counts_or_skips_them(string filter, string? sort, string? hint)
    {
        var query = new BucketQuery(filter) { Sort = sort, Hint = hint };
        Assert.Equal([2, 4], _bucket.Find(query).Select(found => found["_id"].AsInt32).Order());
        Assert.Equal([2, 4], _bucket.Distinct("_id", query));
        Assert.Equal((2, 1), (_bucket.Count(query), _bucket.Count(query with { Offset = 1 })));
        Assert.Equal(_bucket.Find(query).Skip(1), _bucket.Find(query with { Offset = 1 }));
        Assert.Equal(2, _bucket.Status.Documents);
    }

    [Fact]
    public void No_write_matches_them()
    {
        Assert.Null(_bucket.Get(1));
        Assert.False(_bucket.Replace(1, Session(1, Future)));
        Assert.Null(_bucket.FindAndDelete<string>(BucketQuery.ById(3)));
        Assert.Equal(2, _bucket.Update("{}", new BsonDocument { ["at"] = Future, ["until"] = Future }));
        Assert.Equal(2, _bucket.Delete("{}"));
        Assert.Equal((0, 2), (_bucket.Count(), _bucket.DeleteExpired()));
        _bucket.Verify();
    }

    [Fact]
    public void They_give_up_their_ids_and_unique_keys_and_a_watcher_sees_their_deletion_first()
    {
        var cursor = _bucket.Status.ChangeCursor;
        _bucket.Insert(Session(1, Future).Set("mail", "m3"));
        Assert.Equal(["Delete 1", "Delete 3", "Insert 1"], _bucket.ReadChanges(cursor).Select(change => $"{change.Kind} {change.Id}"));
        Fails(BucketError.DuplicateKey, () => _bucket.Insert(Session(2, Future)));
        _bucket.Verify();
    }

    [Fact]
    public void An_upsert_begins_anew_and_an_update_may_take_their_keys()
    {
        Assert.Equal(new UpsertResult(0, 1), _bucket.Upsert(BucketQuery.ById(1), """{"$inc": {"hits": 1}}"""));
        Assert.Equal("""{"_id":1,"hits":1}""", _bucket.Get<string>(1));
        Assert.Equal(1, _bucket.Update(BucketQuery.ById(2), """{"mail": "m3"}"""));
        _bucket.Verify();
    }

    [Fact]
    public void A_document_that_expires_within_a_write_gives_its_key_to_the_next()
    {
        _bucket.InsertMany(Enumerable.Range(5, 50).Select(id => Session(id, Future)));
        Assert.Equal(52, _bucket.Update("{}", new BsonDocument { ["mail"] = "same", ["n"] = 1, ["at"] = Past }));
        Assert.Equal(0, _bucket.Count());
        _bucket.Verify();
    }

    [Fact]
    public void They_are_no_duplicates_for_a_new_unique_index()
    {
        _bucket.Delete(BucketQuery.ById(4));
        Assert.True(_bucket.EnsureIndex("missing", unique: true));
        _bucket.Verify();
    }

    [Fact]
    public void A_transaction_does_not_see_the_expired_document_that_it_has_written()
    {
        using var transaction = _bucket.BeginTransaction();
        transaction.Insert(Session(5, Past));
        Assert.Null(transaction.Get(5));
    }

    [Fact]
    public void A_replica_hides_them_until_it_is_promoted_without_expiry()
    {
        var replica = Open("replica");
        CatchUp(_bucket, replica);
        Assert.Equal([2, 4], replica.Distinct("_id"));
        replica.PromoteWithoutExpiry();
        Assert.Equal([1, 2, 3, 4], replica.Distinct("_id"));
    }

    private static BsonDocument Session(int id, DateTime at) => new() { ["_id"] = id, ["mail"] = $"m{id}", ["n"] = 0, ["at"] = at };

    private sealed class WithoutTimers : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
