using System.IO.Enumeration;
using Cluster.Storage;

namespace Cluster.Platform.Portable;

/// <summary>
/// Keeps the contract of <see cref="IFileLayer"/> on a disk with Windows's rules. There nothing that is open can be renamed, replaced or
/// deleted, and only a rename or the sync of a file makes a name durable. Any thread.
/// Invariants:
/// I1 The disk has no handle at or below a path that changes. Each file opens again at its new place when it is next used.
/// I2 A file stays readable until it is disposed. So a deleted or replaced one is set aside under a temporary name.
/// I3 Every change of a name ends in a rename or a sync of the file. A crash leaves nothing else but temporary names.
///   Only a deletion on a full disk may go without the rename.
/// </summary>
internal class ReopeningFileLayer(IFileLayer disk) : IFileLayer
{
    private const string AsidePrefix = ".aside-";
    private const int CopyBytes = 64 << 10;

    private static readonly StringComparison Names =
        OperatingSystem.IsWindows() ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;

    /// <summary>Orders the changes of names. It is taken before the lock of any file.</summary>
    private readonly Lock _gate = new();

    private readonly HashSet<ReopeningFile> _open = [];

    /// <summary>The files and folders that were set aside and are still in use.</summary>
    private readonly List<string> _asides = [];

    /// <summary>Deletes what a crash has left in a folder that no process uses, perhaps on another platform.</summary>
    public static void DeleteLeftovers(IFileLayer files, IEnumerable<string> entries)
    {
        var pattern = AsidePrefix + new string('?', 32) + FileNames.TemporarySuffix;
        foreach (var path in entries.Where(path => FileSystemName.MatchesSimpleExpression(pattern, Path.GetFileName(path))))
            Discard(files, path);
    }

    public IDataFile Open(string path, FileOpening opening)
    {
        var file = new ReopeningFile(this, disk, path, opening) { Place = Full(path) };
        lock (_gate)
            _open.Add(file);
        try
        {
            file.Open();
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    public bool FileExists(string path) => disk.FileExists(path);

    public bool FolderExists(string path) => disk.FolderExists(path);

    public long FileLength(string path) => disk.FileLength(path);

    public long FreeBytes(string folder) => disk.FreeBytes(folder);

    public void SyncFolder(string folder) => disk.SyncFolder(folder);

    /// <summary>It lists what a crash has left aside, so that a shard deletes that with its other temporary files.</summary>
    public IReadOnlyList<string> ListFiles(string folder)
    {
        lock (_gate)
            return [.. disk.ListFiles(folder).Except(_asides.Select(static path => Path.GetFileName(path)))];
    }

    public void CreateFolder(string path)
    {
        if (Path.GetDirectoryName(Full(path)) is { } parent && !FolderExists(parent))
            CreateFolder(parent);
        CreateChildFolder(path);
    }

    public virtual void CreateChildFolder(string path)
    {
        if (FolderExists(path))
            return;
        var aside = AsideOf(Full(path));
        try
        {
            disk.CreateFolder(aside);
            disk.Rename(aside, Full(path));
        }
        catch (StorageFailedException error)
        {
            Discard(disk, aside);
            if (!FolderExists(path))
                throw new StorageFailedException(error.Failure, "create folder", path, error.Errno, error.InnerException);
        }
    }

    public void Rename(string from, string to)
    {
        (from, to) = (Full(from), Full(to));
        lock (_gate)
            Move(from, to, keepsWrites: true);
    }

    public void Delete(string path) => Remove(Full(path), disk.FileExists, disk.Delete);

    public void DeleteFolder(string path) => Remove(Full(path), disk.FolderExists, disk.DeleteFolder);

    /// <summary>The file has been closed for good.</summary>
    internal void Forget(ReopeningFile file)
    {
        List<string> unused;
        lock (_gate)
        {
            _open.Remove(file);
            unused = _asides.FindAll(aside => IsWithin(file.Place, aside) && OpenWithin(aside).Length == 0);
            _asides.RemoveAll(unused.Contains);
        }

        unused.ForEach(aside => Discard(disk, aside));
    }

    private static string Full(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static string AsideOf(string path) =>
        Path.Join(Path.GetDirectoryName(path), $"{AsidePrefix}{Guid.NewGuid():N}{FileNames.TemporarySuffix}");

    private static bool IsWithin(string path, string root) =>
        path.StartsWith(root, Names) && (path.Length == root.Length || path[root.Length] == Path.DirectorySeparatorChar);

    private static void Discard(IFileLayer files, string aside)
    {
        try
        {
            if (files.FolderExists(aside)) files.DeleteFolder(aside);
            else files.Delete(aside);
        }
        catch (StorageFailedException)
        {
            // It stays behind as after a crash, and the next opening deletes it.
        }
    }

    private ReopeningFile[] OpenWithin(string root) => [.. _open.Where(file => IsWithin(file.Place, root))];

    private void Remove(string path, Func<string, bool> exists, Action<string> delete)
    {
        var aside = AsideOf(path);
        lock (_gate)
        {
            try
            {
                if (!exists(path))
                {
                    // The disk reports an entry of the other kind.
                    delete(path);
                    return;
                }

                Move(path, aside, keepsWrites: false);
            }
            catch (StorageFailedException error) when (error.Failure == StorageFailure.Missing)
            {
                // Another process was first.
                return;
            }
            catch (StorageFailedException error) when (error.Failure == StorageFailure.NoSpace && OpenWithin(path).Length == 0)
            {
                // A full disk may have no room for the longer name, and only deleting makes some.
                delete(path);
                return;
            }

            if (OpenWithin(aside).Length > 0)
            {
                _asides.Add(aside);
                return;
            }
        }

        delete(aside);
    }

    private void Move(string from, string to, bool keepsWrites)
    {
        ReopeningFile[] moved = OpenWithin(from), replaced = [.. OpenWithin(to).Except(moved)], all = [.. moved, .. replaced];
        string? copy = null;
        Array.ForEach(all, static file => file.Pause());
        try
        {
            // A handle that is opened later might not see the errors of these writes.
            if (keepsWrites) Array.ForEach(moved, static file => file.SyncWrites());
            replaced = Array.FindAll(replaced, static file => file.IsInUse);

            // Moving the old file away instead would leave a moment without the name.
            if (replaced.Length > 0 && disk.FileExists(to)) Copy(to, copy = AsideOf(to));
            Array.ForEach(copy is null ? moved : all, static file => file.Close());
            disk.Rename(from, to);
            foreach (var file in moved.Where(static file => file.IsInUse))
                file.Place = to + file.Place[from.Length..];
            for (var i = 0; i < _asides.Count; i++)
                _asides[i] = IsWithin(_asides[i], from) ? to + _asides[i][from.Length..] : _asides[i];
            if (copy is null) return;
            Array.ForEach(replaced, file => file.Place = copy);
            _asides.Add(copy);
        }
        catch (StorageFailedException) when (copy is not null)
        {
            Discard(disk, copy);
            throw;
        }
        finally
        {
            Array.ForEach(all, static file => file.Resume());
        }
    }

    private void Copy(string from, string to)
    {
        using var source = disk.Open(from, FileOpening.Read);
        using var target = disk.Open(to, FileOpening.Create);
        var buffer = new byte[CopyBytes];
        for (long offset = 0; source.Read(offset, buffer) is > 0 and var count; offset += count)
            target.Write(offset, buffer.AsSpan(0, count));
    }
}
