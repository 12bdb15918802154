using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Errors;

namespace Cluster.Archive.Layout;

internal enum UploadOutcome
{
    Stored,

    /// <summary>An identical object already existed, from an earlier attempt or another uploader.</summary>
    WasThere,
}

/// <summary>
/// Uploads content, then its side object. The content is read back if the store does not verify uploads. A crash in between leaves orphaned
/// content, which is not part of the archive and which the next attempt finds. Never overwrites: if a name already holds different bytes,
/// the upload fails.
/// </summary>
internal static class ArchiveUpload
{
    /// <param name="root">Ends with a slash.</param>
    /// <param name="value">The side object.</param>
    /// <param name="contents">The content of its files, in order.</param>
    /// <param name="retries">Applies to reading back.</param>
    /// <param name="cancellation">Cancelling may leave content without a side object.</param>
    /// <exception cref="ArchiveException">A name already holds different content.</exception>
    public static async Task<UploadOutcome> PutAsync(
        IObjectStore store,
        string root,
        ArchiveObject value,
        IReadOnlyList<ObjectContent> contents,
        RetryPolicy retries,
        CancellationToken cancellation = default)
    {
        Invariant.Check(contents.Count == value.Files.Count, "every file has its content");
        var side = ArchiveObjectCodec.Encode(value, value.Files is [{ IsInline: true }] ? BytesOf(contents[0]) : null);
        for (var i = 0; i < contents.Count; i++)
        {
            var file = value.Files[i];
            Invariant.Check(contents[i].Length == file.Bytes && Convert.ToHexStringLower(contents[i].Sha256.Span) == file.Sha256,
                "a side object matches its files");
            if (!file.IsInline)
                await PutOneAsync(store, root, file.Name, contents[i], retries, cancellation).ConfigureAwait(false);
        }

        return await PutOneAsync(store, root, value.SideName, ObjectContent.FromBytes(side), retries, cancellation).ConfigureAwait(false);
    }

    /// <summary>Uploads one immutable object. Also used for objects without a side object.</summary>
    public static async Task<UploadOutcome> PutOneAsync(
        IObjectStore store, string root, string name, ObjectContent content, RetryPolicy retries, CancellationToken cancellation = default)
    {
        var full = root + name;
        if (store.Protections.Creates)
        {
            if ((await store.PutAsync(full, content, PutCondition.IfAbsent, cancellation).ConfigureAwait(false)).Written)
            {
                if (!store.Protections.ChecksUploads)
                    await CompareAsync(store, full, name, content, retries, cancellation).ConfigureAwait(false);
                return UploadOutcome.Stored;
            }
        }
        else if (await store.FindAsync(full, cancellation).ConfigureAwait(false) is null)
        {
            // Without conditional puts another writer could race with this one. Separate folders per term, node and shard prevent that
            // between archivers. The tag shows which write came last.
            var put = await store.PutAsync(full, content, PutCondition.None, cancellation).ConfigureAwait(false);
            if (!store.Protections.ChecksUploads || (await store.FindAsync(full, cancellation).ConfigureAwait(false))?.Tag != put.Tag)
                await CompareAsync(store, full, name, content, retries, cancellation).ConfigureAwait(false);
            return UploadOutcome.Stored;
        }

        await CompareAsync(store, full, name, content, retries, cancellation).ConfigureAwait(false);
        return UploadOutcome.WasThere;
    }

    private static byte[] BytesOf(ObjectContent content)
    {
        var bytes = new byte[content.Length];
        using var stream = content.Open();
        stream.ReadExactly(bytes);
        return bytes;
    }

    private static async Task CompareAsync(
        IObjectStore store, string full, string name, ObjectContent content, RetryPolicy retries, CancellationToken cancellation)
    {
        var hash = await ObjectTransfer.HashAsync(store, full, retries, cancellation).ConfigureAwait(false);
        if (!hash.AsSpan().SequenceEqual(content.Sha256.Span))
            throw new ArchiveException(name,
                $"it already exists with different content (SHA-256 {Convert.ToHexStringLower(hash)}) and was not overwritten; find "
                + "out which process wrote it");
    }
}
