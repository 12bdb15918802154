using Cluster.Archive.Tests.Support;
using Cluster.ObjectStores.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.Archive.Tests.Layout;

public sealed class InlineContentTests
{
    [Theory, InlineData(false, 2), InlineData(true, 1)]
    public async Task A_tail_within_its_side_object_takes_one_request_and_is_merged_like_any_other(bool isInline, int puts)
    {
        using var shard = new ReplicatedShard(1);
        await using var bench = new UploadBench { Encrypt = true, InlinesTails = isInline };
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        var before = archiver.Requests.Puts;
        for (var tail = 0; tail < 3; tail++)
        {
            shard.Write(2);
            await archiver.UploadTailsAsync(default);
        }

        Assert.Equal(3 * puts, archiver.Requests.Puts - before);
        await bench.AssertRestoredAsync(shard);
        await archiver.MergeTailsAsync(default);
        Assert.Equal(2, bench.Store.Objects.Keys.Count(static name => name.Contains("/tails/", StringComparison.Ordinal)));
        await bench.AssertRestoredAsync(shard);
    }

    [Fact]
    public async Task The_golden_archive_has_its_records_within_a_side_object()
    {
        if (Environment.GetEnvironmentVariable("CLUSTER_WRITE_GOLDEN") is { Length: > 0 } folder)
        {
            using var shard = new ReplicatedShard(1);
            await using var bench = new UploadBench
            {
                Encrypt = true, InlinesTails = true, Remote = FolderObjectStore.Open($"{folder}/archive-v3-inline"),
            };
            shard.Write(3);
            await bench.CatchUpAsync(await bench.StartAsync(0), shard);
        }

        await using var store = StoreAddress.Parse(ArchiveSamples.Fixture("archive-v3-inline")).OpenForReading(ArchiveBench.Retries);
        var verified = await ArchiveVerifier.VerifyAsync(store, UploadBench.Root, new() { Identities = [ArchiveBench.Identity] });
        Assert.All(verified.Findings, static finding => Assert.Equal(ArchiveFindingKind.Unconfirmed, finding.Kind));
        var step = Assert.Single(verified.Shards.Single().Newest!.Steps);
        Assert.Equal((ArchiveObjectKind.Tail, true, 0), (step.Object.Kind, step.Object.Files[0].IsInline, verified.HashesOnly));
    }
}
