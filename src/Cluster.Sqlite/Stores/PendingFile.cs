using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Cluster.Storage;
using Cluster.Storage.Archive;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Files;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite;

/// <summary>
/// A file that gets its name only when it is complete and synced. A crash leaves the old state or the new one, and maybe a temporary file.
/// The writer locks its temporary file, so <see cref="DeleteAbandoned"/> can recognize those of dead processes.
/// </summary>
internal sealed partial class PendingFile : ForwardStream
{
    private const int StartWriteback = 2;
    private const int WritebackBytes = 8 << 20;

    private readonly PosixFileLayer _files = new();
    private readonly string _path;
    private readonly SafeFileHandle _handle;
    private readonly CancellationToken _cancellation;
    private long _appended;
    private long _dirtyBytes;

    public PendingFile(string path, CancellationToken cancellation = default)
    {
        (_path, _cancellation) = (path, cancellation);
        var temporary = $"{path}.{Random.Shared.NextInt64():x16}.tmp";
        _handle = PosixFileLayer.OpenHandle(temporary, Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL);
        Content = new PosixDataFile(_handle, temporary);

        // On a file system without locks, DeleteAbandoned gets no lock either and deletes nothing.
        _ = Libc.Lock(_handle, Libc.LOCK_EX | Libc.LOCK_NB);
    }

    public IDataFile Content { get; }

    public override bool CanWrite => true;

    public static bool IsTemporary(ReadOnlySpan<char> path) => TemporaryName().IsMatch(path);

    public static void DeleteAbandoned(string folder, string namePrefix = "")
    {
        foreach (var path in Directory.EnumerateFiles(folder, namePrefix + "*.tmp").Where(path => IsTemporary(path)))
        {
            try
            {
                using var handle = PosixFileLayer.OpenHandle(path, Libc.O_RDWR);
                if (Libc.Lock(handle, Libc.LOCK_EX | Libc.LOCK_NB) == 0)
                    File.Delete(path);
            }
            catch (StorageFailedException error) when (error.Failure is StorageFailure.Missing or StorageFailure.NotWritable)
            {
                // It has been published meanwhile, or belongs to another user.
            }
        }
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        WriteAt(_appended, buffer);
        _appended += buffer.Length;
    }

    public void WriteAt(long offset, ReadOnlySpan<byte> bytes)
    {
        _cancellation.ThrowIfCancellationRequested();
        Content.Write(offset, bytes);
        _dirtyBytes += bytes.Length;
        if (_dirtyBytes < WritebackBytes)
            return;

        // Only a hint, so that the disk works in parallel. The final sync reports any error.
        _ = SyncFileRange(_handle, 0, 0, StartWriteback);
        _dirtyBytes = 0;
    }

    /// <summary>False if the name exists and may not be replaced.</summary>
    public bool Publish(bool replace)
    {
        Content.Sync();
        var published = true;
        if (replace || FolderLink.Link(Content.Path, _path) != 0)
        {
            // A link also fails on a file system without hard links.
            published = replace || !Path.Exists(_path);
            if (published)
                _files.Rename(Content.Path, _path);
        }

        _ = Libc.Lock(_handle, Libc.LOCK_UN);
        _files.Delete(Content.Path);
        _files.SyncFolder(Path.GetDirectoryName(_path)!);
        return published;
    }

    protected override void Dispose(bool disposing)
    {
        Content.Dispose();
        if (File.Exists(Content.Path))
            _files.Delete(Content.Path);
        base.Dispose(disposing);
    }

    [GeneratedRegex(@"\.[0-9a-f]{16}\.tmp$")]
    private static partial Regex TemporaryName();

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int SyncFileRange(SafeFileHandle file, long offset, long count, int flags);
}
