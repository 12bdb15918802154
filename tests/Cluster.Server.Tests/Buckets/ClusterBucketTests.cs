using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;
using Cluster.Server.Buckets;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.TestSupport;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Server.Tests.Buckets;

/// <summary>Several nodes' views of one bucket on one real shard.</summary>
public sealed class ClusterBucketTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly LiveShards _shards = new(1);
    private readonly TemporaryFolder _folder = new();
    private readonly ObservedKeys _keys;
    private PageLog _log;
    private BucketLegacy _legacy = BucketLegacy.None;

    public ClusterBucketTests() => _log = new PageLog(_keys = new ObservedKeys(_shards.Backend.Router), "bucket/b");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _shards.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_deposed_writer_commits_nothing_and_then_sees_its_successors_writes()
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1);
        var stale = await HeadAsync();
        await InsertAsync(b, 2);
        Assert.Equal(PageLogProblem.LeaseLost, (await Assert.ThrowsAsync<PageLogException>(() => a.WriteAsync(stale, Insert(3)))).Problem);
        Assert.Equal(BucketError.DuplicateKey, (await Assert.ThrowsAsync<BucketException>(() => InsertAsync(a, 2))).Error);
        await InsertAsync(a, 4);
        await b.WriteAsync(await HeadAsync(), new(open => new("deleted", open.Delete(BucketQuery.ById(4)))));
        Assert.Equal(("1 2", "1 2"), (await IdsAsync(a), await IdsAsync(b)));
    }

    [Fact]
    public async Task A_deposed_writer_does_not_report_that_a_delete_found_nothing()
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1);
        var stale = await HeadAsync();
        await InsertAsync(b, 2);

        var deletion = a.WriteAsync(stale, new(open => new("deleted", open.Delete(BucketQuery.ById(2)))));

        Assert.Equal(PageLogProblem.LeaseLost, (await Assert.ThrowsAsync<PageLogException>(() => deletion)).Problem);
    }

    [Theory]
    [InlineData(false, "1 3")]
    [InlineData(true, "1 2 3")]
    public async Task After_an_unknown_outcome_the_copy_follows_the_log(bool arrives, string expected)
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1);
        FailWrite(1, arrives);
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => InsertAsync(a, 2));
        await InsertAsync(a, 3);
        Assert.Equal((expected, expected), (await IdsAsync(a), await IdsAsync(b)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Waiting_writes_share_a_commit_and_nothing_shows_them_before_it(bool commits)
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1);
        using SemaphoreSlim held = new(0), released = new(0);
        var (head, records) = (await HeadAsync(), 0);
        _keys.OnWrite = async send =>
        {
            var first = ++records == 1 ? await send() : default;
            held.Release();
            await released.WaitAsync(Patience);
            return records == 1 ? first : commits ? await send() : throw new IOException("lost");
        };
        var running = a.WriteAsync(head, Insert(2));
        await held.WaitAsync(Patience);
        Task[] waiting = [a.WriteAsync(head, Insert(3)), a.WriteAsync(head, Insert(3)), a.WriteAsync(head, Insert(4))];
        // The log has the second document, and the copy not yet.
        var reading = a.ReadAsync(await HeadAsync(), local: false, bucket => Task.FromResult(bucket.Count()));
        released.Release();
        await Task.WhenAll(running, held.WaitAsync(Patience));
        Assert.Equal((2, "1 2"), (await reading, await IdsAsync(a)));
        Assert.DoesNotContain(waiting, write => write.IsCompleted);
        released.Release();
        await Assert.ThrowsAnyAsync<Exception>(() => Task.WhenAll(waiting));
        Assert.Equal(
            commits ? [null, typeof(BucketException), null] : Enumerable.Repeat<Type?>(typeof(UnknownOutcomeException), 3),
            waiting.Select(write => write.Exception?.InnerException?.GetType()));
        Assert.Equal((2, commits ? "1 2 3 4" : "1 2"), (records, await IdsAsync(b)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_request_in_doubt_is_applied_once_when_it_is_repeated_at_another_node(bool arrives)
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1);
        var write = new BucketWrite(open => new("id", open.Insert("{}")), RequestStamp.Of(Guid.CreateVersion7(), "ada", "", []));
        FailWrite(1, arrives);
        await Assert.ThrowsAsync<UnknownOutcomeException>(async () => await a.WriteAsync(await HeadAsync(), write));
        Assert.Equal($"1 {RawBson.Decode(await b.WriteAsync(await HeadAsync(), write))[0]}", await IdsAsync(a));
    }

    [Fact]
    public async Task A_new_copy_reads_many_transactions_per_round_trip_and_at_most_the_bytes_of_a_part()
    {
        await using ClusterBucket a = Node("a", snapshotAfterBytes: long.MaxValue), b = Node("b");
        int[] ids = [.. Enumerable.Range(1, 300)];
        foreach (int id in ids) await InsertAsync(a, id, bytes: id switch { 280 => 700_000, > 290 => 100_000, _ => 0 });
        _keys.Reads.Clear();
        Assert.Equal(string.Join(' ', ids), await IdsAsync(b));
        Assert.InRange(_keys.Reads.Count, 1, 20);
        Assert.Equal(PageLogEntry.PartBytes, _keys.Reads.Max());
    }

    [Fact]
    public async Task A_vacuum_shrinks_the_log_to_the_documents_and_every_copy_follows()
    {
        await using ClusterBucket stale = Node("b"), empty = Node("c");
        await using (var a = Node("a"))
        {
            await InsertAsync(a, 1, bytes: 100_000);
            await InsertAsync(a, 2, bytes: 2 << 20);
            Assert.Equal("1 2", await IdsAsync(stale));
            await a.WriteAsync(await HeadAsync(), new(open => new("deleted", open.Delete(BucketQuery.ById(2)))));
            await a.VacuumAsync(await HeadAsync(), BucketCommands.Parse("vacuum", []), default);
            Assert.InRange((await HeadAsync()).Bytes, 100_000, 110_000);
        }

        await using (var a = Node("a")) await InsertAsync(a, 3);
        Assert.Equal(("1 3", "1 3"), (await IdsAsync(stale), await IdsAsync(empty)));
    }

    [Fact]
    public async Task A_lookup_passes_more_endless_scans_than_there_are_threads()
    {
        using var bucket = Bucket.Open(Path.Combine(_folder.Path, "file"));
        using var end = new CancellationTokenSource(Patience);
        var readers = new BucketReaders();
        Task[] scans = [.. Enumerable.Range(0, BucketReaders.ScansMax + 1).Select(_ => ReadAsync((_, cancellation) =>
        {
            cancellation.WaitHandle.WaitOne();
            throw new OperationCanceledException();
        }))];
        Assert.True(await ReadAsync(BucketCommands.Parse("status", [])));
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(scans));

        Task<bool> ReadAsync(BucketCommand command) => readers.StreamAsync(command, bucket, (_, _) => Task.CompletedTask, end.Token);
    }

    [Fact]
    public async Task A_snapshot_replaces_old_transactions_and_serves_new_and_stale_copies()
    {
        await using ClusterBucket a = Node("a"), stale = Node("b"), empty = Node("c");
        await InsertAsync(a, 1);
        Assert.Equal("1", await IdsAsync(stale));
        await InsertAsync(a, 2);
        await InsertAsync(a, 3, bytes: 5 << 20);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        using var patience = new CancellationTokenSource(Patience);
        while ((await HeadAsync()).Levels[BucketLog.TransactionLevel].Start < 2) await timer.WaitForNextTickAsync(patience.Token);
        await InsertAsync(a, 4);
        Assert.Equal(("1 2 3 4", "1 2 3 4"), (await IdsAsync(stale), await IdsAsync(empty)));
    }

    [Theory]
    [InlineData(1, "1 2")]
    [InlineData(2, "2")]
    [InlineData(3, "2")]
    [InlineData(4, "2")]
    [InlineData(5, "2")]
    public async Task An_interrupted_deletion_removes_all_or_nothing(int records, string expected)
    {
        await using ClusterBucket a = Node("a"), b = Node("b"), empty = Node("c");
        await InsertAsync(a, 1);
        FailWrite(records, arrives: true);
        await Assert.ThrowsAnyAsync<Exception>(() => b.DeleteAsync());
        Assert.Equal(records == 1, BucketLog.Exists(await HeadAsync()));
        await InsertAsync(a, 2);
        Assert.Equal((expected, expected), (await IdsAsync(a), await IdsAsync(empty)));
        await b.DeleteAsync();
        await a.TendAsync(await HeadAsync());
        Assert.Equal((1, false), (await _keys.CountStoredAsync(), Directory.Exists(Path.Combine(_folder.Path, "a"))));
    }

    [Fact]
    public async Task Damage_in_any_page_of_a_copy_reaches_neither_a_reader_nor_the_log()
    {
        await using (var a = Node("a")) await InsertAsync(a, 0, bytes: 9000);
        for (int page = 0; page < 6; page++)
        {
            string expected = string.Join(' ', Enumerable.Range(0, page + 2));
            Damage(page);
            await using (var a = Node("a")) await InsertAsync(a, page + 1);
            await using (var b = Node("b")) Assert.Equal(expected, await IdsAsync(b));
            Damage(page, offset: 200);
            await using (var a = Node("a")) Assert.Equal(expected, await IdsAsync(a));
        }
    }

    [Fact]
    public async Task The_alarm_of_a_failed_snapshot_ends_without_another_write()
    {
        await using var a = Node("a");
        await InsertAsync(a, 1);
        FailWrite(2, arrives: false);
        await a.VacuumAsync(await HeadAsync(), Commit, default);
        Assert.Contains("writing a snapshot failed", a.Problem);

        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        using var patience = new CancellationTokenSource(Patience);
        while (a.Problem is not null && await timer.WaitForNextTickAsync(patience.Token)) await a.TendAsync(await HeadAsync());
        await InsertAsync(a, 3);
        Assert.Equal("1 2 3", await IdsAsync(a));

        // A vacuum that commits nothing confirms its lease, which would race with the snapshot's failure.
        static byte[][] Commit(Bucket open, CancellationToken cancellation)
        {
            open.Insert(new BsonDocument { ["_id"] = 2 });
            return [[]];
        }
    }

    [Fact]
    public async Task Damage_that_only_a_snapshot_reads_is_mended_too()
    {
        await using (var before = Node("a")) await InsertAsync(before, 1, bytes: 9000);
        Damage(page: 5);
        await using ClusterBucket a = Node("a"), empty = Node("b");
        await InsertAsync(a, 2, bytes: 2 << 20);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        using var patience = new CancellationTokenSource(Patience);
        while (a.Problem is null) await timer.WaitForNextTickAsync(patience.Token);
        await InsertAsync(a, 3);
        while ((await HeadAsync()).Levels[BucketLog.TransactionLevel].Start < 2) await timer.WaitForNextTickAsync(patience.Token);
        Assert.Equal((null, "1 2 3"), (a.Problem, await IdsAsync(empty)));
    }

    [Theory]
    [InlineData("If-Match")]
    [InlineData("If-None-Match")]
    public void A_conditional_write_is_refused(string header)
    {
        var context = new DefaultHttpContext { Request = { Method = "PUT", Path = "/api/buckets/b/documents/1" } };
        context.Request.Headers[header] = header == "If-Match" ? "\"tag\"" : "*";
        Assert.Contains(header, Assert.Throws<BadHttpRequestException>(() => new BucketRequest(context, "replace")).Message);
    }

    [Fact]
    public async Task A_copy_from_another_history_is_rebuilt()
    {
        await using (var a = Node("a")) await InsertAsync(a, 1);
        _log = new PageLog(_keys, "bucket/other");
        await using (var b = Node("b")) await InsertAsync(b, 2);
        await using (var a = Node("a")) Assert.Equal("2", await IdsAsync(a));
    }

    [Fact]
    public async Task A_read_that_a_deletion_overtakes_fails_instead_of_finding_no_documents()
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1);
        var before = await HeadAsync();
        await a.DeleteAsync();
        await Assert.ThrowsAsync<PageLogException>(() => b.ReadAsync(before, local: false, bucket => Task.FromResult(bucket.Count())));
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task A_closed_copy_is_private_and_is_discarded_only_after_its_bucket_was_deleted()
    {
        string folder = Path.Combine(_folder.Path, "a");
        await using (var before = Node("a")) await InsertAsync(before, 1);
        await using ClusterBucket a = Node("a"), b = Node("b");
        await a.DiscardIfObsoleteAsync();
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, new DirectoryInfo(folder).UnixFileMode);
        await b.DeleteAsync();
        await InsertAsync(b, 2);
        await a.DiscardIfObsoleteAsync();
        Assert.False(Directory.Exists(folder));
    }

    [Fact]
    public async Task At_the_limit_an_unused_copy_is_closed_and_a_request_waits_for_a_used_one()
    {
        var open = new OpenBuckets(2, Node, Patience);
        await open.UseAsync("a", async a =>
        {
            await InsertAsync(a, 1);
            foreach (var (id, name) in new[] { (2, "b"), (3, "c"), (4, "b") })
                await open.UseAsync(name, bucket => InsertAsync(bucket, id), default);
            Assert.Equal(["a", "b"], open.All.Where(entry => entry.Bucket.IsOpen).Select(entry => entry.Name).Order());
            Assert.Equal(2, Directory.GetFiles(_folder.Path, "*-wal", SearchOption.AllDirectories).Length);
            Task waiting = null!;
            await open.UseAsync("b", async b =>
            {
                waiting = open.UseAsync("c", IdsAsync, default);
                await open.UseAsync(".list", IdsAsync, default);
                Assert.Equal((false, false), (waiting.IsCompleted, b.IsClosed));
            }, default);
            await waiting;
            Assert.Equal("1 2 3 4", await IdsAsync(a));
        }, default);
        await open.CloseAllAsync();
    }

    [Fact]
    public async Task Requests_for_many_more_buckets_than_places_are_all_served()
    {
        var open = new OpenBuckets(3, Node, Patience);
        int served = 0;
        await Task.WhenAll(Enumerable.Range(0, 600).Select(i => Task.Run(() => open.UseAsync($"b{i % 200}", async bucket =>
        {
            await Task.Yield();
            Assert.False(bucket.IsClosed);
            Assert.InRange(open.All.Count, 1, 3);
            Interlocked.Increment(ref served);
        }, default))));
        Assert.Equal(600, served);
        await open.CloseAllAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Requests_stop_waiting_for_a_copy_that_catches_up_and_the_copy_goes_on(bool writes)
    {
        await using (var a = Node("a")) await InsertAsync(a, 1, bytes: 50_000);
        TaskCompletionSource reached = new(TaskCreationOptions.RunContinuationsAsynchronously), resume = new();
        _keys.OnRead = bytes => bytes >= 50_000 && reached.TrySetResult() ? resume.Task : Task.CompletedTask;
        var context = new BucketContext(_log, Guid.NewGuid(), Path.Combine(_folder.Path, "b"), Patience, NullLogger.Instance, default);
        var open = new OpenBuckets(1, _ => new(context with { CatchUpTimeout = TimeSpan.FromMilliseconds(50) }), TimeSpan.Zero);
        var request = open.UseAsync("b", b => writes ? InsertAsync(b, 2) : IdsAsync(b), default);
        Assert.Contains("catching up", (await Assert.ThrowsAnyAsync<Exception>(() => request.WaitAsync(Patience))).Message);
        await reached.Task.WaitAsync(Patience);
        await Assert.ThrowsAsync<PageLogException>(() => open.UseAsync("other", IdsAsync, default).WaitAsync(Patience));
        resume.SetResult();
        await open.CloseAllAsync();
        await using var again = Node("b");
        Assert.Equal("1", await IdsAsync(again));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_page_that_no_replica_has_is_a_definite_error_and_an_alarm_until_it_is_repaired(bool writes)
    {
        await using ClusterBucket a = Node("a"), b = Node("b");
        await InsertAsync(a, 1, bytes: 50_000);
        _keys.OnRead = bytes => bytes >= 50_000 ? throw PageLogException.Damaged(0) : Task.CompletedTask;
        var error = await Assert.ThrowsAsync<PageLogException>(() => writes ? InsertAsync(b, 2) : IdsAsync(b));
        Assert.Equal((PageLogProblem.Unreadable, $"bucket/b: {b.Problem}", true), (error.Problem, error.Message, b.IsBusy));
        _keys.OnRead = null;
        while (b.Problem is not null) await b.TendAsync(await HeadAsync());
        Assert.Equal("1", await IdsAsync(b));
    }

    [Fact]
    public async Task No_id_is_generated_again_after_the_deletion_of_a_bucket_that_cannot_be_read()
    {
        byte[] noise = new byte[50_000];
        new Random(1).NextBytes(noise);
        var documents = new BsonArray { new BsonDocument("noise", noise) };
        var insert = BucketCommands.ParseWrite("insert", new() { ["collection"] = "c", ["documents"] = documents });
        using var names = Bucket.Open(Bucket.InMemory);
        List<long> ids = [];
        foreach (bool isReadable in (bool[])[false, true, false, true])
        {
            await using ClusterBucket writer = Node($"a{ids.Count}"), deleter = Node($"b{ids.Count}");
            ids.Add(RawBson.Decode(await writer.WriteAsync(await HeadAsync(), new(insert)))["ids"][0].ToInt64());
            if (!isReadable) _keys.OnRead = bytes => bytes >= noise.Length ? throw PageLogException.Damaged(0) : Task.CompletedTask;
            await deleter.DeleteAsync(legacy => Task.FromResult(names.Upsert(BucketQuery.ById("b").Filter, legacy.ToUpdate())));
            _keys.OnRead = null;
            _legacy = BucketLegacy.Read(names.Get("b"));
        }

        Assert.Equal([1, 1 << 30, (1 << 30) + 1, 3 << 29], ids);
    }

    private ClusterBucket Node(string name) => Node(name, snapshotAfterBytes: 1 << 20);

    private ClusterBucket Node(string name, long snapshotAfterBytes) => new(
        new BucketContext(_log, Guid.NewGuid(), Path.Combine(_folder.Path, name), Patience, NullLogger.Instance, default)
        {
            SnapshotAfterBytes = snapshotAfterBytes,
            SnapshotRetryMillis = 100,
            ReadLegacyAsync = () => Task.FromResult(_legacy),
        });

    private void Damage(int page, int offset = 100)
    {
        string path = Path.Combine(_folder.Path, "a", "0.bucket");
        byte[] bytes = File.ReadAllBytes(path);
        bytes[64 + 8192 * page + offset] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    private void FailWrite(int number, bool arrives) => _keys.OnWrite = async send =>
    {
        var reply = number != 1 || arrives ? await send() : default;
        return --number == 0 ? throw new IOException("lost") : reply;
    };

    private Task<PageLogHead> HeadAsync() => _log.ReadHeadAsync(default);

    private async Task InsertAsync(ClusterBucket node, int id, int bytes = 0) =>
        await node.WriteAsync(await HeadAsync(), Insert(id, bytes));

    private static BucketWrite Insert(int id, int bytes = 0)
    {
        byte[] noise = new byte[bytes];
        new Random(id).NextBytes(noise);
        return new(open => new("id", open.Insert(new BsonDocument { ["_id"] = id, ["noise"] = noise })));
    }

    private async Task<string> IdsAsync(ClusterBucket node) => await node.ReadAsync(await HeadAsync(), local: false, bucket =>
    {
        bucket.Verify();
        return Task.FromResult(string.Join(' ', bucket.Find().Select(document => document["_id"])));
    });
}
