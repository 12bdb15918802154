using Cluster.Archive.Tests.Support;
using Cluster.ObjectStores.Age;
using Xunit;

namespace Cluster.Archive.Tests.Upload;

public sealed class RecipientChangeTests
{
    [Fact]
    public async Task New_recipients_ask_for_one_snapshot_and_verify_fails_for_them_until_it_is_stored()
    {
        using var shard = new ReplicatedShard(1);
        await using var bench = new UploadBench { Encrypt = true, Recipient = AgeIdentity.Generate().Recipient };
        shard.Write(50);
        await bench.CatchUpAsync(await bench.StartAsync(0), shard);

        bench.Recipient = ArchiveBench.Identity.Recipient;
        shard.FailOver();
        var archiver = await bench.StartAsync(1);
        await bench.CatchUpAsync(archiver, shard);
        Assert.True(archiver.Describe().Single().HasOtherRecipients);
        Assert.Contains(
            (await bench.VerifyAsync()).Findings, static item => item is { Kind: ArchiveFindingKind.NewestLocked, IsNotice: false });

        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), CancellationToken.None);
        Assert.False(archiver.Describe().Single().HasOtherRecipients);
        shard.FailOver();
        archiver = await bench.StartAsync(2);
        await bench.CatchUpAsync(archiver, shard);
        Assert.False(archiver.Describe().Single().HasOtherRecipients);
        Assert.DoesNotContain((await bench.VerifyAsync()).Findings, static item => item.Kind == ArchiveFindingKind.NewestLocked);
    }
}
