using Cluster.Archive.Tests.Support;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

/// <summary>An archive is in use: its archivers merge tails and delete them while it is read.</summary>
public sealed class BusyArchiveTests
{
    [Fact]
    public async Task A_search_does_not_report_records_as_missing_that_arrive_after_the_listing()
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        archive.Put(0, "key", "1");
        archive.Upload(asTail: true);
        var first = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, ArchiveBench.Retries);
        archive.Put(0, "key", "2");
        archive.Upload(asTail: true);

        // A lease is read after the listing, and may name a tail that the listing lacks.
        archive.Put(0, "key", "3");
        archive.Finish();
        var second = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, ArchiveBench.Retries);
        var search = new ArchiveSearch(store, second, [], ArchiveBench.Retries) { Ends = first.KnownEnds() };
        var changes = new List<ArchivedChange>();
        Assert.Empty(await search.RunAsync(0, "key"u8.ToArray(), changes.Add));
        Assert.Equal(2, changes.Count);
    }

    [Fact]
    public async Task A_lease_that_is_renewed_after_every_listing_shows_no_hole()
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        archive.Tick();
        archive.Upload(asTail: true);
        archive.Finish();
        var listedFirst = archive.LastOf(0);
        var later = store.Copy();
        archive.Store = later;
        store.Fault = (operation, name) =>
        {
            if (operation != "open" || ArchiveNames.KindOf(name) != ArchiveNameKind.Lease)
                return default;
            archive.Put(0, "key", "value");
            archive.Upload(asTail: true);
            archive.StoreHeads();
            foreach (var (stored, content) in later.Objects)
                store.Place(stored, content);
            return default;
        };

        var catalog = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, ArchiveBench.Retries);

        Assert.Equal(listedFirst.Next, catalog.Chains(0).Newest!.End);
        Assert.Empty(catalog.ChainFindings());
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_listing_that_lacks_a_tail_is_repeated_and_shows_a_hole_only_if_no_merge_has_taken_it(bool isMerged)
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        List<string> middle = [];
        for (var i = 1; i <= 3; i++)
        {
            var earlier = store.Objects.Keys.ToList();
            archive.Put(0, "key", $"{i}");
            archive.Upload(asTail: true);
            if (i == 2)
                middle.AddRange(store.Objects.Keys.Except(earlier));
        }

        archive.Finish();
        var whole = store.Copy();
        archive.Store = whole;
        archive.UploadAgain();

        // The first listing passes the segments before they are stored, and one tail after it is deleted.
        middle.ForEach(name => store.Place(name, null));
        var listings = 0;
        store.Fault = (operation, _) =>
        {
            if (operation != "list" || ++listings != 2 || !isMerged)
                return default;
            foreach (var (name, content) in whole.Objects)
                store.Place(name, name.Contains("/tails/", StringComparison.Ordinal) ? null : content);
            return default;
        };

        var catalog = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, ArchiveBench.Retries);

        Assert.Equal(2, listings);
        var planning = new RestorePlanSession(store, catalog, [], ArchiveBench.Retries);
        Assert.Equal(isMerged, (await planning.PlanAsync(RestoreRequest.AtRecord(0, archive.LastOf(0), onlyShard: true))).IsPossible);
    }

    [Theory, InlineData(0), InlineData(1), InlineData(2)]
    public async Task A_search_reports_each_change_once_although_its_tails_are_merged_meanwhile(int foundBefore)
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Plain, -1, 0);
        for (var i = 1; i <= 3; i++)
        {
            archive.Put(0, "key", new string('v', i));
            archive.Upload(asTail: true);
        }

        archive.Finish();
        var whole = store.Copy();
        archive.Store = whole;
        archive.UploadAgain();
        var catalog = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, ArchiveBench.Retries);
        var planning = new RestorePlanSession(store, catalog, [], ArchiveBench.Retries);
        List<int> lengths = [];
        MergeIfDue();

        var unsearched = await ArchiveSearch.RunAsync(
            planning, listed => new(store, listed, [], ArchiveBench.Retries), 0, "key"u8.ToArray(), change =>
            {
                lengths.Add(change.ValueBytes);
                MergeIfDue();
                return Task.CompletedTask;
            }, default);

        Assert.Empty(unsearched);
        Assert.Equal([1, 2, 3], lengths);
        Assert.NotSame(catalog, planning.Catalog);

        void MergeIfDue()
        {
            foreach (var (name, content) in whole.Objects.Where(_ => lengths.Count == foundBefore))
                store.Place(name, name.Contains("/tails/", StringComparison.Ordinal) ? null : content);
        }
    }

    [Theory, Trait("Tier", "2")]
    [InlineData("list")]
    [InlineData("open")]
    [Trait("Guarantee", "G41")]
    public async Task Objects_merged_during_a_read_are_not_reported_as_lost(string when)
    {
        foreach (var after in (int[])[1, 3, 6, 9, 14])
        {
            var store = new MemoryObjectStore();
            using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0, 1);
            var random = new Random(after);
            for (var round = 0; round < 6; round++)
            {
                archive.Random(random, 10);
                archive.Tick();
                archive.Upload(asTail: true);
            }

            archive.Finish();
            var tails = store.Objects.Keys.Where(static name => name.Contains("/tails/", StringComparison.Ordinal)).ToList();

            // During the read, whole segments with the same records replace the tails.
            var whole = store.Copy();
            archive.Store = whole;
            archive.UploadAgain();
            archive.Store = store;
            Merge(after);
            var verified = await ArchiveVerifier.VerifyAsync(store, RealArchive.Root, new() { Retries = ArchiveBench.Retries });
            Assert.True(verified.IsSound, string.Join("; ", verified.Findings));
            Assert.Empty(verified.Findings);

            foreach (var name in whole.Objects.Keys)
                store.Place(name, tails.Contains(name) || !name.Contains("/wal-", StringComparison.Ordinal) ? whole.Objects[name] : null);
            Merge(after);
            var report = await ArchiveRestore.RunAsync(archive.Options("restored"), RestoreRequest.Latest);
            Assert.Empty(report.Damage);
            Assert.Equal(archive.Model(), archive.Restored(report, "restored"));

            void Merge(int calls)
            {
                store.Fault = (operation, _) =>
                {
                    if (operation == when && Interlocked.Decrement(ref calls) == 0)
                    {
                        foreach (var (name, content) in whole.Objects)
                            store.Place(name, tails.Contains(name) ? null : content);
                    }

                    return StoreFault.None;
                };
            }
        }
    }
}
