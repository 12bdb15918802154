using Cluster.Archive.Tests.Support;
using Cluster.Archive.Upload;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

public sealed class TailFailureTests
{
    [Fact]
    public async Task An_unreadable_shard_does_not_block_the_tails_of_other_shards()
    {
        using var sound = new ReplicatedShard(1, replicas: 1);
        using var broken = new ReplicatedShard(2, replicas: 1);
        sound.Write(20);
        broken.Write(300);
        broken.Release(broken.Source.Committed - 20);
        Assert.True(broken.Source.First > Lsn.First);
        var folder = Directory.CreateTempSubdirectory("tails-").FullName;
        try
        {
            var store = new MemoryObjectStore();
            var context = new UploadContext
            {
                Store = store,
                Root = UploadBench.Root,
                Node = Guid.NewGuid(),
                Encoding = ArchiveEncoding.Plain,
                Recipients = [],
                Retries = ArchiveBench.Retries,
                UploadSpool = new UploadSpool(Path.Combine(folder, "spool")),
                MayUpload = static () => true,
            };
            ShardProgress[] shards = [new(broken.Source, default, Lsn.None, []), new(sound.Source, default, Lsn.None, [])];
            var tails = new TailUploader(context, new TailKeeper(context));

            // The order rotates, so the broken shard comes first in one round and last in the other.
            for (var round = 0; round < 2; round++)
            {
                sound.Write(20);
                await tails.RunAsync(shards, isTimeWanted: false, CancellationToken.None);
                Assert.Equal((Lsn.None, sound.Source.Committed), (shards[0].Head.Lsn, shards[1].Head.Lsn));
                Assert.NotNull(shards[0].TailProblem);
                Assert.Null(shards[1].TailProblem);
            }

            foreach (var (name,
                content) in store.Objects.Where(static item => item.Key.EndsWith(ArchiveNames.SideSuffix, StringComparison.Ordinal)))
            {
                var value = ArchiveObjectCodec.Decode(content, name[UploadBench.Root.Path.Length..]);
                using var stored = new MemoryStream(store.Objects[UploadBench.Root.Path + value.Name]);
                Assert.Equal(stored.Length, Assert.Single(value.Ranges).Bytes);
                RangeScan.Read(stored, stored.Length, value.Ranges[0].Last, ReplicatedShard.Cluster, 0, value.Name, null);
            }
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
