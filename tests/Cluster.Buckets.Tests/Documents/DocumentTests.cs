using Cluster.Buckets.Commands;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests.Documents;

public class DocumentTests : BucketTest
{
    [Theory]
    [InlineData("{n: {$plus: ['$.n', 2147483647]}}", "n", "2147483648")]
    [InlineData("{n: {$minus: ['$.missing', 0.5, '$.list.1']}}", "n", "-2.5")]
    [InlineData("{$set: {'a.b': {$concat: ['$.s', '!']}}}", "a", "{b: 'x!'}")]
    [InlineData("{t: {$plus: [{$isoDateTime: '2026-01-01T01:00:00+01:00'}, 1000]}}", "t", "ISODate('2026-01-01T00:00:01Z')")]
    [InlineData("{t: {$minus: ['$$now', '$$now']}}", "t", "NumberLong(0)")]
    [InlineData("{s: {$literal: '$.n'}}", "s", "'$.n'")]
    [InlineData("{s: '$.n'}", "s", "'$.n'")]
    [InlineData("{$set: {s: '$$now'}}", "s", "'$$now'")]
    [InlineData("{$set: {a: {b: ['$.n', '$.', {$plus: ['$.n']}]}}}", "a", "{b: ['$.n', '$.', 1]}")]
    [InlineData("{$set: {a: {$expr: {b: '$.list'}}}}", "a", "{b: [1, 2]}")]
    [InlineData("{s: {$concat: ['$.s', {$literal: '$.s'}]}}", "s", "'x$.s'")]
    [InlineData("{'list.2': 3, $unset: ['list.0']}", "list", "[null, 2, 3]")]
    public void An_update_evaluates_its_expressions(string update, string field, string expected)
    {
        var bucket = Open();
        bucket.Insert("""{"_id": 1, "n": 1, "s": "x", "list": [1, 2]}""");
        bucket.Update("{}", BsonDocument.Parse(update));
        Assert.Equal(BsonDocument.Parse($"{{v: {expected}}}")[0], bucket.Get(1)![field]);
    }

    [Theory]
    [InlineData("""{"n": {"$near": "a"}}""", """{"n": 1}""", "unknown operator $near")]
    [InlineData("""{"n": {"$between": [1, "a"]}}""", """{"n": 1}""", "one type")]
    [InlineData("""{"$or": []}""", """{"n": 1}""", "at least one")]
    [InlineData("""{"a..b": 1}""", """{"n": 1}""", "not a field path")]
    [InlineData("""{"a": {"$oid": "z"}}""", """{"n": 1}""", "invalid JSON")]
    [InlineData("""{"n": {"$ne": {"$regularExpression": {"pattern": "^a", "options": ""}}}}""", """{"n": 1}""", "a pattern for n")]
    [InlineData("""{"n": {"$nin": [{"$regex": "^a"}]}}""", """{"n": 1}""", "$regex is not supported")]
    [InlineData("""{"$nor": [{"n": {"x": {"$gt": 1}}}]}""", """{"n": 1}""", "$gt is not supported")]
    [InlineData("{}", """{"$unset": {"items.$[].secret": ""}}""", "$[] in")]
    [InlineData("{}", """{"items": [], "items.$.s": 1}""", "$ in")]
    [InlineData("{}", """{"items": [], "$unset": "items.$"}""", "$ in")]
    [InlineData("{}", """{"n": {"$numberDouble": "1,5"}}""", "$numberDouble needs")]
    [InlineData("{}", """{"$bit": {"n": 1}}""", "unknown update operator")]
    [InlineData("{}", """{"$inc": {"pad": 1}}""", "a number in the document")]
    [InlineData("{}", """{"$inc": {"a.b": 1}, "$set": {"a": {}}}""", "both a and a.b")]
    [InlineData("{}", """{"$push": {"l": {"$slice": 1}}}""", "$each, not $slice")]
    [InlineData("{}", """{"$addToSet": {"l": {"$each": [], "$sort": 1}}}""", "not $sort")]
    [InlineData("{}", """{"$pull": {"n": 1}}""", "an array in the document")]
    [InlineData("{}", """{"_id": 1, "n": 5}""", "_id cannot change")]
    [InlineData("{}", """{"n.x": 1}""", "cannot set n.x")]
    [InlineData("{}", """{"n": {"$plus": ["$.n", 9223372036854775806]}}""", "overflows")]
    public void Invalid_input_names_its_cause_and_changes_nothing(string filter, string update, string message)
    {
        var bucket = Open();
        bucket.InsertMany(Docs(1, 2));
        Assert.Contains(message, Fails(BucketError.InvalidInput, () => bucket.Update(filter, update)).Message);
        Assert.Equal(Docs(1, 2), bucket.Find());
    }

    [Theory]
    [InlineData("age desc")]
    [InlineData("+age")]
    [InlineData("age:-1")]
    public void Another_syntax_for_the_direction_is_refused_unless_it_is_quoted_or_a_document_has_that_name(string name)
    {
        var bucket = Open();
        bucket.Insert(Doc(1).Add("age", 1));
        Fails(BucketError.InvalidInput, () => bucket.Find(new() { Sort = name }).Count());
        Fails(BucketError.InvalidInput, () => bucket.EnsureIndex(name));
        Assert.Single(bucket.Find(new() { Sort = $"-\"{name}\"" }));
        bucket.Insert(Doc(2).Add(name, 2));
        Assert.Equal(2, bucket.Find(new() { Sort = $"-{name}" }).First()[0]);
        Assert.True(bucket.EnsureIndex(name) && Open("empty").EnsureIndex(name));
    }

    [Fact]
    public void Nested_names_may_begin_with_a_dollar_and_an_update_may_remove_what_it_sets()
    {
        var bucket = Open();
        bucket.Insert("""{"_id": 1, "xml": {"$": {"id": 7}}, "a": {"b": {"$id": "1"}}}""");
        bucket.Update("""{"xml.$.id": 7, "a": {"b": {"$id": "1"}}}""", """{"xml.$.id": 8, "a": 1, "$unset": "a"}""");
        Assert.Equal("""{"_id":1,"xml":{"$":{"id":8}}}""", bucket.Get<string>(1));
    }

    [Fact]
    public void A_sort_takes_two_fields_of_an_array_from_one_element()
    {
        var bucket = Open();
        bucket.InsertMany(["""{"_id": 1, "a": [{"x": 1, "y": 9}, {"x": 2, "y": 0}]}""", """{"_id": 2, "a": [{"x": 1, "y": 5}]}"""]);
        Assert.Equal([2, 1], bucket.Find(new() { Sort = "a.x,a.y" }).Select(found => found[0].AsInt32));
    }

    [Fact]
    public void A_bucket_in_memory_is_private_and_works_like_a_file()
    {
        using Bucket bucket = Bucket.Open(Bucket.InMemory, Tiny), other = Bucket.Open(Bucket.InMemory);
        bucket.EnsureIndex("n");
        bucket.InsertMany(Docs(0, 12, 1 << 20));
        foreach (var (i, document) in bucket.Find().Index())
        {
            bucket.Delete("""{"n": {"$gt": 0}}""");
            Assert.Equal(Doc(i, 1 << 20), document);
        }

        bucket.Vacuum();
        bucket.Verify();
        Assert.Equal((2, 0, false), (bucket.Count(), other.Count(), File.Exists(Bucket.InMemory)));
        CatchUp(bucket, other);
        AssertSamePages(bucket, other);
    }

    [Fact]
    public void An_update_is_not_taken_for_a_replacement() =>
        Fails(BucketError.InvalidInput, () => Open().Replace(1, """{"$set": {"n": 1}}""", upsert: true));

    [Fact]
    public void Documents_are_accepted_up_to_the_limits()
    {
        var bucket = Open();
        var deep = Enumerable.Range(1, 63).Aggregate(new BsonDocument(), (inner, _) => new BsonDocument("a", inner)).Add("_id", 2);
        var large = Doc(1, (16 << 20) - Doc(1, 0).ToBson().Length);
        bucket.InsertMany([large, deep]);
        Assert.Equal([large, deep], bucket.Find());
        Fails(BucketError.InvalidInput, () => bucket.Update(BucketQuery.ById(1), """{"more": 1}"""));
        Fails(BucketError.InvalidInput, () => bucket.Insert(new BsonDocument("a", deep)));
        Fails(BucketError.InvalidInput, () => bucket.EnsureIndex(new string('a', 6000)));
    }

    [Fact]
    public void A_projection_picks_or_omits_nested_fields()
    {
        var bucket = Open();
        bucket.Insert("""{"_id": 1, "a": [5, {"x": 1, "y": 2}], "b": 3}""");
        Assert.Equal(["""{"_id":1,"a":[{"x":1}]}"""], bucket.Find<string>(new() { Pick = ["a.x"] }));
        Assert.Equal(["""{"b":3}"""], bucket.Find<string>(new() { Pick = ["b"], Omit = ["_id"] }));
        Assert.Equal(["""{"_id":1,"a":[5,{"y":2}]}"""], bucket.Find<string>(new() { Omit = ["a.x", "b"] }));
    }

    [Theory]
    [InlineData("{_id: 5, n: 5}", null, "points [_id]: examined 1, returned 1")]
    [InlineData("{n: 1, _id: {$gt: 8, $lt: 29}}", "_id", "range [n,-_id]: examined 2, returned 2")]
    [InlineData("{$or: [{_id: 1}, {_id: 2}, {n: 9}]}", null, "union [_id; n,-_id]: examined 2, returned 2")]
    [InlineData("{}", "-n", "range [n,-_id]: examined 3, returned 3")]
    [InlineData("{}", "pad", "scan [], sorted in memory: examined 70, returned 3")]
    public void The_planner_reads_only_what_it_needs(string filter, string? sort, string plan)
    {
        var bucket = Open();
        bucket.InsertMany(Docs(0, 70));
        bucket.EnsureIndex("n, -_id");
        Assert.Equal(plan, bucket.Explain(new(BsonDocument.Parse(filter)) { Sort = sort, Limit = 3 }).ToString());
    }

    [Fact]
    public void A_unique_index_compares_whole_values_across_number_types_and_array_elements()
    {
        var bucket = Open();
        string prefix = new('k', 2000);
        bucket.InsertMany<object>(
            ["{}", "{}", new BsonDocument("k", prefix + 1), new BsonDocument("k", prefix + 2), """{"k": [1, 1, 2]}"""]);
        Assert.Contains("sparse", Fails(BucketError.DuplicateKey, () => bucket.EnsureIndex("k", unique: true)).Message);
        Assert.True(bucket.EnsureIndex("k", unique: true, sparse: true));
        Fails(BucketError.DuplicateKey, () => bucket.Insert(new BsonDocument("k", prefix + 1)));
        Fails(BucketError.DuplicateKey, () => bucket.Insert("""{"k": 2.0}"""));
        bucket.Verify();
    }

    [Fact]
    public void A_transaction_is_isolated_and_a_failed_write_rolls_it_back()
    {
        var bucket = Open(options: Tiny with { BusyTimeout = TimeSpan.Zero });
        using var transaction = bucket.BeginTransaction();
        Assert.False(transaction.Replace(1, Doc(1, 90_000), upsert: true));
        Assert.Equal(Doc(1, 90_000), transaction.Get(1));
        Assert.Null(bucket.Get(1));
        Fails(BucketError.Busy, () => bucket.Insert(Doc(2)));
        Fails(BucketError.DuplicateKey, () => transaction.Insert(Doc(1)));
        Assert.Throws<InvalidOperationException>(transaction.Commit);
        bucket.Insert(Doc(2));
        Assert.Equal([Doc(2)], bucket.Find());
    }

    [Fact]
    public void A_cursor_keeps_its_state_through_deletes_and_a_vacuum()
    {
        var bucket = Open(options: Manual with { ChangeBytes = 0 });
        bucket.InsertMany(Docs(0, 1200, 5000));
        int count = 0;
        foreach (var document in bucket.Find())
        {
            Assert.Equal(Doc(count++, 5000), document);
            if (bucket.Delete("{}") > 0) bucket.Vacuum();
        }

        Assert.Equal((1200, 64 + 4 * 8192), (count, new FileInfo(bucket.Path).Length));
    }

    [Fact]
    public async Task Concurrent_readers_see_only_whole_transactions()
    {
        var bucket = Open(options: Tiny with { CacheBytes = 16 * 8192, CheckpointPages = 300 });
        bucket.EnsureIndex("n");
        bucket.InsertMany(Docs(0, 60, 2000).Select(document => document.Set("n", 0)));
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Factory.StartNew(Work, TaskCreationOptions.LongRunning)));
        Assert.Equal(60, bucket.Count(new BsonDocument("n", 4 * Loops.Of(20))));

        void Work()
        {
            for (int i = 0; i < 10 * Loops.Of(20); i++)
            {
                if (i % 10 == 0) bucket.Update("{}", """{"n": {"$plus": ["$.n", 1]}}""");
                Assert.Equal(60, Assert.Single(bucket.Find(new() { Sort = "n" }).CountBy(document => document["n"])).Value);
            }
        }
    }

    [Fact]
    public void A_file_has_one_writer_or_several_readers()
    {
        using (var writer = Open())
        {
            writer.Insert(Doc(1));
            Fails(BucketError.Busy, () => Open(options: new() { ReadOnly = true }));
        }

        Assert.Equal(1, Open(options: new() { ReadOnly = true }).Count());
        Fails(BucketError.ReadOnly, () => Open(options: new() { ReadOnly = true }).Insert(Doc(2)));
        Fails(BucketError.Busy, () => Open());
    }

    [Fact]
    public async Task The_change_stream_follows_commits_survives_a_restart_and_reports_a_gap()
    {
        var bucket = Open(options: Tiny);
        var watched = bucket.WatchAsync().Take(3).ToListAsync();
        bucket.Insert(Doc(1));
        bucket.Replace(1, Doc(1, 2000));
        bucket.Delete("{}");
        var changes = await watched;
        Assert.Equal(
            [(1, BucketChangeKind.Insert, Doc(1)), (2, BucketChangeKind.Update, null), (3, BucketChangeKind.Delete, null)],
            changes.Select(change => (change.Sequence, change.Kind, change.Document)));
        var idle = bucket.WatchAsync().ToListAsync();
        bucket.Dispose();
        Assert.Empty(await idle);
        bucket = Open(options: Tiny);
        Assert.Equal(changes, bucket.ReadChanges(0));
        Fails(BucketError.InvalidCursor, () => bucket.ReadChanges(4));
        bucket.InsertMany(Docs(0, 50, 900));
        bucket.InsertMany(Docs(50, 50, 900));
        Fails(BucketError.ChangeGap, () => bucket.ReadChanges(bucket.Status.FirstChange - 2));
        Assert.Equal(103, bucket.ReadChanges(bucket.Status.FirstChange - 1)[^1].Sequence);
    }

    [Fact]
    public void A_write_with_more_changes_than_are_retained_leaves_a_current_watcher_all_of_them()
    {
        var bucket = Open(options: Tiny);
        bucket.Insert(Doc(-1));
        var cursor = bucket.Status.ChangeCursor;
        bucket.InsertMany(Docs(0, 1000, 100));
        bucket.Insert(Doc(-2));
        Assert.Equal(1001, bucket.ReadChanges(cursor, limit: 2000).Count);
        bucket.Vacuum();
        bucket.Dispose();
        bucket = Open(options: Tiny);
        for (int i = 0; i < 30; i++) bucket.Insert(Doc(2000 + i, 100));
        Assert.Equal(1031, bucket.ReadChanges(cursor, limit: 2000).Count);
        for (int i = 0; i < 1000; i++) bucket.Replace(1, Doc(1, 100 + (i % 2)));
        Fails(BucketError.ChangeGap, () => bucket.ReadChanges(cursor));
        Assert.InRange(bucket.ReadChanges().Count, 50, 120);
        bucket.Verify();
    }

    [Fact]
    public void Changes_with_whole_documents_bring_a_copy_up_to_date_that_was_read_after_its_cursor()
    {
        var bucket = Open(options: new BucketOptions { ChangeDocumentBytes = 16 << 20, ChangeBytes = 300_000 });
        bucket.InsertMany(Docs(0, 5, 50_000));
        var cursor = bucket.Status.ChangeCursor;
        bucket.Replace(1, Doc(1, 60_000));
        var copy = bucket.Find().ToDictionary(document => document["_id"]);
        bucket.Replace(1, Doc(1, 70_000));
        bucket.Delete("""{"_id": 2}""");
        bucket.Insert(Doc(9, 80_000));
        foreach (var change in bucket.ReadChanges(cursor))
        {
            if (change.Kind == BucketChangeKind.Delete) copy.Remove(change.Id);
            else copy[change.Id] = change.Document!;
        }

        Assert.Equal(bucket.Find(), copy.Values.OrderBy(document => document["_id"]));
        bucket.Verify();
    }

    [Fact]
    public void A_change_cursor_works_on_a_replica_but_not_in_a_history_that_has_reused_its_sequence()
    {
        var (primary, replica) = (Open(), Open("replica"));
        primary.Insert(Doc(1));
        CatchUp(primary, replica);
        primary.Insert(Doc(2));
        replica.Promote();
        replica.InsertMany(Docs(3, 2));
        var cursors = primary.ReadChanges().Select(change => ChangeCursor.Parse($" {change.Cursor}\r\n")).ToList();
        Assert.Equal(primary.Status.ChangeCursor, cursors[1]);
        Assert.Equal([3, 4], replica.ReadChanges(cursors[0]).Select(change => change.Id.AsInt32));
        Fails(BucketError.ChangeGap, () => replica.ReadChanges(cursors[1]));
    }

    [Fact]
    public void A_change_cursor_just_before_the_oldest_retained_change_keeps_its_checksum_through_a_vacuum_and_a_restart()
    {
        var options = new BucketOptions { ChangeBytes = 500 };
        var (bucket, other) = (Open(options: options), Open("other", options: options));
        bucket.Insert(Doc(1, 600));
        other.Insert(Doc(7, 600));
        var (own, foreign) = (bucket.Status.ChangeCursor, other.Status.ChangeCursor);
        bucket.Insert(Doc(2, 600));
        bucket.Vacuum();
        bucket.Dispose();
        bucket = Open(options: options);

        Assert.Equal(own.Sequence + 1, bucket.Status.FirstChange);
        Assert.Equal(2, Assert.Single(bucket.ReadChanges(own)).Id);
        Assert.Single(bucket.ReadChanges(own.Sequence));
        Fails(BucketError.ChangeGap, () => bucket.ReadChanges(foreign));
        bucket.Verify();
    }

    [Theory]
    [InlineData("find", "{}")]
    [InlineData("count", "{filter: {n: 1}}")]
    [InlineData("explain", "{}")]
    [InlineData("verify", "{}")]
    [InlineData("vacuum", "{}")]
    [InlineData("index", "{fields: 'missing', sparse: true}")]
    [InlineData("update", "{filter: {n: 99}, update: {n: 1}}")]
    [InlineData("transaction", "{commands: [{command: 'delete', filter: {}}]}")]
    public void A_command_that_is_cancelled_while_it_reads_stops_and_changes_nothing(string name, string arguments)
    {
        var disk = new TestSupport.Storage.SimulatedFileLayer();
        using var bucket = Bucket.Open("/b", Tiny with { Files = disk });
        bucket.InsertMany(Docs(0, 200, 3000));
        bucket.Checkpoint();
        using var client = new CancellationTokenSource();
        int reads = 0;
        disk.Fault = call =>
        {
            if (call.Name == "read" && ++reads == 10) client.Cancel();
            return null;
        };
        var command = BucketCommands.Parse(name, BsonDocument.Parse(arguments));
        Assert.Throws<OperationCanceledException>(() => command(bucket, client.Token).ToList());
        Assert.InRange(reads, 10, 20);
        Assert.Equal(200, bucket.Delete("{}"));
    }
}
