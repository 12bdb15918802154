using Cluster.Archive.Layout;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

public sealed class S3VendorTests : ObjectStoreConformance
{
    public static TheoryData<string> Vendors => [.. S3Vendor.All.Keys];

    [Theory, Trait("Tier", "2")]
    [MemberData(nameof(Vendors))]
    public async Task The_probe_finds_the_protections_and_the_store_conforms(string name)
    {
        var vendor = S3Vendor.All[name];
        using var server = new S3Imitation(vendor);
        await using var store = await OpenAsync(server.Options);
        var holds = vendor.OnPut == Conditions.Held;
        Assert.Equal(new StoreProtections(holds, holds, name != "checks-nothing", true), store.Protections);
        Assert.Empty(await store.ListAsync("").ToListAsync());
        await AllAsync(store);
        Assert.Equal(0, server.OpenUploads);
        await using var bench = new UploadBench { Remote = store };
        using var shard = new ReplicatedShard(7);
        var archiver = await bench.StartAsync(0);
        shard.Write(20);
        await bench.CatchUpAsync(archiver, shard);
        await bench.AssertRestoredAsync(shard);
    }

    [Theory]
    [MemberData(nameof(Vendors))]
    public async Task Uploads_are_read_back_only_if_the_server_checks_nothing(string name)
    {
        using var server = new S3Imitation(S3Vendor.All[name]);
        await using var store = await OpenAsync(server.Options);
        var before = server.Downloads;
        foreach (var length in new[] { 100, LargeBytes })
            Assert.Equal(UploadOutcome.Stored, await PutAsync(store, length));
        Assert.Equal(name == "checks-nothing" ? 2 : 0, server.Downloads - before);
    }

    [Theory]
    [MemberData(nameof(Vendors))]
    public async Task A_body_that_is_damaged_on_the_way_is_sent_again_or_reported(string name)
    {
        using var server = new S3Imitation(S3Vendor.All[name]);
        await using var store = await OpenAsync(server.Options);
        foreach (var length in new[] { 100, LargeBytes })
        {
            server.DamagesNextBody = true;
            if ((name, length) is ("checks-nothing", _) or ("ignores-digests", 100))
            {
                await Assert.ThrowsAsync<ArchiveException>(() => PutAsync(store, length));
                continue;
            }

            await PutAsync(store, length);
            Assert.Equal(new byte[length], await ObjectTransfer.ReadAsync(store, $"{length}", length, server.Options.Retries));
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task One_write_a_second_to_a_name_is_enough_for_the_probe_and_the_lease()
    {
        using var server = new S3Imitation(new S3Vendor { WriteInterval = TimeSpan.FromSeconds(1) });
        await using var store = await OpenAsync(server.Options with { Retries = new RetryPolicy { Attempts = 1 } });
        var lease = new ArchiveLease(store, "", Guid.NewGuid(), Guid.NewGuid(), TimeProvider.System);
        Assert.Equal(LeaseOutcome.Held, await lease.RenewAsync([]));
        Assert.Equal(LeaseOutcome.Held, await lease.RenewAsync([]));
    }

    internal static async Task<IObjectStore> OpenAsync(S3Options options) =>
        new RetryingObjectStore(await S3ObjectStore.OpenAsync(options), options.Retries);

    private static Task<UploadOutcome> PutAsync(IObjectStore store, int length) =>
        ArchiveUpload.PutOneAsync(store, "", $"{length}", ObjectContent.FromBytes(new byte[length]), new RetryPolicy());
}
