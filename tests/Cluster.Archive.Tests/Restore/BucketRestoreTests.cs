using Cluster.Archive.Tests.Support;
using Cluster.ObjectStores.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

[Trait("Needs", "minio")]
public sealed class BucketRestoreTests(S3Servers servers) : IClassFixture<S3Servers>
{
    [Fact, Trait("Tier", "2")]
    public async Task An_archive_in_a_bucket_is_restored_from_its_address()
    {
        var server = servers.Get();
        var address = StoreAddress.Parse($"s3://{S3Server.Bucket}/deep/down?endpoint={server.Endpoint.ToString().TrimEnd('/')}");
        var options = address.Bucket! with { AccessKey = S3Server.Key, SecretKey = S3Server.Key };
        Assert.Equal("deep/down", address.Prefix);
        var store = new RetryingObjectStore(await S3ObjectStore.OpenAsync(options), ArchiveBench.Retries);
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4 | ArchiveEncoding.Age, -1, 0, 1);
        var random = new Random(1);
        for (var round = 0; round < 4; round++)
        {
            archive.Random(random, 50);
            archive.Tick();
            archive.Upload(asTail: round % 2 == 1);
            if (round == 2)
                archive.Snapshot(1);
        }

        archive.Finish();
        archive.Store = new RetryingObjectStore(S3ObjectStore.OpenForReading(options), ArchiveBench.Retries);
        Assert.Equal(RealArchive.Root.Path, Assert.Single(await ArchiveRoots.FindAsync(archive.Store, "")).Path);
        var report = await ArchiveRestore.RunAsync(archive.Options("restored"), RestoreRequest.Latest);
        Assert.Equal(archive.Model(), archive.Restored(report, "restored"));
    }
}
