using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Restore;

namespace Cluster.Server.Sqlite;

/// <summary>
/// Stops applications from writing to the file of a lease that ends: first by SQLite's write lock, then by the file's write version.
/// That only gives applications an early error. The page log is protected by its lease.
/// </summary>
internal sealed class WriteFence(string path) : IDisposable
{
    private const int WriteVersionAt = 18;

    /// <summary>SQLite checks the version at the start of every transaction, and treats a file with one above 2 as read-only.</summary>
    private const byte ReadOnlyVersion = 3;

    private WalWriter? _wal;

    public string Path => path;

    /// <summary>From now on the fence reaches the applications' files even if they are moved or deleted.</summary>
    public WalWriter Open() => _wal ??= new WalWriter(path, TimeSpan.Zero);

    /// <summary>False if an application keeps the write lock.</summary>
    public bool TryLock(TimeSpan timeout)
    {
        // SQLite's busy handler backs off too far to find a gap between busy writers.
        for (long end = Environment.TickCount64 + (long)timeout.TotalMilliseconds; !TryLock(); Thread.Sleep(1))
        {
            if (Environment.TickCount64 >= end) return false;
        }

        return true;
    }

    /// <summary>Makes every later write of any kind fail with SQLITE_READONLY, and gives up the lock.</summary>
    public void Seal()
    {
        var wal = Open();
        wal.Begin();
        var header = wal.Add(1);
        wal.Read(1, header);
        if (header[WriteVersionAt] != ReadOnlyVersion)
        {
            header[WriteVersionAt] = ReadOnlyVersion;
            wal.Commit(wal.Pages);
        }

        Dispose();
    }

    public void Dispose() => Interlocked.Exchange(ref _wal, null)?.Dispose();

    private bool TryLock()
    {
        try
        {
            return Open().TryLock();
        }
        catch (SqliteException e) when (e.IsBusy)
        {
            return false;
        }
    }
}
