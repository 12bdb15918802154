using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>Runs the archiver against each kind of store.</summary>
[Trait("Needs", "minio")]
public sealed class ArchiverStoreTests(S3Servers servers) : IClassFixture<S3Servers>
{
    private static readonly RetryPolicy Fast =
        new() { Attempts = 3, Delay = TimeSpan.FromMilliseconds(1), DelayMax = TimeSpan.FromMilliseconds(20) };

    [Fact]
    public async Task An_archive_written_to_a_folder_can_be_restored()
    {
        var folder = Directory.CreateTempSubdirectory("archiver-folder-").FullName;
        try
        {
            await using var bench = new UploadBench { Remote = FolderObjectStore.Open(folder), Encrypt = true };
            await LiveAsync(bench);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task An_archive_on_a_server_without_conditional_puts_can_be_restored()
    {
        using var proxy = new S3Proxy(servers.Get().Endpoint) { IgnoresConditions = true };
        await using var store = await S3ObjectStore.OpenAsync(Options(proxy.Endpoint, "plain"));
        Assert.False(store.Protections.Creates);
        await using var bench = new UploadBench { Remote = store, Place = new("plain", ReplicatedShard.Cluster, 1) };
        await LiveAsync(bench);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Server_errors_truncated_bodies_and_lost_responses_lose_no_records()
    {
        using var proxy = new S3Proxy(servers.Get().Endpoint);
        await using var store = await S3ObjectStore.OpenAsync(Options(proxy.Endpoint, "faulty"));
        await using var bench = new UploadBench { Remote = store, Place = new("faulty", ReplicatedShard.Cluster, 1) };
        using var shard = new ReplicatedShard(9);
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        var calls = 0;
        proxy.Fault = (method, _) => (Interlocked.Increment(ref calls) % 3) switch
        {
            0 => method is "GET" ? S3Fault.Truncated : S3Fault.LostAnswer,
            1 => S3Fault.Error,
            _ => S3Fault.None,
        };
        for (var i = 0; i < 10; i++)
        {
            shard.Write(30);
            bench.Time.Advance(TimeSpan.FromSeconds(2));
            foreach (var round in new Func<CancellationToken, Task<bool>>[] { archiver.UploadTailsAsync, archiver.UploadSegmentsAsync })
            {
                try
                {
                    await round(CancellationToken.None);
                }
                catch (ObjectStoreException error)
                {
                    Assert.Equal(ObjectStoreProblem.Unavailable, error.Problem);
                }
            }
        }

        proxy.Fault = static (_, _) => S3Fault.None;
        await bench.CatchUpAsync(archiver, shard);
        await bench.AssertRestoredAsync(shard);
    }

    internal static async Task LiveAsync(UploadBench bench)
    {
        using var shard = new ReplicatedShard(7);
        for (var node = 0; node < 3; node++)
        {
            var archiver = await bench.StartAsync(node);
            shard.Write(120);
            await bench.CatchUpAsync(archiver, shard);
            await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
            shard.Write(3);
            await bench.CatchUpAsync(archiver, shard);
            shard.FailOver();
        }

        await bench.CatchUpAsync(await bench.StartAsync(3), shard);
        await bench.AssertRestoredAsync(shard);
    }

    private static S3Options Options(Uri endpoint, string prefix) => new()
    {
        Bucket = S3Server.Bucket, Endpoint = endpoint, AccessKey = S3Server.Key, SecretKey = S3Server.Key, Prefix = prefix, Retries = Fast,
    };
}
