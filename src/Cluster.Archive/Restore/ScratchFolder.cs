using System.Diagnostics;
using System.Runtime.InteropServices;
using Cluster.Storage.Files;

namespace Cluster.Storage.Archive.Restore;

/// <summary>
/// A folder for decrypted data that only its owner can enter. Disposal deletes it. If the process is killed, a shell that waits on a
/// pipe deletes it. If that shell dies too, the next scratch folder of the same user in the same place does.
/// </summary>
public sealed partial class ScratchFolder : IDisposable
{
    private const string Prefix = "cluster-restore-";
    private const string LockName = "scratch.lock";
    private const string Shell = "/bin/sh";
    private const string Script = "trap '' INT TERM HUP; read -r line; rm -rf -- \"$1\"";
    private const int CurrentFolder = -100;
    private const int NoFollow = 0x100;
    private const uint OwnerMask = 0x8;
    private const int OwnerOffset = 20;

    private readonly string _root;
    private readonly FileStream _lock;
    private readonly Process? _cleaner;

    private ScratchFolder(string root)
    {
        _root = root;
        ArchiveFileModes.CreatePrivateFolder(root);

        // Rename the file only after locking it, so that no other process treats the folder as abandoned.
        var path = Path.Combine(root, LockName);
        _lock = ArchiveFileModes.OpenPrivate(path + ".new", FileMode.CreateNew);
        File.Move(path + ".new", path);
        if (File.Exists(Shell))
            _cleaner = Process.Start(new ProcessStartInfo(Shell, ["-c", Script, Shell, root]) { RedirectStandardInput = true });
    }

    /// <summary>For the caller to create and fill.</summary>
    public string Content => Path.Combine(_root, "data");

    /// <param name="place">The folder to create it in.</param>
    public static ScratchFolder Create(string place) => PosixFileLayer.Run("create", place, () =>
    {
        ArchiveFileModes.CreatePrivateFolder(place);
        foreach (var folder in Directory.GetDirectories(place, Prefix + "*").Where(IsAbandoned))
            Directory.Delete(folder, recursive: true);
        return new ScratchFolder(Path.Combine(Path.GetFullPath(place), $"{Prefix}{Guid.NewGuid():N}"));
    });

    public void Dispose()
    {
        using var held = _lock;
        using var cleaner = _cleaner;
        new PosixFileLayer().DeleteFolder(_root);
        cleaner?.Kill();
        cleaner?.WaitForExit();
    }

    private static bool IsAbandoned(string folder)
    {
        Span<byte> status = stackalloc byte[256];
        var isOwn = statx(CurrentFolder, folder, NoFollow, OwnerMask, ref MemoryMarshal.GetReference(status)) == 0
            && MemoryMarshal.Read<uint>(status[OwnerOffset..]) == geteuid();
        var path = Path.Combine(folder, LockName);
        if (!isOwn || !File.Exists(path))
            return false;
        try
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None).Dispose();
            return true;
        }
        catch (IOException)
        {
            // Its process holds the lock, or has just deleted it.
            return false;
        }
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int folder, string path, int flags, uint mask, ref byte answer);

    [LibraryImport("libc")]
    private static partial uint geteuid();
}
