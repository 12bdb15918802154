using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Cluster.Sqlite.Capture;
using SQLitePCL;

namespace Cluster.Sqlite.Backups;

/// <summary>
/// SQLite's default VFS with another xOpen. A backup's name opens as an immutable file, for which SQLite uses no locks, journal or WAL.
/// If the backup follows, SQLite does lock it, and a lock pins the state of that moment.
/// All other files, such as those of a large sort, are opened as usual. No exception may leave a callback.
/// </summary>
internal static unsafe class BackupVfs
{
    private const string Name = "cluster-backup";
    private const int Immutable = 0x2000, NoLock = 0;

    private static readonly ConcurrentDictionary<Guid, SqliteBackup> Backups = [];
    private static readonly Lazy<nint> DefaultVfs = new(Install);
    private static readonly Methods* FileMethods = Keep(new Methods
    {
        Version = 1, Close = &Close, Read = &Read, Write = &Write, Truncate = &Truncate, Sync = &Sync, FileSize = &FileSize,
        Lock = &Lock, Unlock = &Unlock, CheckReservedLock = &CheckReservedLock, FileControl = &FileControl, SectorSize = &SectorSize,
        DeviceCharacteristics = &DeviceCharacteristics,
    });

    public static void Register() => _ = DefaultVfs.Value;

    public static string UriOf(Guid id) => $"file:{id:N}.{Name}?vfs={Name}&mode=ro";

    public static void Add(Guid id, SqliteBackup backup) => Backups[id] = backup;

    public static void Remove(Guid id) => Backups.TryRemove(id, out _);

    private static nint Install()
    {
        // It chooses the process's SQLite library, unless the application has done so.
        RuntimeHelpers.RunClassConstructor(typeof(SqliteConnection).TypeHandle);
        nint library = NativeLibrary.Load(raw.GetNativeLibraryName(), typeof(raw).Assembly, null);
        var standard = ((delegate* unmanaged<byte*, Vfs*>)NativeLibrary.GetExport(library, "sqlite3_vfs_find"))(null);
        var own = Keep(*standard with
        {
            Version = Math.Min(standard->Version, 2),
            FileBytes = Math.Max(standard->FileBytes, sizeof(OpenFile)),
            Name = Marshal.StringToCoTaskMemUTF8(Name),
            Open = &Open,
        });
        int code = ((delegate* unmanaged<Vfs*, int, int>)NativeLibrary.GetExport(library, "sqlite3_vfs_register"))(own, 0);
        return code == raw.SQLITE_OK ? (nint)standard : throw new SqliteException(Name, code, "SQLite rejects the VFS");
    }

    /// <summary>For the life of the process.</summary>
    private static T* Keep<T>(T value)
        where T : unmanaged
    {
        var kept = (T*)NativeMemory.Alloc((nuint)sizeof(T));
        *kept = value;
        return kept;
    }

    /// <summary>Works on the file's pinned state, or else on the present one.</summary>
    private static int Use(OpenFile* file, int failure, Func<SqliteBackup, BackupPages, int> work)
    {
        if (!Backups.TryGetValue(file->Id, out var backup)) return failure;
        try
        {
            using var state = file->Pinned.IsAllocated ? file->Pinned.Target.Share() : backup.Pin();
            return work(backup, state);
        }
        catch (Exception error)
        {
            backup.LastError = error;
            return failure;
        }
    }

    private static int Release(OpenFile* file)
    {
        if (!file->Pinned.IsAllocated) return raw.SQLITE_OK;
        var state = file->Pinned.Target;
        file->Pinned.Dispose();
        try
        {
            state.Dispose();
            return raw.SQLITE_OK;
        }
        catch (Exception error)
        {
            Backups.GetValueOrDefault(file->Id)?.LastError = error;
            return raw.SQLITE_IOERR_UNLOCK;
        }
    }

    [UnmanagedCallersOnly]
    private static int Open(Vfs* vfs, nint name, OpenFile* file, int flags, int* grantedFlags)
    {
        var standard = (Vfs*)DefaultVfs.Value;
        var path = Marshal.PtrToStringUTF8(name).AsSpan();
        if (!path.EndsWith("." + Name)) return standard->Open(standard, name, file, flags, grantedFlags);
        *file = default;
        if (!Guid.TryParse(Path.GetFileNameWithoutExtension(path), out file->Id) || !Backups.TryGetValue(file->Id, out var backup))
            return raw.SQLITE_CANTOPEN;
        file->Methods = FileMethods;
        file->Characteristics = backup.Files.Follows ? 0 : Immutable;
        if (grantedFlags is not null) *grantedFlags = raw.SQLITE_OPEN_READONLY;
        return raw.SQLITE_OK;
    }

    [UnmanagedCallersOnly]
    private static int Read(OpenFile* file, byte* buffer, int count, long offset) => Use(file, raw.SQLITE_IOERR_READ,
        (backup, state) => state.Read(offset, new Span<byte>(buffer, count), backup.Closing) ? raw.SQLITE_OK : raw.SQLITE_IOERR_SHORT_READ);

    [UnmanagedCallersOnly]
    private static int FileSize(OpenFile* file, long* bytes) => Use(file, raw.SQLITE_IOERR_FSTAT, (_, state) =>
    {
        *bytes = (long)state.Header.Commit * state.Header.PageSize;
        return raw.SQLITE_OK;
    });

    [UnmanagedCallersOnly]
    private static int CheckReservedLock(OpenFile* file, int* isLocked)
    {
        *isLocked = 0;
        return raw.SQLITE_OK;
    }

    [UnmanagedCallersOnly]
    private static int Close(OpenFile* file) => Release(file);

    [UnmanagedCallersOnly]
    private static int Lock(OpenFile* file, int level) => file->Pinned.IsAllocated ? raw.SQLITE_OK : Use(file, raw.SQLITE_IOERR_LOCK,
        (_, state) =>
        {
            file->Pinned = new(state.Share());
            return raw.SQLITE_OK;
        });

    [UnmanagedCallersOnly]
    private static int Unlock(OpenFile* file, int level) => level == NoLock ? Release(file) : raw.SQLITE_OK;

    [UnmanagedCallersOnly]
    private static int Write(OpenFile* file, byte* buffer, int count, long offset) => raw.SQLITE_READONLY;

    [UnmanagedCallersOnly]
    private static int Truncate(OpenFile* file, long bytes) => raw.SQLITE_READONLY;

    [UnmanagedCallersOnly]
    private static int Sync(OpenFile* file, int mode) => raw.SQLITE_OK;

    [UnmanagedCallersOnly]
    private static int FileControl(OpenFile* file, int operation, void* argument) => raw.SQLITE_NOTFOUND;

    [UnmanagedCallersOnly]
    private static int SectorSize(OpenFile* file) => 512;

    [UnmanagedCallersOnly]
    private static int DeviceCharacteristics(OpenFile* file) => file->Characteristics;

    /// <summary>sqlite3_vfs, version 2.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Vfs
    {
        public int Version, FileBytes, PathBytesMax;
        public nint Next, Name, ApplicationData;
        public delegate* unmanaged<Vfs*, nint, OpenFile*, int, int*, int> Open;
        public InlineArray12<nint> OtherMethods;
    }

    /// <summary>Extends sqlite3_file.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct OpenFile
    {
        public Methods* Methods;
        public Guid Id;
        public GCHandle<BackupPages> Pinned;
        public int Characteristics;
    }

    /// <summary>sqlite3_io_methods, version 1.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Methods
    {
        public int Version;
        public delegate* unmanaged<OpenFile*, int> Close;
        public delegate* unmanaged<OpenFile*, byte*, int, long, int> Read, Write;
        public delegate* unmanaged<OpenFile*, long, int> Truncate;
        public delegate* unmanaged<OpenFile*, int, int> Sync;
        public delegate* unmanaged<OpenFile*, long*, int> FileSize;
        public delegate* unmanaged<OpenFile*, int, int> Lock, Unlock;
        public delegate* unmanaged<OpenFile*, int*, int> CheckReservedLock;
        public delegate* unmanaged<OpenFile*, int, void*, int> FileControl;
        public delegate* unmanaged<OpenFile*, int> SectorSize, DeviceCharacteristics;
    }
}
