using System.Globalization;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>Uploads the cluster description if it differs from the newest one in the archive.</summary>
internal static class InfoWriter
{
    public static async Task WriteAsync(UploadContext context, SideReader sides, ArchiveInfo info, CancellationToken cancellation)
    {
        var (sequence, known) = await NewestAsync(context, sides, cancellation).ConfigureAwait(false);

        // A deposed leader of the meta shard must not take the map back.
        if (known is not null && (IsSame(known, info) || ProgressOf(known) > ProgressOf(info)))
            return;
        var next = info with { Sequence = sequence + 1, CreatedAt = context.Now };
        await ArchiveUpload.PutOneAsync(context.Store, context.Root.Path, next.Name, ObjectContent.FromBytes(next.Encode()),
            context.Retries, cancellation).ConfigureAwait(false);
    }

    /// <summary>The highest sequence number, or 0, and its description if that can be read.</summary>
    public static async Task<(long Sequence, ArchiveInfo? Info)> NewestAsync(
        UploadContext context, SideReader sides, CancellationToken cancellation)
    {
        var names = await sides.ListAsync("cluster-", cancellation).ConfigureAwait(false);
        return names.Max(SequenceOf) is { } newest
            ? (newest, await ReadAsync(context, ArchiveNames.Info(newest), cancellation).ConfigureAwait(false))
            : (0, null);
    }

    /// <summary>Null for a foreign name.</summary>
    private static long? SequenceOf(string name) => name.Length == ArchiveNames.Info(0).Length
        && long.TryParse(name.AsSpan("cluster-".Length, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var sequence)
        && name == ArchiveNames.Info(sequence) ? sequence : null;

    private static int ProgressOf(ArchiveInfo info) => info.History?.Progress ?? 0;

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
        known.ShardCount == info.ShardCount && known.HashSlots.SequenceEqual(info.HashSlots) && ProgressOf(known) == ProgressOf(info)
        && known.Settings.Count == info.Settings.Count
        && info.Settings.All(setting => known.Settings.TryGetValue(setting.Key, out var value) && value == setting.Value);
}
