using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>Runs against the empty bucket that CLUSTER_TEST_BUCKET names, and empties it again. The default is an imitation.</summary>
[Trait("Tier", "2")]
public sealed class NamedBucketTests(ITestOutputHelper output) : ObjectStoreConformance
{
    private const int PartBytes = 5 << 20;

    private static string? Address => Environment.GetEnvironmentVariable("CLUSTER_TEST_BUCKET");

    protected override int LargeBytes => PartBytes + 1;

    [Fact]
    public async Task The_bucket_conforms_and_an_archive_in_it_restores()
    {
        using var imitation = Address is null ? new S3Imitation(new S3Vendor()) : null;
        var options = imitation?.Options ?? StoreAddress.Parse(Address!).Bucket;
        await using var store = options is null
            ? await StoreAddress.Parse(Address!).OpenAsync(new RetryPolicy())
            : await S3VendorTests.OpenAsync(options with { PartBytes = PartBytes });
        output.WriteLine($"{store.Address} lacks [{string.Join("; ", store.Protections.Missing)}]");
        Assert.Empty(await store.ListAsync("").ToListAsync());
        await using var bench = new UploadBench { Remote = store };
        try
        {
            await AllAsync(store);
            await ArchiverStoreTests.LiveAsync(bench);
        }
        finally
        {
            await foreach (var item in store.ListAsync(""))
                await store.DeleteAsync(item.Name);
        }
    }
}
