using Cluster.Platform;
using Cluster.Storage;

namespace Cluster.Server.Resources;

/// <summary>
/// Finds a disk that hangs or fails while nothing else is written. A thread of its own syncs one block again and again, and other threads
/// see how long the current attempt has taken.
/// </summary>
internal sealed class DiskProbe : IDisposable
{
    public const string FileName = "disk-probe";

    /// <summary>Far above the syncs of a busy disk.</summary>
    public static readonly TimeSpan HungAfter = TimeSpan.FromSeconds(3);

    private readonly string _path;
    private readonly TimeSpan _interval;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;

    /// <summary>As a timestamp; 0 between attempts.</summary>
    private long _begunAt;

    private volatile string? _failure;

    public DiskProbe(string folder, TimeSpan interval)
    {
        (_path, _interval) = (Path.Combine(folder, FileName), interval);
        _thread = new Thread(Run) { IsBackground = true, Name = "disk-probe" };
        _thread.Start();
    }

    /// <summary>Null while the disk works. Any thread; it never blocks.</summary>
    public string? Problem => Volatile.Read(ref _begunAt) is not 0 and var since && TimeProvider.System.GetElapsedTime(since) >= HungAfter
        ? $"the disk has not finished a write for over {HungAfter.TotalSeconds} s"
        : _failure;

    /// <summary>A thread that hangs is left behind.</summary>
    public void Dispose()
    {
        _stop.Set();
        _thread.Join(HungAfter);
    }

    private void Run()
    {
        byte[] block = new byte[512];
        do
        {
            Volatile.Write(ref _begunAt, TimeProvider.System.GetTimestamp());
            _failure = TryWrite(block);
            Volatile.Write(ref _begunAt, 0);
        }
        while (!_stop.Wait(_interval));
    }

    private string? TryWrite(byte[] block)
    {
        try
        {
            using var file = File.OpenHandle(_path, FileMode.OpenOrCreate, FileAccess.Write);
            RandomAccess.Write(file, block, 0);
            CurrentPlatform.Sync(file, _path);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StorageException)
        {
            return $"a write to the disk has failed: {e.Message}";
        }
    }
}
