using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Moves;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys;
using Cluster.Storage.Snapshots;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Uploads a snapshot in parts. The side object is written last, so an interrupted upload is not a snapshot. Retention deletes abandoned
/// parts.
/// </summary>
internal static class SnapshotUploader
{
    /// <summary>The uncompressed size of a part, which is the unit of retry.</summary>
    private const long PartBytes = 64 << 20;

    /// <summary>
    /// How long to retry an object after its first failure. The snapshot pins files that the shard could free, so it is then abandoned and
    /// a new one is taken later.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromHours(1);

    /// <param name="lease">The caller keeps ownership.</param>
    /// <param name="time">The timestamp of the snapshot's last record, in µs.</param>
    /// <param name="expiryOffset">The expiry offset at that record, in µs.</param>
    /// <param name="phase">The shard's phase at that record.</param>
    /// <param name="cancellation">Cancelling leaves uploaded parts behind.</param>
    public static async Task<ArchiveObject> RunAsync(
        UploadContext context, SnapshotLease lease, int branch, long time, long expiryOffset, MovePhase phase,
        CancellationToken cancellation)
    {
        var manifest = lease.Manifest;
        var name = ArchiveNames.Snapshot(manifest.Shard, manifest.Last, manifest.Id);
        var files = new List<ArchiveFile>();
        using var plain = new SnapshotStream(lease);
        while (!plain.IsAtEnd)
        {
            plain.BeginPart(PartBytes);
            var (file, content, path) = context.UploadSpool.Encode(
                plain, ArchiveNames.SnapshotPart(name, files.Count, context.Encoding), context.Encoding, context.Recipients);
            try
            {
                await PatientlyAsync(context, () => PutAsync(context, file.Name, content, cancellation), cancellation).ConfigureAwait(
                    false);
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
            Branch = branch,
            First = manifest.Last,
            Last = manifest.Last,
            Marks = [new ArchiveMark(manifest.Last, manifest.Digest)],
            Terms = manifest.Timeline,
            FirstTime = time,
            LastTime = time,
            ExpiryOffsets = expiryOffset == 0 ? [] : [new ExpiryOffsetChange(manifest.Last, expiryOffset)],
            Phases = ArchivedPhase.IsPastCopy(phase) ? [new ArchivedPhase(manifest.Last, time, phase, Move: 0)] : [],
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
