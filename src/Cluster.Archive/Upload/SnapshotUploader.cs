using System.Security.Cryptography;
using Cluster.Platform.Threading;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys;
using Cluster.Storage.Snapshots;

namespace Cluster.Archive.Upload;

/// <summary>
/// Uploads a snapshot in parts. The side object is written last, so an interrupted upload is not a snapshot. Retention deletes abandoned
/// parts. A layered snapshot uploads only the parts that its <see cref="SnapshotBase"/> lacks.
/// </summary>
internal static class SnapshotUploader
{
    /// <summary>The uncompressed size of a layered snapshot's parts.</summary>
    public const long LayerBytes = SnapshotPart.BytesMax / LayersAtOnce;

    /// <summary>Together they need as much of the spool as one part of another snapshot.</summary>
    private const int LayersAtOnce = 4;

    /// <summary>
    /// How long to retry an object after its first failure. The snapshot pins files that the shard could free, so it is then abandoned and
    /// a new one is taken later.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromHours(1);

    /// <param name="lease">The caller keeps ownership.</param>
    /// <param name="time">The timestamp of the snapshot's last record, in µs.</param>
    /// <param name="expiryOffset">The expiry offset at that record, in µs.</param>
    /// <param name="phase">The shard's phase at that record.</param>
    /// <param name="layerBytes">Null unless it is layered.</param>
    /// <param name="cancellation">Cancelling leaves uploaded parts behind.</param>
    public static async Task<ArchiveObject> RunAsync(
        UploadContext context, SnapshotLease lease, int branch, long time, long expiryOffset, MovePhase phase, long? layerBytes,
        CancellationToken cancellation)
    {
        var manifest = lease.Manifest;
        var name = ArchiveNames.Snapshot(manifest.Shard, manifest.Last, manifest.Id);
        var found = layerBytes is null ? null : await FindBaseAsync().ConfigureAwait(false);
        var (stored, parts) = (SnapshotBase.PartsOf(found, context), SnapshotPart.Of(lease, layerBytes));
        var files = new ArchiveFile[parts.Count];
        ParallelOptions atOnce = new() { MaxDegreeOfParallelism = layerBytes is null ? 1 : LayersAtOnce, CancellationToken = cancellation };
        await Parallel.ForAsync(0, parts.Count, atOnce, async (i, token) =>
        {
            using SnapshotStream hashed = new(lease, parts[i]), plain = new(lease, parts[i]);
            var hash = layerBytes is null
                ? null
                : await WorkerPool.Shared.RunAsync(() => Convert.ToHexStringLower(SHA256.HashData(hashed)), token).ConfigureAwait(false);
            files[i] = stored.GetValueOrDefault(hash ?? "")
                ?? await PutPartAsync(context, plain, ArchiveNames.SnapshotPart(name, i, context.Encoding), token).ConfigureAwait(false)
                    with { PlainSha256 = hash };
        }).ConfigureAwait(false);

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
        var own = Array.FindAll(files, file => file.Name.StartsWith(name, StringComparison.Ordinal));
        await PatientlyAsync(context, async () =>
        {
            // An earlier attempt may have stored the side object.
            if (own.Length < files.Length && (await FindBaseAsync().ConfigureAwait(false))?.Name is var newest
                && newest != found!.Name && newest != name)
                throw new ArchiveException(name, $"its base {found.Name} is no longer the newest whole snapshot, so it must be repeated");
            await PutAsync(context, value.SideName, side, cancellation).ConfigureAwait(false);
        }, cancellation).ConfigureAwait(false);
        context.Counters.Stored(ArchiveObjectKind.Snapshot, own.Sum(static file => file.Bytes));
        return value;

        Task<ArchiveObject?> FindBaseAsync() => SnapshotBase.FindAsync(context, manifest.Shard, branch, cancellation);
    }

    private static async Task<ArchiveFile> PutPartAsync(UploadContext context, Stream plain, string name, CancellationToken cancellation)
    {
        var (file, content, path) = await WorkerPool.Shared
            .RunAsync(() => context.UploadSpool.Encode(plain, name, context.Encoding, context.Recipients), cancellation)
            .ConfigureAwait(false);
        try
        {
            await PatientlyAsync(context, () => PutAsync(context, name, content, cancellation), cancellation).ConfigureAwait(false);
            return file;
        }
        finally
        {
            File.Delete(path);
        }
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
