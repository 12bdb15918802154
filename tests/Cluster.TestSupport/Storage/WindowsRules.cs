using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Platform.Portable;

namespace Cluster.TestSupport.Storage;

/// <summary>
/// A simulated disk that promises only what Windows documents. Nothing open can be renamed, replaced or deleted. A name becomes durable
/// through its own rename or the sync of its file, and through nothing else. Names are not reserved, and differ in more than case.
/// </summary>
internal sealed class WindowsRules(SimulatedFileLayer disk) : IFileLayer
{
    private static readonly AsyncLocal<Trial?> Current = new();

    private readonly List<string> _open = [];

    public static bool Apply => Current.Value is not null;

    /// <summary>Runs a test whose disks have these rules. A broken rule fails it, even if the product handles the error.</summary>
    public static void Run(Action test)
    {
        var trial = Current.Value = new Trial();
        try
        {
            test();
        }
        finally
        {
            Current.Value = null;
        }

        if (trial.Broken.TryPeek(out var broken)) throw new InvalidOperationException(broken);
        if (!trial.HasDisks) throw new InvalidOperationException("the test has used no disk with these rules");
    }

    /// <summary>Within <see cref="Run"/>, the product's portable layer over that disk with these rules. Otherwise the disk.</summary>
    public static IFileLayer Over(SimulatedFileLayer disk)
    {
        if (Current.Value is not { } trial) return disk;
        trial.HasDisks = true;
        return trial.Layers.GetValue(disk, static disk => new ReopeningFileLayer(new WindowsRules(disk)));
    }

    public IDataFile Open(string path, FileOpening opening)
    {
        if (opening is FileOpening.Create or FileOpening.Replace) CheckName(path);
        var file = disk.Open(path, opening);
        _open.Add(Path.GetFullPath(path));
        return new Handle(file, () => disk.SyncName(path), () => _open.Remove(Path.GetFullPath(path)));
    }

    public void CreateFolder(string path)
    {
        CheckName(path);
        disk.CreateFolder(path);
    }

    public void Rename(string from, string to)
    {
        CheckClosed(from);
        CheckClosed(to);
        CheckName(to);
        if (disk.FolderExists(to)) Break($"the folder {to} is replaced");
        disk.Rename(from, to);
        disk.SyncName(to);
    }

    public void Delete(string path)
    {
        CheckClosed(path);
        try
        {
            disk.Delete(path);
        }
        catch (SimulatedCrashException) when (Path.GetFileName(path).StartsWith('.'))
        {
            // Closing a file may delete what was set aside, and tests close the files of a dead machine. Its next call throws.
        }
    }

    public void DeleteFolder(string path) => Delete(path);

    public void SyncFolder(string folder)
    {
        if (disk.IsHalted) throw new SimulatedCrashException("sync folder");
    }

    public bool FileExists(string path) => disk.FileExists(path);

    public bool FolderExists(string path) => disk.FolderExists(path);

    public long FileLength(string path) => disk.FileLength(path);

    public IReadOnlyList<string> ListFiles(string folder) => disk.ListFiles(folder);

    public long FreeBytes(string folder) => disk.FreeBytes(folder);

    private static void Break(string rule)
    {
        Current.Value?.Broken.Enqueue(rule);
        throw new InvalidOperationException(rule);
    }

    private void CheckClosed(string path)
    {
        path = Path.GetFullPath(path);
        if (_open.Find(open => open == path || Path.GetDirectoryName(open) == path) is { } file) Break($"{file} is open");
    }

    private void CheckName(string path)
    {
        var name = Path.GetFileName(path);
        if (FileNames.ProblemOnWindows(name) is { } problem) Break(problem);
        if (disk.NamesBeside(path).Any(other => other != name && other.Equals(name, StringComparison.OrdinalIgnoreCase)))
            Break($"{path} differs from another name only in case");
    }

    private sealed class Trial
    {
        public ConditionalWeakTable<SimulatedFileLayer, IFileLayer> Layers { get; } = [];

        public ConcurrentQueue<string> Broken { get; } = new();

        public bool HasDisks { get; set; }
    }

    private sealed class Handle(IDataFile file, Action synced, Action closed) : IDataFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(long offset, Span<byte> destination) => file.Read(offset, destination);

        public void Write(long offset, ReadOnlySpan<byte> source) => file.Write(offset, source);

        public void Write(long offset, ReadOnlySpan<IoRange> source) => file.Write(offset, source);

        public void Truncate(long length) => file.Truncate(length);

        public void Allocate(long length) => file.Allocate(length);

        public void Sync()
        {
            file.Sync();
            synced();
        }

        public void Dispose() => closed();
    }
}
