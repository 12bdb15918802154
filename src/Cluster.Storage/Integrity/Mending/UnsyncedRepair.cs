using System.Globalization;
using Cluster.Storage.State;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>
/// An empty file whose name says which range is being repaired in place. If the repair's sync fails and the process dies, the page cache
/// has the good bytes and counts them as written, while the disk has the damaged ones. The next opening then writes the range again.
/// The file needs no sync, because a power loss also empties the cache. Older builds delete it like any temporary file.
/// </summary>
internal static class UnsyncedRepair
{
    /// <summary>The name must not begin like that of a segment or a data file, or a listing of those would refuse the folder.</summary>
    private const string Prefix = "repair";

    private const int PageBytes = 4096;

    /// <summary>Returns the path to delete once the repair is synced.</summary>
    public static string Note(IFileLayer files, string path, long start, int length)
    {
        var name = string.Create(
            CultureInfo.InvariantCulture, $"{Prefix}-{start}-{length}-{Path.GetFileName(path)}{StateFile.TemporarySuffix}");
        var note = Path.Combine(Path.GetDirectoryName(path)!, name);
        files.Open(note, FileOpening.Replace).Dispose();
        return note;
    }

    /// <summary>Before anything reads the folder, and before its temporary files are deleted.</summary>
    public static void FinishAll(IFileLayer files, string folder)
    {
        foreach (var name in files.FolderExists(folder) ? files.ListFiles(folder) : [])
        {
            if (!name.EndsWith(StateFile.TemporarySuffix, StringComparison.Ordinal)
                || name[..^StateFile.TemporarySuffix.Length].Split('-', 4) is not [Prefix, var first, var second, var file]
                || !long.TryParse(first, CultureInfo.InvariantCulture, out var start)
                || !int.TryParse(second, CultureInfo.InvariantCulture, out var length))
                continue;
            try
            {
                if (files.FileExists(Path.Combine(folder, file)))
                    WriteAgain(files, Path.Combine(folder, file), start, start + length);
            }
            finally
            {
                // A sector that takes no writes must fail only this opening. Its damage is found again when it is read from the disk.
                files.Delete(Path.Combine(folder, name));
            }
        }
    }

    private static void WriteAgain(IFileLayer files, string path, long start, long end)
    {
        using var file = files.Open(path, FileOpening.Write);
        Span<byte> page = stackalloc byte[PageBytes];
        for (var at = start; at < end; at += PageBytes - (at % PageBytes))
        {
            var count = ReadUnlessBad(file, at, page[..(int)Math.Min(end - at, PageBytes - (at % PageBytes))]);
            if (count > 0)
                file.Write(at, page[..count]);
        }

        file.Sync();
    }

    /// <summary>A page that cannot be read is not in the cache, so its damage shows.</summary>
    private static int ReadUnlessBad(IDataFile file, long offset, Span<byte> bytes)
    {
        try
        {
            return file.Read(offset, bytes);
        }
        catch (StorageFailedException error) when (error.Failure == StorageFailure.Io)
        {
            return 0;
        }
    }
}
