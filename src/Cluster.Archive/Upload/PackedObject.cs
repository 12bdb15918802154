using Cluster.ObjectStores;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Platform;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Upload;

/// <summary>
/// An object ready for upload: its metadata and encoded content, in a file or in memory. It is kept until stored, because encrypting again
/// would produce different bytes for a name that an earlier attempt may have written.
/// </summary>
internal sealed class PackedObject(ArchiveObject value, ObjectContent content, string? path) : IDisposable
{
    public ArchiveObject Value => value;

    public async Task PutAsync(IObjectStore store, string root, RetryPolicy retries, CancellationToken cancellation) =>
        await ArchiveUpload.PutAsync(store, root, value, [content], retries, cancellation).ConfigureAwait(false);

    /// <summary>Reads the stored object back. Throws <see cref="ArchiveException"/> if it differs from the upload.</summary>
    public async Task ReadBackAsync(IObjectStore store, string root, RetryPolicy retries, CancellationToken cancellation)
    {
        var hash = await ObjectTransfer.HashAsync(store, root + value.Name, retries, cancellation).ConfigureAwait(false);
        if (!hash.AsSpan().SequenceEqual(content.Sha256.Span))
            throw new ArchiveException(value.Name,
                "the stored object differs from the upload; find out what modifies the archive. The log is retained meanwhile");
    }

    public void Dispose()
    {
        if (path is not null)
            File.Delete(path);
    }
}

/// <summary>Temporary files for content that awaits upload. Private to this process and deleted at startup.</summary>
internal sealed class UploadSpool
{
    private readonly string _folder;

    public UploadSpool(string folder)
    {
        _folder = folder;
        if (Directory.Exists(folder))
            Directory.Delete(folder, recursive: true);
    }

    /// <summary>Blocks. Throws <see cref="StorageFailedException"/> if the disk is full.</summary>
    public (ArchiveFile File, ObjectContent Content, string Path) Encode(Stream plain, string name, ArchiveEncoding encoding,
        IReadOnlyList<AgeRecipient> recipients) => FileErrors.Run("write", _folder, () =>
    {
        var path = NewPath();
        try
        {
            using var target = ArchiveFileModes.OpenPrivate(path, FileMode.CreateNew);
            var file = ArchiveContent.Encode(plain, target, name, encoding, recipients);
            return (file, ObjectContent.FromFile(path, file.Bytes, Convert.FromHexString(file.Sha256)), path);
        }
        catch
        {
            File.Delete(path);
            throw;
        }
    });

    /// <summary>A file that is deleted when it is closed.</summary>
    public FileStream Scratch() => FileErrors.Run("write", _folder, () =>
        ArchiveFileModes.OpenPrivate(NewPath(), FileMode.CreateNew, FileOptions.DeleteOnClose));

    private string NewPath()
    {
        ArchiveFileModes.CreatePrivateFolder(_folder);
        return Path.Combine(_folder, Guid.NewGuid().ToString("N"));
    }
}
