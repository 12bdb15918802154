using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Snapshots;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Archives a snapshot, part by part; its side object comes last, so an interrupted one is no snapshot. The parts of one that is given up go when somebody clears up.
/// </summary>
internal static class SnapshotUploader
{
    /// <summary>Plain bytes of a part: what is repeated when a connection breaks.</summary>
    private const long PartBytes = 64 << 20;

    /// <summary>A snapshot holds files that the shard would have given up: while the store is down that is worth this much, from the first failure of an object on, then a new one is made later.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromHours(1);

    /// <param name="context">Where to.</param>
    /// <param name="lease">Stays the caller's.</param>
    /// <param name="time">Of the snapshot's last record, µs.</param>
    /// <param name="expiryOffset">In force at that record, µs.</param>
    /// <param name="cancellation">Leaves parts.</param>
    public static async Task<ArchiveObject> RunAsync(
        UploadContext context, SnapshotLease lease, long time, long expiryOffset, CancellationToken cancellation)
    {
        var manifest = lease.Manifest;
        var name = ArchiveNames.Snapshot(manifest.Shard, manifest.Last, manifest.Id);
        var files = new List<ArchiveFile>();
        using var plain = new SnapshotStream(lease);
        while (!plain.IsAtEnd)
        {
            plain.BeginPart(PartBytes);
            var (file, content, path) = context.Spool.Encode(plain, ArchiveNames.SnapshotPart(name, files.Count, context.Encoding), context.Encoding, context.Recipients);
            try
            {
                await PatientlyAsync(context, () => PutAsync(context, file.Name, content, cancellation), cancellation).ConfigureAwait(false);
            }
            finally
            {
                File.Delete(path);
            }

            files.Add(file);
        }

        var range = new ArchiveRange
        {
            Shard = manifest.Shard,
            First = manifest.Last,
            Last = manifest.Last,
            Marks = [new ArchiveMark(manifest.Last, manifest.Digest)],
            Terms = manifest.Timeline,
            FirstTime = time,
            LastTime = time,
            ExpiryOffsets = expiryOffset == 0 ? [] : [new ExpiryOffsetChange(manifest.Last, expiryOffset)],
            Bytes = lease.Bytes,
        };
        var value = context.Describe(ArchiveObjectKind.Snapshot, name, files, [range]);
        var side = ObjectContent.FromBytes(ArchiveObjectCodec.Encode(value));
        await PatientlyAsync(context, () => PutAsync(context, value.SideName, side, cancellation), cancellation).ConfigureAwait(false);
        context.Counters.Stored(ArchiveObjectKind.Snapshot, value.StoredBytes);
        return value;
    }

    private static Task PutAsync(UploadContext context, string name, ObjectContent content, CancellationToken cancellation)
    {
        context.CheckLease();
        return ArchiveUpload.PutOneAsync(context.Store, context.Root.Path, name, content, context.Retries, cancellation);
    }

    private static async Task PatientlyAsync(UploadContext context, Func<Task> put, CancellationToken cancellation)
    {
        long? since = null;
        while (true)
        {
            try
            {
                await put().ConfigureAwait(false);
                return;
            }
            catch (ObjectStoreException) when (context.Time.GetElapsedTime(since ??= context.Time.GetTimestamp()) < Patience)
            {
                context.Counters.Failed();
                await Task.Delay(context.Retries.DelayMax, context.Time, cancellation).ConfigureAwait(false);
            }
        }
    }
}
