using Cluster.Archive.Tests.Support;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

[Trait("Tier", "2")]
public sealed class MissingObjectTests
{
    /// <summary>Every single object, and every combination of whole shards, the leases and the cluster's object.</summary>
    [Fact]
    public async Task Restore_follow_find_and_list_are_complete_or_name_what_is_missing()
    {
        var whole = new MemoryObjectStore();
        using var archive = new RealArchive(whole, ArchiveEncoding.Plain, -1, 0, 1);
        var moments = new List<long>();
        for (var round = 0; round < 4; round++)
        {
            archive.Put(1, "key", $"{round}");
            moments.Add(archive.Now);
            archive.Idle(20);
            archive.Upload(asTail: false);
            if (round == 2)
                archive.Snapshot(1);
        }

        archive.Finish();
        string[] groups = ["/cluster-", "/leases/", "/shard-meta/", "/shard-0/", "/shard-1/"];
        var losses = whole.Objects.Keys.Select(static name => new[] { name })
            .Concat(Enumerable.Range(0, 32).Select(mask => groups.Where((_, bit) => (mask >> bit & 1) != 0).ToArray()));
        foreach (var (number, lost) in losses.Index())
        {
            var store = whole.Copy();
            foreach (var name in whole.Objects.Keys.Where(name => lost.Any(part => name.Contains(part, StringComparison.Ordinal))))
                store.Place(name, null);
            var where = $"without {string.Join(' ', lost)}";
            var catalog = await ArchiveCatalog.ReadAsync(store, RealArchive.Root, ArchiveBench.Retries);
            var planning = new RestorePlanSession(store, catalog, [], ArchiveBench.Retries);
            var plan = await planning.PlanAsync(RestoreRequest.Latest);
            var isWhole = plan.Shards.Count(shard => shard.Through == archive.LastOf(shard.Shard)) == 3;
            Assert.True(isWhole || !plan.IsPossible || plan.Lacking.Count > 0, where);
            var follows = await ArchiveStandbyTests.FollowAsync(archive.Options($"{number}") with { Store = store });
            Assert.True(follows == (isWhole && catalog.Info is not null), where);

            var changes = 0;
            var unsearched = await new ArchiveSearch(store, catalog, [], ArchiveBench.Retries)
                .RunAsync(1, "key"u8.ToArray(), _ => changes++);
            var beginsWithSnapshot = catalog.Chains(1).Chains is [{ Start: not null }, ..];
            Assert.True(changes == (beginsWithSnapshot ? 1 : 4) == (unsearched.Count == 0), where);

            foreach (var moment in moments)
            {
                var isListed = plan.Windows.Any(window => window.From <= moment && moment <= window.Through);
                Assert.True(isListed == (await planning.PlanAsync(RestoreRequest.AtTime(moment))).IsPossible, where);
            }
        }
    }
}
