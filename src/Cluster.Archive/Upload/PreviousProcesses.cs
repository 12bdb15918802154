using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using Cluster.Storage.Files;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Identifies earlier processes on this data folder that have definitely exited, so that a restart need not wait for their lease to expire.
/// This node holds the folder lock, so any process recorded for the same device, inode and boot is gone. A copied folder has another inode,
/// and another machine has another boot id; those wait.
/// </summary>
internal static partial class PreviousProcesses
{
    private const string FileName = "processes";

    /// <summary>More than one id is kept: if a process exits before it acquires the lease, the lease still names its predecessor.</summary>
    private const int KeptMax = 16;

    private const int CurrentFolder = -100;
    private const uint InodeMask = 0x100;
    private const int InodeOffset = 32;
    private const int DeviceOffset = 136;

    /// <summary>Returns the recorded processes, or none if the file is unreadable. Call it before the folder is emptied.</summary>
    public static IReadOnlyList<Guid> Read(string folder)
    {
        var path = Path.Combine(folder, FileName);
        if (PlaceOf(folder) is not { } place || !File.Exists(path))
            return [];
        string[] lines;
        try
        {
            lines = File.ReadAllLines(path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return [];
        }

        return lines.Length > 0 && lines[0] == place ? [.. lines.Skip(1).Select(static line =>
            Guid.TryParse(line, out var id) ? id : Guid.Empty).Where(static id => id != Guid.Empty)] : [];
    }

    /// <summary>Adds this process to the list. No sync is needed, because a reboot invalidates the file anyway.</summary>
    public static void Write(string folder, IReadOnlyList<Guid> ended, Guid process)
    {
        try
        {
            ArchiveFileModes.CreatePrivateFolder(folder);
            ArchiveFileModes.OpenPrivate(Path.Combine(folder, FileName), FileMode.OpenOrCreate).Dispose();
            if (PlaceOf(folder) is { } place)
                File.WriteAllLines(
                    Path.Combine(folder, FileName), [place, .. ended.TakeLast(KeptMax).Append(process).Select(static id => id.ToString())]);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The disk is full. The next process then waits half a minute for the lease.
        }
    }

    /// <summary>The boot id, device and inode of the parent folder, which is the node's data folder; null if unavailable.</summary>
    private static string? PlaceOf(string folder)
    {
        Span<byte> answer = stackalloc byte[256];
        var boot = PosixFileLayer.ReadBootId();
        if (boot == Guid.Empty || Path.GetDirectoryName(Path.GetFullPath(folder)) is not { } parent
            || statx(CurrentFolder, parent, 0, InodeMask, ref MemoryMarshal.GetReference(answer)) != 0)
            return null;
        uint major = BinaryPrimitives.ReadUInt32LittleEndian(answer[DeviceOffset..]);
        uint minor = BinaryPrimitives.ReadUInt32LittleEndian(answer[(DeviceOffset + 4)..]);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{boot} {major}:{minor} {BinaryPrimitives.ReadUInt64LittleEndian(answer[InodeOffset..])}");
    }

    /// <summary>The result has the same layout on all architectures: inode at offset 32, device major and minor at 136.</summary>
    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int folder, string path, int flags, uint mask, ref byte answer);
}
