using Cluster.Archive.Retention;
using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Layout;

/// <summary>Archiving in a bucket that denies deletes.</summary>
public sealed class TailSkipTests
{
    private readonly MemoryObjectStore _store = new() { Protections = StoreProtections.All with { DeniesDeletes = true } };
    private int _tailReads, _tailListings;

    public TailSkipTests() => _store.Fault = (operation, name) =>
    {
        _tailReads += operation == "open" && name.Contains("tails/", StringComparison.Ordinal) ? 1 : 0;
        _tailListings += operation == "list" && name.Contains("tails/", StringComparison.Ordinal) ? 1 : 0;
        return operation == "delete" ? StoreFault.Denied : StoreFault.None;
    };

    [Fact]
    public async Task A_new_leader_reads_only_the_tails_that_it_would_find_in_a_bucket_with_deletes()
    {
        await using UploadBench keeping = new() { Store = _store }, deleting = new();
        using ReplicatedShard shard = new(7), twin = new(7);
        await UploadAsync(keeping, await keeping.StartAsync(0), shard, minutes: 12);
        await UploadAsync(deleting, await deleting.StartAsync(0), twin, minutes: 12);
        Assert.InRange(Tails(_store), 60, 100);
        Assert.InRange(Tails(deleting.Store), 1, 10);

        shard.FailOver();
        var next = await keeping.StartAsync(1);
        Assert.Equal(Tails(deleting.Store), await ReadsOfTakeoverAsync(next, shard));
        await keeping.CatchUpAsync(next, shard);
        await next.CheckArchivedAsync(default);
        Assert.Empty(next.TakeLosses());
        await keeping.AssertRestoredAsync(shard);
        Assert.DoesNotContain((await keeping.VerifyAsync()).Findings, static finding => finding.Kind == ArchiveFindingKind.Foreign);
    }

    [Fact]
    public async Task Retention_stores_the_skips_that_an_archive_lacks()
    {
        var policy = new RetentionPolicy { KeepFor = default, SnapshotsMin = 1 };
        await using var bench = new UploadBench { Store = _store, Retention = policy };
        using var shard = new ReplicatedShard(7);
        var archiver = await bench.StartAsync(0);
        for (var snapshots = 0; snapshots < 2; snapshots++)
        {
            await UploadAsync(bench, archiver, shard, minutes: 6);
            await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
        }

        // Below feature level 8 none were stored.
        foreach (var name in _store.Objects.Keys.Where(static name => name.EndsWith(".skip", StringComparison.Ordinal)).ToList())
            _store.Place(name, null);
        Assert.Equal(Tails(_store), await ReadsOfTakeoverAsync(await bench.StartAsync(1), shard));

        await bench.AdvanceAsync(archiver, TimeSpan.FromHours(3));
        await archiver.ApplyRetentionAsync(default);
        Assert.InRange(await ReadsOfTakeoverAsync(await bench.StartAsync(2), shard), 0, Tails(_store) / 3);
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task A_listing_leaps_over_superseded_tails_and_shows_each_one_between_them()
    {
        var store = new TailSkippingStore(new(_store, ArchiveBench.Retries), "r/", default, ArchiveBench.Retries);
        foreach (var name in Enumerable.Range(1, 6000).Select(Name).Append("r/shard-0/other"))
            _store.Place(name, []);
        foreach (var round in Enumerable.Range(1, 6000).Where(static sequence => sequence is not (2000 or 2001 or 3000)).Chunk(1500))
        {
            foreach (var sequence in round)
                await store.DeleteAsync(Name(sequence));
            await store.SkipDeletedAsync(default);
        }

        Assert.Equal(["r/shard-0/other", Name(2000), Name(2001), Name(3000)], await NamesAsync("r/"));
        foreach (var sequence in new[] { 2000, 2001, 3000 })
            await store.DeleteAsync(Name(sequence));
        await store.SkipDeletedAsync(default);
        _tailListings = 0;
        Assert.Empty(await NamesAsync("r/tails/"));
        Assert.Equal((2, 6000), (_tailListings, store.OwnSequence));
        Assert.Contains($"r/tails/{Guid.Empty:N}/0000000000000001-ffffffffffffe88f.skip", _store.Objects.Keys);

        static string Name(int sequence) => "r/" + ArchiveNames.Tail(default, sequence, ArchiveEncoding.Lz4);
        ValueTask<List<string>> NamesAsync(string prefix) => store.ListAsync(prefix).Select(static item => item.Name).ToListAsync();
    }

    [Fact]
    public async Task Tails_of_a_node_whose_clock_went_back_are_not_hidden_by_its_earlier_skips()
    {
        await using var bench = new UploadBench { Store = _store };
        using var shard = new ReplicatedShard(7);
        var archiver = await bench.StartAsync(0);
        var folder = $"{bench.Place.Path}tails/{new Guid(0, 7, 7, new byte[8]):N}/";
        _store.Place(new TailSkip(folder, 1, archiver.Now * 2).Name, []);
        shard.Write(2);
        await bench.CatchUpAsync(archiver, shard);
        Assert.Equal(1, await ReadsOfTakeoverAsync(await bench.StartAsync(1), shard));
    }

    private static int Tails(MemoryObjectStore store) =>
        store.Objects.Keys.Count(static name => name.EndsWith(".tail.lz4.side", StringComparison.Ordinal));

    private static async Task UploadAsync(UploadBench bench, NodeArchiver archiver, ReplicatedShard shard, int minutes)
    {
        for (var minute = 0; minute < minutes; minute++)
        {
            await bench.CatchUpAsync(archiver, shard);
            for (var tail = 0; tail < 5; tail++)
            {
                shard.Write(1);
                await archiver.UploadTailsAsync(default);
            }
        }

        await bench.CatchUpAsync(archiver, shard);
    }

    private async Task<int> ReadsOfTakeoverAsync(NodeArchiver archiver, ReplicatedShard shard)
    {
        _tailReads = 0;
        archiver.Lead([shard.Source]);
        await archiver.TakeOverAsync(default);
        Assert.Equal(ShardArchiveState.Archiving, Assert.Single(archiver.Describe()).State);
        Assert.Empty(archiver.TakeLosses());
        return _tailReads;
    }
}
