using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using Cluster.Storage.Files;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Which archiving processes of this very folder are certainly over, so that the next one need not wait for the end of their lease. A node holds the lock of its data folder, so whoever noted himself in
/// the same folder (device and inode), on the same boot of the same machine, has ended. A copy of the folder has another inode, another machine another boot: those wait.
/// </summary>
internal static partial class EarlierLives
{
    private const string FileName = "processes";

    /// <summary>A process that ends before it gets the lease leaves the one before it in the lease.</summary>
    private const int KeptMax = 16;

    private const int CurrentFolder = -100;
    private const uint InodeMask = 0x100;
    private const int InodeOffset = 32;
    private const int DeviceOffset = 136;

    /// <summary>Those that were noted here and are over. To be called before the folder is emptied; what cannot be read is nothing.</summary>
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

        return lines.Length > 0 && lines[0] == place ? [.. lines.Skip(1).Select(static line => Guid.TryParse(line, out var id) ? id : Guid.Empty).Where(static id => id != Guid.Empty)] : [];
    }

    /// <summary>Notes this process beside them. Without a crash of the machine a written file is there, and after one nothing in it counts.</summary>
    public static void Write(string folder, IReadOnlyList<Guid> ended, Guid process)
    {
        try
        {
            ArchiveFileModes.CreatePrivateFolder(folder);
            ArchiveFileModes.OpenPrivate(Path.Combine(folder, FileName), FileMode.OpenOrCreate).Dispose();
            if (PlaceOf(folder) is { } place)
                File.WriteAllLines(Path.Combine(folder, FileName), [place, .. ended.TakeLast(KeptMax).Append(process).Select(static id => id.ToString())]);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A full disk: the next life waits half a minute.
        }
    }

    /// <summary>Boot, device and inode of the folder that this one lies in, which is the node's; null where the system does not tell.</summary>
    private static string? PlaceOf(string folder)
    {
        Span<byte> answer = stackalloc byte[256];
        var boot = PosixFileLayer.ReadBootId();
        if (boot == Guid.Empty || Path.GetDirectoryName(Path.GetFullPath(folder)) is not { } parent || statx(CurrentFolder, parent, 0, InodeMask, ref MemoryMarshal.GetReference(answer)) != 0)
            return null;
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{boot} {BinaryPrimitives.ReadUInt32LittleEndian(answer[DeviceOffset..])}:{BinaryPrimitives.ReadUInt32LittleEndian(answer[(DeviceOffset + 4)..])} {BinaryPrimitives.ReadUInt64LittleEndian(answer[InodeOffset..])}");
    }

    /// <summary>Its structure is the same on all processors: inode at 32, the device's two numbers at 136.</summary>
    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int folder, string path, int flags, uint mask, ref byte answer);
}
