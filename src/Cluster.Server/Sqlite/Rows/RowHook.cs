using System.Runtime.InteropServices;
using Cluster.Sqlite.Capture;
using SQLitePCL;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>SQLite's pre-update hook on one connection. Dispose it before the connection is closed.</summary>
internal sealed unsafe class RowHook : IDisposable
{
    /// <summary>Earlier releases give wrong values beside generated columns, and for columns that were added with a default.</summary>
    private const int SqliteVersionMin = 3_051_000;

    private readonly sqlite3 _db;
    private GCHandle<RowHook> _self;

    public RowHook(sqlite3 db, RowCapture? capture, RowCounts? counts)
    {
        _db = db;
        Capture = capture;
        Counts = counts;
        _self = new(this);
        Set(&OnChange, GCHandle<RowHook>.ToIntPtr(_self));
    }

    /// <summary>An application that embeds a node chooses the library.</summary>
    public static bool IsSupported =>
        raw.sqlite3_libversion_number() >= SqliteVersionMin && raw.sqlite3_compileoption_used("ENABLE_PREUPDATE_HOOK") != 0;

    public RowCapture? Capture { get; }

    public RowCounts? Counts { get; }

    public void Dispose()
    {
        Set(null, 0);
        _self.Dispose();
    }

    /// <summary>Another stream may have the turn while this one writes temporary tables.</summary>
    [UnmanagedCallersOnly]
    private static void OnChange(nint self, nint db, int operation, byte* schema, byte* table, long oldRowid, long newRowid)
    {
        if (!MemoryMarshal.CreateReadOnlySpanFromNullTerminated(schema).SequenceEqual("main"u8)) return;
        var hook = GCHandle<RowHook>.FromIntPtr(self).Target;
        var name = MemoryMarshal.CreateReadOnlySpanFromNullTerminated(table);
        hook.Capture?.Add(db, operation, name);
        hook.Counts?.Add(operation, name);
    }

    private void Set(delegate* unmanaged<nint, nint, int, byte*, byte*, long, long, void> hook, nint state) =>
        ((delegate* unmanaged<nint, void*, nint, nint>)SqliteConnection.Export("sqlite3_preupdate_hook"))(
            _db.DangerousGetHandle(), hook, state);
}
