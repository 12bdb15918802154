using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Layout;

/// <summary>A small tail lies within its side object, so that it takes one request and appears in one step.</summary>
internal static class InlineContent
{
    /// <summary>As stored. Whoever reads the side objects downloads this much more, so larger tails stay apart.</summary>
    public const int BytesMax = 32 << 10;

    /// <summary>Downloads a file, wherever it lies.</summary>
    /// <exception cref="ArchiveException">The side object that holds it is damaged.</exception>
    public static async Task<ObjectDownload> OpenAsync(
        IObjectStore store, string root, ArchiveFile file, RetryPolicy retries, CancellationToken cancellation)
    {
        if (!file.IsInline)
            return await store.OpenAsync(root + file.Name, 0, cancellation).ConfigureAwait(false);
        var content = await ReadAsync(store, root, file, retries, cancellation).ConfigureAwait(false);
        return new ObjectDownload(file.Name, new MemoryStream(content), content.Length, tag: null);
    }

    /// <inheritdoc cref="OpenAsync"/>
    public static async Task<byte[]> ReadAsync(
        IObjectStore store, string root, ArchiveFile file, RetryPolicy retries, CancellationToken cancellation)
    {
        var name = root + ArchiveNames.SideOf(file.Name);
        var side = await ObjectTransfer.ReadAsync(store, name, SealedJson.BytesMax, retries, cancellation).ConfigureAwait(false);
        return ArchiveObjectCodec.ContentOf(side, file.Name);
    }
}
