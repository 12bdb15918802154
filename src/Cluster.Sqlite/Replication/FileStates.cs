using Cluster.Platform;
using Cluster.Sqlite.Capture;

namespace Cluster.Sqlite.Replication;

/// <summary>Identifies a state of a database by the sum of its page checksums.</summary>
internal readonly record struct DatabaseState(ulong Digest, uint Pages, int PageSize);

/// <summary>
/// The states that a database is known to descend from: the one that it had when it was read, and that of its file without the WAL.
/// The second one is the restored state if an application has begun to write before the replicator started.
/// </summary>
/// <param name="Inode">With <paramref name="BornAt"/>, the file that was read.</param>
internal sealed record FileStates(ulong Inode, long BornAt, IReadOnlyList<DatabaseState> States)
{
    /// <summary>Reads the whole database, while writers continue. Blocks.</summary>
    /// <param name="isWalUnknown">False if the WAL may have uploaded commits. The file alone is then a state that was left behind.</param>
    public static FileStates Read(string path, bool isWalUnknown, SqliteReplicatorOptions options, CancellationToken cancellation)
    {
        var (inode, bornAt) = (FileStatus.Of(path).Inode, FileStatus.IdentityOf(path));
        using var checksums = PageChecksums.CreateTemporary(options.MetaPathOf(path));
        using var capture = DatabaseCapture.Open(path, options.BusyTimeout, checksums);
        CapturePosition position = default;
        capture.Capture(change =>
        {
            change.ReadPages((_, _) => cancellation.ThrowIfCancellationRequested());
            position = change.Position;
        });
        List<DatabaseState> states = [new(checksums.Digest, position.Pages, capture.PageSize)];
        if (position.Frames == 0 || !isWalUnknown) return new FileStates(inode, bornAt, states);

        // The WAL may be left from another file, and then the database does not descend from this one.
        using var connection = SqliteConnection.OpenWal(path, options.BusyTimeout, runsQueries: true);
        if (connection.FindBrokenTree(warn: null, cancellation) is null)
            states.Add(ReadPages(checksums, connection.File.Length, (at, page) => connection.File.Read(page, at), cancellation));
        return new FileStates(inode, bornAt, states);
    }

    /// <summary>Replaces the checksums with those of a database file. Blocks.</summary>
    /// <param name="read">Fills a buffer from an offset of the file.</param>
    public static DatabaseState ReadPages(
        PageChecksums checksums, long bytes, Action<long, Span<byte>> read, CancellationToken cancellation)
    {
        const int PageSizeAt = 16;

        // The size is big-endian, and 1 stands for 65,536.
        Span<byte> size = [0, 0];
        read(PageSizeAt, size);
        int pageSize = (size[0] << 8) | (size[1] << 16);
        uint pages = LtxFormat.IsPageSize(pageSize) ? (uint)(bytes / pageSize) : 0;
        byte[] page = new byte[pageSize];
        checksums.Clear();
        for (uint number = 1; number <= pages; number++)
        {
            cancellation.ThrowIfCancellationRequested();
            read((number - 1L) * pageSize, page);
            if (number != LtxFormat.LockPage(pageSize)) checksums.Set(number, page);
        }

        checksums.Commit(pages);
        return new DatabaseState(checksums.Digest, pages, pageSize);
    }

    public bool AreOf(string path) => (Inode, BornAt) == (FileStatus.Of(path).Inode, FileStatus.IdentityOf(path));
}
