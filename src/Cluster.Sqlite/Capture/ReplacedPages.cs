using System.Buffers;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// Checks the database file's version of each page that a new frame replaces. A writer has built the frame from that version, so if it
/// is none of this database's, the frame derives from a file that was copied over it.
///
/// The file need not have the newest captured version: a checkpoint leaves out each page that also has a frame beyond its reach.
/// So the version from before this WAL counts too, and that of any of its frames. It keeps about 50 bytes for each frame of the WAL.
/// </summary>
internal sealed class ReplacedPages(PageChecksums checksums, int pageSize)
{
    /// <summary>By page: its newest frame, and the checksum that it had in the file at the last look.</summary>
    private Dictionary<uint, (uint Frame, ulong InFile)> _pages = [];

    /// <summary>For each frame that was seen, the previous frame of its page, or 0.</summary>
    private List<uint> _previous = [];
    private ulong _salt;

    /// <summary>Looks at the frames that are new since the last call. False if one replaces a page of another database.</summary>
    /// <param name="isPinned">A pin has kept those frames out of the file. Otherwise they are only recorded.</param>
    public bool Follow(SqliteConnection reader, WalIndex index, bool isPinned)
    {
        if (index.Salt != _salt || index.Frames < _previous.Count) (_salt, _pages, _previous) = (index.Salt, [], []);
        var file = reader.File;
        List<(uint Page, uint Frame)> replaced = [];
        for (uint frame = (uint)_previous.Count + 1; frame <= index.Frames; frame++)
        {
            uint page = file.Index.PageOf(frame);
            var (previous, inFile) = _pages.GetValueOrDefault(page);
            _previous.Add(previous);
            _pages[page] = (frame, inFile);

            // The writer took any other page from the WAL, and a checkpoint may be copying it now.
            if (previous <= index.Backfilled) replaced.Add((page, frame));
        }

        replaced.Sort();
        byte[] buffer = ArrayPool<byte>.Shared.Rent(pageSize);
        var content = buffer.AsSpan(0, pageSize);
        bool areOwn = true;
        foreach (var (page, frame) in replaced)
        {
            file.Read(content, (page - 1L) * pageSize);
            ulong inFile = PageChecksums.Of(page, content);
            bool isKnown = !isPinned || frame <= index.Backfilled || inFile == _pages[page].InFile
                || !checksums.Has(page) || checksums.Matches(page, content) || !content.ContainsAnyExcept((byte)0);
            areOwn &= isKnown || IsInWal(reader, page, frame, inFile, content);
            _pages[page] = (_pages[page].Frame, inFile);
        }

        ArrayPool<byte>.Shared.Return(buffer);
        return areOwn;
    }

    private bool IsInWal(SqliteConnection reader, uint page, uint beforeFrame, ulong checksum, Span<byte> buffer)
    {
        using var wal = DatabaseChange.OpenWal(reader);
        for (uint frame = _previous[(int)beforeFrame - 1]; frame > 0; frame = _previous[(int)frame - 1])
        {
            RandomAccess.Read(wal.SafeFileHandle, buffer, SqliteWalReader.OffsetAfter(frame, pageSize) - pageSize);
            if (PageChecksums.Of(page, buffer) == checksum) return true;
        }

        return false;
    }
}
