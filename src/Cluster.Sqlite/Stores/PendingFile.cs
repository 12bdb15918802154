using System.Text.RegularExpressions;
using Cluster.ObjectStores;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Storage;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Sqlite.Stores;

/// <summary>
/// A file that gets its name only when it is complete and synced. A crash leaves the old state or the new one, and maybe a temporary file.
/// The writer locks its temporary file, so <see cref="DeleteAbandoned"/> can recognize those of dead processes.
/// </summary>
internal sealed partial class PendingFile : ForwardStream
{
    private const int WritebackBytes = 8 << 20;

    private readonly ISystemFiles _files = CurrentPlatform.Files;
    private readonly string _path;
    private readonly SafeFileHandle _handle;
    private readonly CancellationToken _cancellation;
    private long _appended;
    private long _dirtyBytes;

    public PendingFile(string path, CancellationToken cancellation = default)
    {
        (_path, _cancellation) = (path, cancellation);
        var temporary = $"{path}.{Random.Shared.NextInt64():x16}.tmp";
        _handle = CurrentPlatform.Files.OpenHandle(temporary, FileMode.CreateNew);
        Content = CurrentPlatform.Files.Wrap(_handle, temporary);

        // On a file system without locks, DeleteAbandoned gets no lock either and deletes nothing.
        _ = Succeeds(() => _files.TryLock(_handle, temporary));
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
                using var handle = CurrentPlatform.Files.OpenHandle(path, FileMode.Open);
                if (!Succeeds(() => CurrentPlatform.Files.TryLock(handle, path))) continue;
                if (OperatingSystem.IsWindows()) handle.Dispose();
                CurrentPlatform.Files.Delete(path);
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
        Content.StartWriteBack();
        _dirtyBytes = 0;
    }

    /// <summary>
    /// SQLite must open the file without locks, because on macOS, NFS and SMB they conflict with the lock of the whole file.
    /// On SMB that lock can even bar reads through another descriptor, and only then is it given up.
    /// </summary>
    public void AdmitSqlite()
    {
        if (Content.Length > 0 && !Succeeds(ReadAsAnother)) _files.Unlock(_handle);

        bool ReadAsAnother()
        {
            using var other = _files.Wrap(_files.OpenHandle(Content.Path, FileMode.Open), Content.Path);
            other.Read(0, new byte[1]);
            return true;
        }
    }

    /// <summary>False if the name exists and may not be replaced.</summary>
    public bool Publish(bool replace)
    {
        Content.Sync();
        if (OperatingSystem.IsWindows()) Content.Dispose();
        var published = true;
        if (replace || !Succeeds(() => _files.TryLink(Content.Path, _path)))
        {
            // A link also fails on a file system without hard links.
            published = replace || !Path.Exists(_path);
            if (published)
                _files.Rename(Content.Path, _path);
        }

        if (!_handle.IsClosed) _files.Unlock(_handle);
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

    /// <summary>For locks and links, which some file systems lack.</summary>
    private static bool Succeeds(Func<bool> attempt)
    {
        try
        {
            return attempt();
        }
        catch (StorageFailedException)
        {
            return false;
        }
    }

    [GeneratedRegex(@"\.[0-9a-f]{16}\.tmp$")]
    private static partial Regex TemporaryName();
}
