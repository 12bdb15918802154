using System.Runtime.InteropServices;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Makes 'localtime' and 'utc' use the client's zone, also in triggers, views and defaults. SQLite's only hook for that is a test control
/// for the whole process. So it is set only once a client has another zone, and other threads still get the process's own.
/// </summary>
internal static unsafe class ClientZone
{
    private const int LocalTimeControl = 18, UseHook = 2;

    private static readonly Lazy<bool> IsHooked = new(Hook);

    [ThreadStatic]
    private static byte[]? _zone;

    /// <summary>For this thread. False if the SQLite library lacks the hook.</summary>
    /// <param name="zone">A <see cref="ZoneTable"/>, or null for the node's zone.</param>
    public static bool TryUse(byte[]? zone)
    {
        bool works = zone is null || zone.AsSpan().SequenceEqual(ZoneTable.Local) || IsHooked.Value;
        _zone = zone;
        return works;
    }

    private static bool Hook()
    {
        if (!Environment.Is64BitProcess || SQLitePCL.raw.sqlite3_compileoption_used("UNTESTABLE") != 0) return false;
        nint hook = (nint)(delegate* unmanaged<long*, int*, int>)&LocalTime, control = SqliteConnection.Export("sqlite3_test_control");

        // The last two arguments are variadic. macOS on arm64 takes them from the stack, where the ninth and tenth go.
        ((delegate* unmanaged<int, nint, nint, nint, nint, nint, nint, nint, nint, nint, int>)control)(
            LocalTimeControl, UseHook, hook, 0, 0, 0, 0, 0, UseHook, hook);
        return true;
    }

    /// <param name="tm">C's struct. SQLite reads its first six fields.</param>
    [UnmanagedCallersOnly]
    private static int LocalTime(long* second, int* tm)
    {
        var time = DateTime.UnixEpoch.AddSeconds(int.CreateSaturating(*second + ZoneTable.OffsetAt(_zone ?? ZoneTable.Local, *second)));
        (tm[0], tm[1], tm[2], tm[3], tm[4], tm[5]) = (time.Second, time.Minute, time.Hour, time.Day, time.Month - 1, time.Year - 1900);
        return 0;
    }
}
