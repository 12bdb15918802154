using Cluster.ObjectStores;
using Cluster.Platform;

namespace Cluster.Archive.Upload;

/// <summary>
/// Identifies earlier processes on this data folder that have definitely exited, so that a restart need not wait for their lease to expire.
/// This node holds the folder lock, so any process recorded for the same place is gone. A copy of the folder waits.
/// </summary>
internal static class PreviousProcesses
{
    private const string FileName = "processes";

    /// <summary>More than one id is kept: if a process exits before it acquires the lease, the lease still names its predecessor.</summary>
    private const int KeptMax = 16;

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

    /// <summary>The place of the parent folder, which is the node's data folder; null if unavailable.</summary>
    private static string? PlaceOf(string folder) =>
        Path.GetDirectoryName(Path.GetFullPath(folder)) is { } parent ? CurrentPlatform.PlaceOf(parent) : null;
}
