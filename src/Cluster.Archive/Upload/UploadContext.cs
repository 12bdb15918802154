using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>State shared by all uploaders of a node.</summary>
internal sealed class UploadContext
{
    private long _tailSequence;

    public required IObjectStore Store { get; init; }

    public required ArchiveRoot Root { get; init; }

    public required Guid Node { get; init; }

    public required ArchiveEncoding Encoding { get; init; }

    public required IReadOnlyList<AgeRecipient> Recipients { get; init; }

    public required RetryPolicy Retries { get; init; }

    /// <summary>A tail of at most this size lies within its side object.</summary>
    public int InlineBytesMax { get; init; }

    public required UploadSpool UploadSpool { get; init; }

    /// <summary>Checked before every upload. False while another process archives for this node.</summary>
    public required Func<bool> MayUpload { get; init; }

    public ArchiveCounters Counters { get; init; } = new();

    public SpoiledFiles Spoiled { get; init; } = new();

    public string? Fingerprint => AgeRecipient.Fingerprint(Recipients);

    public TimeProvider Time => Retries.Time;

    public long Now => (Time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;

    /// <summary>
    /// Returns a timestamp above all earlier ones, also across restarts unless the clock went back. In that case the name may exist, and
    /// the retry uses the next number. Numbers are never reused, because a failed attempt may have left an object.
    /// </summary>
    public long NextTailSequence()
    {
        while (true)
        {
            var last = Volatile.Read(ref _tailSequence);
            var next = Math.Max(Math.Max(last, (Store as TailSkippingStore)?.OwnSequence ?? 0) + 1, Now);
            if (Interlocked.CompareExchange(ref _tailSequence, next, last) == last)
                return next;
        }
    }

    public FileStamp Stamp() => new(Root.Cluster, unchecked((ulong)Random.Shared.NextInt64(long.MinValue, long.MaxValue)), Now);

    public ArchiveObject Describe(ArchiveObjectKind kind, string name,
        IReadOnlyList<ArchiveFile> files, IReadOnlyList<ArchiveRange> ranges) => new()
    {
        Kind = kind,
        Name = name,
        ClusterId = Root.Cluster,
        Generation = Root.Generation,
        Node = Node,
        CreatedAt = Now,
        Encoding = Encoding,
        Recipients = Fingerprint,
        PlainBytes = ranges.Sum(static range => range.Bytes),
        Files = files,
        Ranges = ranges,
    };

    /// <summary>Throws <see cref="ObjectStoreException"/> (Denied) if another process archives for this node.</summary>
    public void CheckLease()
    {
        if (!MayUpload())
            throw new ObjectStoreException(ObjectStoreProblem.Denied, "archive to", Store.Address,
                "the lease is not held: another process archives for this node, or the store has been unreachable for too long");
    }

    /// <summary>Deletes the side object first: orphaned content is harmless, but a side object without content is damage.</summary>
    public async Task DeleteAsync(ArchiveObject value, CancellationToken cancellation)
    {
        try
        {
            foreach (var name in value.SeparateFiles.Select(static file => file.Name).Prepend(value.SideName))
                await Store.DeleteAsync(Root.Path + name, cancellation).ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (Store.Protections.Explains(error))
        {
            // The bucket's owner wants everything kept. A superseded object harms no restore.
        }
    }
}

/// <param name="Id">A random file id.</param>
/// <param name="CreatedAt">µs since 1970.</param>
internal readonly record struct FileStamp(Guid Cluster, ulong Id, long CreatedAt);
