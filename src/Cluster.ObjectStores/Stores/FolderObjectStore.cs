using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Storage;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Stores objects as files in a local or mounted folder. A put writes and syncs a temporary file, renames it (or hard-links it if the name
/// must be new), and syncs the folder.
/// A crash leaves either the complete object or a file in <c>.tmp</c>, which a later open deletes once it is a day old. If the folder sync
/// fails, the name is removed so that the retry starts over and relies on nothing that may be lost. Conditional replacement uses a file
/// lock, which works across machines only if the mount supports it.
/// </summary>
internal sealed class FolderObjectStore : IObjectStore
{
    private const string TemporaryFolder = ".tmp";
    private const string LockName = ".lock";
    private const int CopyBytes = 256 << 10;

    /// <summary>Tags are content hashes. That is cheap because only small objects are ever replaced.</summary>
    private const long TaggedBytesMax = 1 << 20;

    private static readonly TimeSpan TemporaryAgeMax = TimeSpan.FromDays(1);
    private static readonly TimeSpan LockPatience = TimeSpan.FromSeconds(30);

    private readonly ISystemFiles _files = CurrentPlatform.Files;
    private readonly string _root;
    private readonly UploadMeter _meter = new(TimeProvider.System);
    private readonly bool _onlyReads;

    private FolderObjectStore(string root, StoreProtections protections, bool onlyReads = false)
    {
        _root = root;
        _onlyReads = onlyReads;
        Protections = protections;
    }

    public long? UploadBytesPerSecond => _meter.BytesPerSecond;

    public string Address => $"folder {_root}";

    public StoreProtections Protections { get; }

    /// <summary>Creates the folder if its parent exists. Blocks; throws <see cref="ObjectStoreException"/>.</summary>
    public static FolderObjectStore Open(string root)
    {
        root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        var files = CurrentPlatform.Files;
        return Guard("open", root, () =>
        {
            if (!files.FolderExists(Path.GetDirectoryName(root) ?? root))
                throw new ObjectStoreException(ObjectStoreProblem.NotFound, "open", root,
                    "the parent folder does not exist; create or mount it");
            files.CreateChildFolder(root);
            var temporary = Path.Combine(root, TemporaryFolder);
            if (!files.FolderExists(temporary))
            {
                files.CreateChildFolder(temporary);
                ArchiveFileModes.Share(root, temporary);
            }

            files.SyncFolder(root);
            foreach (var path in Directory.EnumerateFiles(temporary))
            {
                if (DateTime.UtcNow - File.GetLastWriteTimeUtc(path) > TemporaryAgeMax)
                    files.Delete(path);
            }

            // Some file systems have no hard links.
            var probe = Path.Combine(temporary, Guid.NewGuid().ToString("N"));
            using (files.Open(probe, FileOpening.Create))
            {
            }

            var links = CanLink(probe);
            files.Delete(probe + ".link");
            files.Delete(probe);
            return new FolderObjectStore(root, StoreProtections.All with { Creates = links });
        });
    }

    /// <summary>
    /// Writes nothing, so a read-only mount is enough. Throws <see cref="ObjectStoreException"/> if the folder does not exist.
    /// </summary>
    public static FolderObjectStore OpenForReading(string root)
    {
        root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
        return Guard("open", root, () => CurrentPlatform.Files.FolderExists(root)
            ? new FolderObjectStore(root, StoreProtections.All, onlyReads: true)
            : throw new ObjectStoreException(ObjectStoreProblem.NotFound, "open", root, "there is no such folder; is it mounted?"));
    }

    public Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default)
    {
        CheckWritable("put", name);
        if (condition.IsCreate && !Protections.Creates)
            throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "put", name,
                "this file system has no hard links, so it cannot prevent two writers from creating the same object");
        return Task.Run(() => PutGuarded(name, content, condition, cancellation), cancellation);
    }

    public Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default)
    {
        ObjectName.Check("open", name);
        return Task.Run(
            () => Guard("open", name, () =>
            {
                var stream =
                    new FileStream(PathOf(name), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, CopyBytes);
                if (offset > stream.Length)
                {
                    stream.Dispose();
                    throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", name,
                        $"offset {offset} is beyond the end of the object");
                }

                var tag = stream.Length <= TaggedBytesMax ? TagOf(stream) : null;
                stream.Position = offset;
                return new ObjectDownload(name, stream, stream.Length - offset, tag);
            }),
            cancellation);
    }

    public string LocalPath(string name)
    {
        ObjectName.Check("open", name);
        return PathOf(name);
    }

    public Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default)
    {
        ObjectName.Check("find", name);
        return Task.Run(() => Guard("find", name, () => Find(name)), cancellation);
    }

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default) =>
        ListAfterAsync(prefix, "", cancellation);

    public IAsyncEnumerable<StoredObject> ListAfterAsync(string prefix, string after, CancellationToken cancellation = default) =>
        ListAsync(prefix, after, static _ => true, cancellation);

    IAsyncEnumerable<StoredObject> IObjectStore.ListSharedAsync(string prefix, Predicate<string> isOwn, CancellationToken cancellation) =>
        ListAsync(prefix, "", isOwn, cancellation);

    private async IAsyncEnumerable<StoredObject> ListAsync(
        string prefix, string after, Predicate<string> isOwn, [EnumeratorCancellation] CancellationToken cancellation)
    {
        ObjectName.CheckPrefix(prefix);
        var found = await Task.Run(() => Guard("list", prefix, () => List(prefix, after, isOwn, cancellation)), cancellation)
            .ConfigureAwait(false);
        foreach (var item in found)
            yield return item;
    }

    public Task DeleteAsync(string name, CancellationToken cancellation = default)
    {
        CheckWritable("delete", name);
        return Task.Run(
            () => Guard("delete", name, () =>
            {
                var path = PathOf(name);
                if (!_files.FolderExists(Path.GetDirectoryName(path)!))
                    return 0;
                _files.Delete(path);
                _files.SyncFolder(Path.GetDirectoryName(path)!);
                return 0;
            }),
            cancellation);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private static bool CanLink(string probe)
    {
        try
        {
            return CurrentPlatform.Files.TryLink(probe, probe + ".link");
        }
        catch (StorageFailedException)
        {
            return false;
        }
    }

    private void CheckWritable(string operation, string name)
    {
        ObjectName.Check(operation, name);
        if (_onlyReads)
            throw new ObjectStoreException(ObjectStoreProblem.Denied, operation, name, "the store was opened read-only");
    }

    /// <summary>A writer has made the temporary folder, which an empty mount point lacks. A reader cannot rely on it.</summary>
    private void CheckMounted(string operation, string name)
    {
        if (!_onlyReads && !_files.FolderExists(Path.Combine(_root, TemporaryFolder)))
            throw new ObjectStoreException(
                ObjectStoreProblem.NotFound, operation, name,
                $"{_root} is gone or was replaced; is it mounted? If its contents are lost, restart this process to begin anew there");
    }

    private string PathOf(string name) => Path.Combine(_root, name);

    private StoredObject? Find(string name)
    {
        var path = PathOf(name);
        if (!_files.FileExists(path))
            return null;
        try
        {
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            return new StoredObject(name, stream.Length, stream.Length <= TaggedBytesMax ? TagOf(stream) : null);
        }
        catch (FileNotFoundException)
        {
            return null; // deleted concurrently
        }
    }

    private static string TagOf(FileStream stream) => Convert.ToHexStringLower(SHA256.HashData(stream));

    private PutResult PutGuarded(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation) =>
        Guard("put", name, () =>
    {
        CheckMounted("put", name);
        var temporary = Path.Combine(_root, TemporaryFolder, Guid.NewGuid().ToString("N"));
        try
        {
            WriteTemporary(temporary, name, content, cancellation);
            CreateFolders(name);
            return condition.Tag is null
                ? Publish(temporary, name, content, condition)
                : Replace(temporary, name, content, condition.Tag, cancellation);
        }
        finally
        {
            _files.Delete(temporary);
        }
    });

    private void WriteTemporary(string temporary, string name, ObjectContent content, CancellationToken cancellation)
    {
        using var upload = _meter.Begin(content.Length);
        using var source = content.Open();
        using var file = _files.Open(temporary, FileOpening.Create);
        ArchiveFileModes.Share(_root, temporary);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = ArrayPool<byte>.Shared.Rent(CopyBytes);
        try
        {
            long written = 0;
            for (int count; (count = source.Read(buffer)) > 0; written += count)
            {
                cancellation.ThrowIfCancellationRequested();
                hash.AppendData(buffer, 0, count);
                file.Write(written, buffer.AsSpan(0, count));
                upload?.Sent(count);
            }

            if (written != content.Length || !hash.GetHashAndReset().AsSpan().SequenceEqual(content.Sha256.Span))
                throw new ObjectStoreException(ObjectStoreProblem.Mismatch, "put", name,
                    "the content does not match its declared length and SHA-256");
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        file.Sync();
    }

    /// <summary>Makes each folder's name durable before anything is stored in it.</summary>
    private void CreateFolders(string name)
    {
        for (var slash = name.IndexOf('/', StringComparison.Ordinal); slash >= 0; slash = name.IndexOf('/', slash + 1))
        {
            var folder = Path.Combine(_root, name[..slash]);
            if (_files.FolderExists(folder))
                continue;
            _files.CreateChildFolder(folder);
            ArchiveFileModes.Share(_root, folder);
            _files.SyncFolder(Path.GetDirectoryName(folder)!);
        }
    }

    private PutResult Publish(string temporary, string name, ObjectContent content, PutCondition condition)
    {
        var path = PathOf(name);
        if (!condition.IsCreate)
        {
            _files.Rename(temporary, path);
        }
        else if (!_files.TryLink(temporary, path))
        {
            _files.SyncFolder(Path.GetDirectoryName(path)!);
            return default;
        }

        try
        {
            _files.SyncFolder(Path.GetDirectoryName(path)!);
        }
        catch (StorageFailedException)
        {
            _files.Delete(path);
            throw;
        }

        return new PutResult(true, Convert.ToHexStringLower(content.Sha256.Span));
    }

    private PutResult Replace(string temporary, string name, ObjectContent content, string tag, CancellationToken cancellation)
    {
        using var held = Lock(name, cancellation);
        return Find(name) is { Tag: { } current } && current == tag ? Publish(temporary, name, content, PutCondition.None) : default;
    }

    private FileStream Lock(string name, CancellationToken cancellation)
    {
        var clock = System.Diagnostics.Stopwatch.StartNew();
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                var path = Path.Combine(_root, LockName);
                if (!_files.FileExists(path))
                {
                    ArchiveFileModes.OpenPrivate(path, FileMode.OpenOrCreate).Dispose();
                    ArchiveFileModes.Share(_root, path);
                }

                return ArchiveFileModes.OpenPrivate(path, FileMode.OpenOrCreate);
            }
            catch (IOException error) when (error is not (FileNotFoundException or DirectoryNotFoundException)
                && FileErrors.IsBusy(error) && clock.Elapsed < LockPatience)
            {
                cancellation.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(10));
            }
            catch (IOException error) when (FileErrors.IsBusy(error))
            {
                throw new ObjectStoreException(
                    ObjectStoreProblem.Unavailable, "put", name, "another process holds the store's lock", error);
            }
        }
    }

    private List<StoredObject> List(string prefix, string after, Predicate<string> isOwn, CancellationToken cancellation)
    {
        var found = new List<StoredObject>();
        var slash = prefix.LastIndexOf('/');
        var start = Path.Combine(_root, slash < 0 ? "" : prefix[..slash]);

        // A folder that leaves or returns meanwhile must not look empty, or the archiver would abandon its chains as lost.
        CheckMounted("list", prefix);
        if (_files.FolderExists(start))
            Walk(start, slash < 0 ? "" : prefix[..(slash + 1)]);
        CheckMounted("list", prefix);
        return found;

        void Walk(string folder, string name)
        {
            cancellation.ThrowIfCancellationRequested();
            foreach (var entry in new DirectoryInfo(folder).EnumerateFileSystemInfos())
            {
                var full = name + entry.Name;
                if (entry.Name[0] == '.')
                    continue;
                if (entry is FileInfo file)
                {
                    if (full.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(full, after) > 0
                        && LengthOf(file) is { } length)
                        found.Add(new StoredObject(full, length, null) { Modified = file.LastWriteTimeUtc });
                }
                else if (full.StartsWith(prefix, StringComparison.Ordinal) || prefix.StartsWith(full, StringComparison.Ordinal))
                {
                    try
                    {
                        Walk(entry.FullName, full + "/");
                    }
                    catch (UnauthorizedAccessException) when (!isOwn(entry.Name))
                    {
                        found.Add(new StoredObject(full + "/", 0, null));
                    }
                }
            }
        }
    }

    /// <summary>Returns null if the file was deleted during the listing, which is normal in a live store.</summary>
    private static long? LengthOf(FileInfo file)
    {
        try
        {
            return file.Length;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    internal static T Guard<T>(string operation, string name, Func<T> action)
    {
        try
        {
            return FileErrors.Run(operation, name, action);
        }
        catch (StorageFailedException error)
        {
            var problem = error.Failure switch
            {
                StorageFailure.Missing => ObjectStoreProblem.NotFound,
                StorageFailure.NoSpace => ObjectStoreProblem.Full,
                StorageFailure.NotWritable => ObjectStoreProblem.Denied,
                StorageFailure.BadPath => ObjectStoreProblem.Invalid,
                _ => ObjectStoreProblem.Unavailable,
            };
            throw new ObjectStoreException(problem, operation, name, error.Message, error);
        }
    }
}
