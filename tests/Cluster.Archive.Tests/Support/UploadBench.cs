using Cluster.Archive.Layout;
using Cluster.Archive.Retention;
using Cluster.Archive.Upload;
using Cluster.Archive.Verify;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Records;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Support;

/// <summary>Nodes that archive into one store in memory, and what a restore finds there.</summary>
internal sealed class UploadBench : IAsyncDisposable
{
    public static readonly ArchiveRoot Root = new("backup", ReplicatedShard.Cluster, 1);

    private readonly string _folder = Directory.CreateTempSubdirectory("archiver-").FullName;
    private readonly List<NodeArchiver> _archivers = [];

    public MemoryObjectStore Store { get; init; } = new();

    public ArchiveRoot Place { get; init; } = Root;

    /// <summary>Replaces the in-memory store.</summary>
    public IObjectStore? Remote { get; init; }

    public ManualTimeProvider Time { get; } = new();

    public bool Encrypt { get; init; }

    public bool Layers { get; init; }

    /// <summary>Otherwise each tail has a content object, as a large one does.</summary>
    public bool InlinesTails { get; init; }

    public ArchiveInfo? Info { get; init; }

    public RetentionPolicy? Retention { get; init; }

    /// <summary>Applies to archivers started from now on.</summary>
    public AgeRecipient Recipient { get; set; } = ArchiveBench.Identity.Recipient;

    /// <summary>On a copy of the files of another data folder.</summary>
    public async Task<NodeArchiver> StartCopyAsync(int node, string original, string copy)
    {
        var target = Directory.CreateDirectory(Path.Combine(_folder, copy, "spool")).FullName;
        foreach (var file in Directory.GetFiles(Path.Combine(_folder, original, "spool")))
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        return await StartAsync(node, copy);
    }

    /// <param name="folder">The node's data folder; a new one if omitted.</param>
    public async Task<NodeArchiver> StartAsync(int node, string? folder = null)
    {
        var retries =
            new RetryPolicy { Attempts = 2, Delay = TimeSpan.FromMilliseconds(1), DelayMax = TimeSpan.FromMilliseconds(2), Time = Time };
        var archiver = new NodeArchiver(new ArchiverOptions
        {
            Open = _ => Task.FromResult<IObjectStore>(new RetryingObjectStore(Remote ?? Store, retries)),
            Root = Place,
            Node = new Guid(node, 7, 7, new byte[8]),
            Process = Guid.NewGuid(),
            SpoolFolder = Path.Combine(_folder, folder ?? $"{_archivers.Count}", "spool"),
            Recipients = Encrypt ? [Recipient] : [],
            LayersSnapshots = Layers,
            InlineBytesMax = InlinesTails ? InlineContent.BytesMax : 0,
            Retries = retries,
            Info = Info,
            Retention = Retention,
        });
        _archivers.Add(archiver);
        await archiver.RenewLeaseAsync(CancellationToken.None);
        return archiver;
    }

    /// <summary>Runs until all committed records and sealed segments are archived.</summary>
    public async Task CatchUpAsync(NodeArchiver archiver, params ReplicatedShard[] shards)
    {
        archiver.Lead([.. shards.Select(static shard => shard.Source)]);
        await archiver.RenewLeaseAsync(CancellationToken.None);
        if (archiver.IsExcluded)
        {
            // The node's earlier process has left its lease.
            Time.Advance(TimeSpan.FromSeconds(31));
            await archiver.RenewLeaseAsync(CancellationToken.None);
        }

        await archiver.TakeOverAsync(CancellationToken.None);
        while (await archiver.UploadSegmentsAsync(CancellationToken.None))
        {
        }

        Time.Advance(TimeSpan.FromSeconds(11));
        while (await archiver.UploadTailsAsync(CancellationToken.None))
        {
        }

        await archiver.MergeTailsAsync(CancellationToken.None);
        Assert.All(
            archiver.Describe(),
            static status => Assert.Equal((ShardArchiveState.Archiving, 0L, null), (status.State, status.GapRecords, status.Problem)));
        await archiver.RenewLeaseAsync(CancellationToken.None);
    }

    /// <summary>Advances time while the node keeps its lease.</summary>
    public async Task AdvanceAsync(NodeArchiver archiver, TimeSpan time)
    {
        Time.Advance(time);
        await archiver.RenewLeaseAsync(CancellationToken.None);
    }

    public async Task<ArchiveVerification> VerifyAsync() => await ArchiveVerifier.VerifyAsync(
        Remote ?? Store, Place, new ArchiveVerifyOptions { Identities = [ArchiveBench.Identity], Retries = ArchiveBench.Retries });

    /// <summary>Asserts that the archive is intact and that its newest chain holds the committed records.</summary>
    public async Task AssertRestoredAsync(ReplicatedShard shard)
    {
        var verified = await VerifyAsync();
        Assert.DoesNotContain(verified.Findings, static finding => !finding.IsNotice && finding.Kind != ArchiveFindingKind.Unconfirmed);
        var chains = verified.Shards.Single(chains => chains.Shard == 0);
        Assert.Equal(shard.Committed.Count, chains.Newest!.End.Value);
        foreach (var chain in chains.Chains)
        {
            Assert.Equal(shard.Committed.Count, chain.End.Value);
            var at = chain.StartMark.Lsn;
            foreach (var step in chain.Steps)
            {
                await using var stored =
                    await InlineContent.OpenAsync(Remote ?? Store, Place.Path, step.Object.Files[0], ArchiveBench.Retries, default);
                using var decoded = ArchiveContent.Decode(stored.Content, step.Object.Encoding, [ArchiveBench.Identity]);
                var plain = new MemoryStream();
                await decoded.Plain.CopyToAsync(plain);
                plain.Position = step.Range.Offset;
                RangeScan.Read(
                    plain, step.Range.Bytes, step.Range.Last, ReplicatedShard.Cluster, 0, step.Object.Name, null, (in RecordView record) =>
                {
                    if (record.Lsn <= step.After || record.Lsn > step.Through)
                        return;
                    Assert.Equal(at.Next, record.Lsn);
                    Assert.True(record.Bytes.SequenceEqual(shard.Committed[(int)at.Value]), $"LSN {record.Lsn} is another record");
                    at = record.Lsn;
                });
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var archiver in _archivers)
            await archiver.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }
}
