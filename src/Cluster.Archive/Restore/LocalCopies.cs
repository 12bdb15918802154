using System.Security.Cryptography;
using Cluster.ObjectStores;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Restore;

/// <summary>
/// A local cache of archive files. Each file's hash is verified before use, so damage is found while the restore can still choose another
/// chain. Shards share the copy of a tail. Unreferenced files are kept up to a size limit, which allows prefetching. Any thread.
/// </summary>
internal sealed class LocalCopies(IObjectStore store, ArchiveRoot root, string folder, RetryPolicy retries, long bytesMax,
    int transfers = 4) : IAsyncDisposable
{
    private const int ReadBytes = 1 << 20;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, CachedFile> _entries = new(StringComparer.Ordinal);
    private readonly SemaphoreSlim _transfers = new(transfers);
    private readonly CancellationTokenSource _ending = new();
    private long _uses;
    private int _files;

    /// <summary>Holds the file until the copy is disposed.</summary>
    /// <exception cref="ArchiveException">It is missing or was changed; the message names it.</exception>
    public async Task<LocalCopy> TakeAsync(ArchiveFile file, CancellationToken cancellation)
    {
        var entry = Find(file, holders: 1);
        try
        {
            return new LocalCopy(this, entry, await entry.Path.WaitAsync(cancellation).ConfigureAwait(false));
        }
        catch
        {
            Release(entry);
            throw;
        }
    }

    public void Prefetch(ArchiveFile file) => Find(file, holders: 0);

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        CachedFile[] entries;
        lock (_gate)
            entries = [.. _entries.Values];
        foreach (var entry in entries)
            await entry.Path.ContinueWith(static _ => { }, TaskScheduler.Default).ConfigureAwait(false);
        foreach (var entry in entries)
            Delete(entry);
        _ending.Dispose();
        _transfers.Dispose();
    }

    private CachedFile Find(ArchiveFile file, int holders)
    {
        lock (_gate)
        {
            // Retry a failed download, because the cause may have been transient.
            if (!_entries.TryGetValue(file.Name, out var entry) || entry.Path.IsFaulted || entry.Path.IsCanceled)
            {
                entry = new CachedFile(file, Task.Run(() => FetchAsync(file)));
                _entries[file.Name] = entry;
            }

            entry.Holders += holders;
            entry.LastUse = ++_uses;
            return entry;
        }
    }

    private void Release(CachedFile entry)
    {
        var gone = new List<CachedFile>();
        lock (_gate)
        {
            entry.Holders--;
            var idle = _entries.Values.Where(static item => item.Holders == 0 && item.Path.IsCompleted).OrderBy(static item =>
                item.LastUse).ToList();
            var bytes = idle.Sum(static item => item.File.Bytes);
            foreach (var item in idle)
            {
                if (bytes <= bytesMax && item.Path.IsCompletedSuccessfully)
                    continue;
                bytes -= item.File.Bytes;
                _entries.Remove(item.File.Name);
                gone.Add(item);
            }
        }

        foreach (var item in gone)
            Delete(item);
    }

    /// <summary>Deletes only downloaded copies, never files of the archive itself.</summary>
    private void Delete(CachedFile entry)
    {
        if (entry.Path.IsCompletedSuccessfully
            && entry.Path.Result.StartsWith(folder + Path.DirectorySeparatorChar, StringComparison.Ordinal))
            File.Delete(entry.Path.Result);
    }

    private async Task<string> FetchAsync(ArchiveFile file)
    {
        await _transfers.WaitAsync(_ending.Token).ConfigureAwait(false);
        try
        {
            // Retry once, in case the transfer was silently corrupted.
            for (var attempt = 1; ; attempt++)
            {
                var (path, hash) = !file.IsInline && store.LocalPath(root.Path + file.Name) is { } there
                    ? (there, Hash(there))
                    : await DownloadAsync(file).ConfigureAwait(false);
                if (hash == file.Sha256)
                    return path;
                if (attempt == 2)
                    throw new ArchiveException(file.Name, $"its SHA-256 is {hash}, expected {file.Sha256}");
            }
        }
        catch (ObjectStoreException error) when (error.Problem == ObjectStoreProblem.NotFound)
        {
            throw new ArchiveException(file.Name, "it does not exist", error);
        }
        finally
        {
            _transfers.Release();
        }
    }

    private async Task<(string Path, string Hash)> DownloadAsync(ArchiveFile file)
    {
        var path = Path.Combine(folder, FormattableString.Invariant($"copy-{Interlocked.Increment(ref _files)}"));
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var target = ArchiveFileModes.OpenPrivate(path, FileMode.Create);
        await using (target.ConfigureAwait(false))
        {
            if (file.IsInline)
            {
                var content = await InlineContent.ReadAsync(store, root.Path, file, retries, _ending.Token).ConfigureAwait(false);
                hash.AppendData(content);
                await target.WriteAsync(content, _ending.Token).ConfigureAwait(false);
            }
            else
            {
                await ObjectTransfer.CopyAsync(store, root.Path + file.Name, target, hash, file.Bytes, retries, _ending.Token)
                    .ConfigureAwait(false);
            }
        }

        return (path, Convert.ToHexStringLower(hash.GetHashAndReset()));
    }

    private string Hash(string path)
    {
        try
        {
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 1);
            var buffer = new byte[ReadBytes];
            for (int count; (count = stream.Read(buffer)) > 0;)
            {
                _ending.Token.ThrowIfCancellationRequested();
                hash.AppendData(buffer, 0, count);
            }

            return Convert.ToHexStringLower(hash.GetHashAndReset());
        }
        catch (Exception error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new ObjectStoreException(ObjectStoreProblem.NotFound, "read", path, "it does not exist", error);
        }
        catch (IOException error)
        {
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "read", path, error.Message, error);
        }
    }

    internal sealed class CachedFile(ArchiveFile file, Task<string> path)
    {
        public ArchiveFile File { get; } = file;

        public Task<string> Path { get; } = path;

        public int Holders { get; set; }

        public long LastUse { get; set; }
    }

    /// <summary>A reference to a verified local file.</summary>
    internal sealed class LocalCopy(LocalCopies owner, CachedFile entry, string path) : IDisposable
    {
        private int _released;

        public FileStream Open()
        {
            try
            {
                return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, ReadBytes);
            }
            catch (FileNotFoundException error)
            {
                // The file belongs to the archive itself and was deleted after it was verified.
                throw new ArchiveException(entry.File.Name,
                    "it does not exist",
                    new ObjectStoreException(ObjectStoreProblem.NotFound, "open", entry.File.Name, "it was deleted", error));
            }
        }

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _released, 1) == 0)
                owner.Release(entry);
        }
    }
}
