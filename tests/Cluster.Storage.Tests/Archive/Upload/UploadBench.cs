using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Upload;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Tests.Archive.Layout;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Archive.Upload;

/// <summary>Nodes that archive into one store in memory, and what a restore finds there.</summary>
internal sealed class UploadBench : IAsyncDisposable
{
    public static readonly ArchiveRoot Root = new("backup", ReplicatedShard.Cluster, 1);

    private readonly string _folder = Directory.CreateTempSubdirectory("archiver-").FullName;
    private readonly List<NodeArchiver> _archivers = [];

    public MemoryObjectStore Store { get; init; } = new();

    /// <summary>Where in the store.</summary>
    public ArchiveRoot Place { get; init; } = Root;

    /// <summary>Instead of the one in memory.</summary>
    public IObjectStore? Remote { get; init; }

    public ManualTimeProvider Time { get; } = new();

    public bool Encrypt { get; init; }

    /// <summary>Of the archivers that start from now on.</summary>
    public AgeRecipient Recipient { get; set; } = ArchiveBench.Identity.Recipient;

    /// <summary>On a copy of the files of another data folder.</summary>
    public async Task<NodeArchiver> StartCopyAsync(int node, string original, string copy)
    {
        var target = Directory.CreateDirectory(Path.Combine(_folder, copy, "spool")).FullName;
        foreach (var file in Directory.GetFiles(Path.Combine(_folder, original, "spool")))
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
        return await StartAsync(node, copy);
    }

    /// <param name="node">Its number.</param>
    /// <param name="folder">Of its data; a new one if it is not given.</param>
    public async Task<NodeArchiver> StartAsync(int node, string? folder = null)
    {
        var retries = new RetryPolicy { Attempts = 2, Delay = TimeSpan.FromMilliseconds(1), DelayMax = TimeSpan.FromMilliseconds(2), Time = Time };
        var archiver = new NodeArchiver(new ArchiverOptions
        {
            Open = _ => Task.FromResult<IObjectStore>(new RetryingObjectStore(Remote ?? Store, retries)),
            Root = Place,
            Node = new Guid(node, 7, 7, new byte[8]),
            Process = Guid.NewGuid(),
            SpoolFolder = Path.Combine(_folder, folder ?? $"{_archivers.Count}", "spool"),
            Recipients = Encrypt ? [Recipient] : [],
            Retries = retries,
        });
        _archivers.Add(archiver);
        await archiver.RenewLeaseAsync(CancellationToken.None);
        return archiver;
    }

    /// <summary>Until everything that is committed is archived, and every whole segment.</summary>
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
        Assert.All(archiver.Describe(), static status => Assert.Equal((ShardArchiveState.Archiving, 0L, null), (status.State, status.GapRecords, status.Problem)));
        await archiver.RenewLeaseAsync(CancellationToken.None);
    }

    /// <summary>Time goes by, and the node is there all the time.</summary>
    public async Task AdvanceAsync(NodeArchiver archiver, TimeSpan time)
    {
        Time.Advance(time);
        await archiver.RenewLeaseAsync(CancellationToken.None);
    }

    public async Task<ArchiveVerification> VerifyAsync() => await ArchiveVerifier.VerifyAsync(Remote ?? Store, Place, new ArchiveVerifyOptions { Identities = [ArchiveBench.Identity], Retries = ArchiveBench.Retries });

    /// <summary>The archive is whole, and what the newest chain of the shard holds is what was committed.</summary>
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
                var stored = await ObjectTransfer.ReadAsync(Remote ?? Store, Place.Path + step.Object.Name, 64 << 20, ArchiveBench.Retries);
                using var decoded = ArchiveContent.Decode(new MemoryStream(stored), step.Object.Encoding, [ArchiveBench.Identity]);
                var plain = new MemoryStream();
                await decoded.Plain.CopyToAsync(plain);
                plain.Position = step.Range.Offset;
                RangeScan.Read(plain, step.Range.Bytes, step.Range.Last, ReplicatedShard.Cluster, 0, step.Object.Name, null, (in RecordView record) =>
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
