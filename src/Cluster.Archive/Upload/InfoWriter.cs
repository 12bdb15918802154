using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Storage.Archive.Upload;

/// <summary>Uploads the cluster description if it differs from the newest one in the archive.</summary>
internal static class InfoWriter
{
    public static async Task WriteAsync(UploadContext context, SideReader sides, ArchiveInfo info, CancellationToken cancellation)
    {
        var names = await sides.ListAsync("cluster-", cancellation).ConfigureAwait(false);
        long sequence = 0;
        if (names.Max(StringComparer.Ordinal) is { } newest)
        {
            sequence = Convert.ToInt64(newest["cluster-".Length..][..16], 16);
            if (await ReadAsync(context, newest, cancellation).ConfigureAwait(false) is { } known && IsSame(known, info))
                return;
        }

        var next = info with { Sequence = sequence + 1, CreatedAt = context.Now };
        await ArchiveUpload.PutOneAsync(context.Store, context.Root.Path, next.Name, ObjectContent.FromBytes(next.Encode()),
            context.Retries, cancellation).ConfigureAwait(false);
    }

    /// <summary>Returns null for a corrupt description, which the next one supersedes.</summary>
    private static async Task<ArchiveInfo?> ReadAsync(UploadContext context, string name, CancellationToken cancellation)
    {
        try
        {
            return ArchiveInfo.Decode(await ObjectTransfer.ReadAsync(context.Store, context.Root.Path + name, SealedJson.BytesMax,
                context.Retries, cancellation).ConfigureAwait(false), name);
        }
        catch (ArchiveException)
        {
            return null;
        }
    }

    private static bool IsSame(ArchiveInfo known, ArchiveInfo info) =>
        known.ShardCount == info.ShardCount && known.HashSlots.SequenceEqual(info.HashSlots)
        && known.Settings.Count == info.Settings.Count
        && info.Settings.All(setting => known.Settings.TryGetValue(setting.Key, out var value) && value == setting.Value);
}
