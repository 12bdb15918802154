using System.Buffers;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// The pages that changed between two commits, or all pages at one commit. They are readable while the connection's read transaction
/// is open. That transaction began at or before the commit, so checkpoints only write pages that are read from the WAL here.
/// </summary>
/// <param name="reader">Holds the read transaction.</param>
/// <param name="afterFrame">Frames up to here are captured already or, for a full copy, are in the database file.</param>
/// <param name="knownPages">Pages above this number are included even if they have no frame.</param>
internal sealed class DatabaseChange(SqliteConnection reader, uint afterFrame, uint knownPages)
{
    public required int PageSize { get; init; }

    public required CapturePosition Position { get; init; }

    /// <summary><see cref="WalIndex.Commits"/> after its last commit.</summary>
    public uint Commits { get; init; }

    /// <summary>Null for a delta.</summary>
    public required string? FullCopyReason { get; init; }

    /// <summary>Reading the pages brings these up to date.</summary>
    public PageChecksums? Checksums { get; init; }

    /// <summary>Gets the sum of the checksums of the pages that were read, and throws to reject them.</summary>
    public Action<ulong>? CheckDigest { get; init; }

    /// <summary>It stays open. Without it, each read opens the WAL.</summary>
    public FileStream? KeptWal { get; init; }

    /// <summary>The size of the database in pages.</summary>
    public uint Commit => Position.Pages;

    public long WalBytes => (long)(Position.Frames - afterFrame) * FrameBytes;

    public int FrameBytes => SqliteWalReader.FrameHeaderBytes + PageSize;

    /// <summary>Only a piece from <see cref="Divide"/> knows this.</summary>
    public bool HasSeveralCommits { get; private init; }

    public static FileStream OpenWal(SqliteConnection connection) =>
        new(connection.FilePath + "-wal", FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);

    /// <summary>
    /// Divides a delta at its commits. A piece is one transaction of any size, or several within the limits. Read them in order.
    /// </summary>
    public List<DatabaseChange> Divide(int walBytesMax, int transactionsMax)
    {
        if (FullCopyReason is not null) return [this];
        long framesMax = walBytesMax / FrameBytes;
        List<DatabaseChange> pieces = [];
        var start = Position with { Frames = afterFrame, Pages = knownPages };
        var end = start;
        int transactions = 0;
        List<CapturePosition> commits = [.. ReadCommits()];
        uint counter = Commits - (uint)commits.Count;
        foreach (var commit in commits)
        {
            if (transactions == transactionsMax || (transactions > 0 && commit.Frames - start.Frames > framesMax)) EndPiece();
            end = commit;
            transactions++;
            counter++;
        }

        EndPiece();
        return pieces;

        void EndPiece()
        {
            pieces.Add(new(reader, start.Frames, start.Pages)
            {
                PageSize = PageSize, Position = end, FullCopyReason = null, Checksums = Checksums, HasSeveralCommits = transactions > 1,
                Commits = counter, KeptWal = KeptWal,
            });
            start = end;
            transactions = 0;
        }
    }

    /// <summary>The frames as the WAL has them. <see cref="ReadPages"/> verifies them.</summary>
    /// <param name="frames">Has <see cref="WalBytes"/>.</param>
    public void ReadFrames(Span<byte> frames)
    {
        using var opened = UseWal(out var wal);
        wal.Position = SqliteWalReader.OffsetAfter(afterFrame, PageSize);
        wal.ReadExactly(frames);
    }

    /// <summary>In ascending order, without the lock page. The pages count only if this method returns.</summary>
    /// <exception cref="InvalidDataException">The WAL does not hold the frames that SQLite published.</exception>
    public void ReadPages(Action<uint, ReadOnlySpan<byte>> page)
    {
        using var opened = UseWal(out var wal);
        wal.Position = 0;
        var map = new WalPageMap(wal, PageSize, afterFrame, Position.Frames);
        if (!map.TryLoad(Position.Salt, Position.Checksum)) throw Overwritten(wal);

        if (FullCopyReason is not null) Checksums?.Clear();
        ulong digest = 0;
        var file = reader.File;
        uint lockPage = LtxFormat.LockPage(PageSize);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(DatabaseFile.ReadBytesMax);
        for (uint number = 1; ;)
        {
            uint inWal = map.Seek(number);
            number = Math.Min(inWal, Math.Max(number, knownPages + 1));
            if (number > Commit) break;
            int count = (int)Math.Clamp(Math.Min(inWal, Commit + 1) - number, 1, DatabaseFile.ReadBytesMax / PageSize);
            if (number == inWal) count = (int)Math.Min(map.ReadCurrent(buffer), Commit + 1L - number);
            else file.Read(buffer.AsSpan(0, count * PageSize), (number - 1L) * PageSize);
            for (int i = 0; i < count; i++, number++)
            {
                if (number == lockPage) continue;
                var content = buffer.AsSpan(i * PageSize, PageSize);
                Checksums?.Set(number, content);
                if (CheckDigest is not null) digest += PageChecksums.Of(number, content);
                page(number, content);
            }
        }

        ArrayPool<byte>.Shared.Return(buffer);

        // The first capture after a resume may read backfilled frames, which no lock protects. A restart rewrites the header first.
        wal.Position = 0;
        if (WalBytes > 0 && SqliteWalReader.Open(wal)?.Salt != Position.Salt) throw Overwritten(wal);
        CheckDigest?.Invoke(digest);
        Checksums?.Commit(Commit);
    }

    public void WriteLtx(
        Stream to, ulong minTxId, ulong maxTxId, DateTimeOffset time, string? temporaryFolder = null,
        Action<uint, ReadOnlySpan<byte>>? observe = null)
    {
        var header = new LtxHeader
        {
            PageSize = PageSize,
            Commit = Commit,
            MinTxId = new TxId(minTxId),
            MaxTxId = new TxId(maxTxId),
            Timestamp = time,
            WalOffset = SqliteWalReader.OffsetAfter(afterFrame, PageSize),
            WalSize = WalBytes,
            WalSalt1 = (uint)(Position.Salt >> 32),
            WalSalt2 = (uint)Position.Salt,
        };
        using var encoder = new LtxEncoder(to, header, temporaryFolder: temporaryFolder);
        ReadPages(observe + encoder.WritePage);
        encoder.Finish();
    }

    private static InvalidDataException Overwritten(FileStream wal) => new($"{wal.Name} was overwritten or truncated");

    /// <summary>Returns what the caller must dispose.</summary>
    private FileStream? UseWal(out FileStream wal)
    {
        wal = KeptWal ?? OpenWal(reader);
        return KeptWal is null ? wal : null;
    }

    /// <summary>Reads only the frames' headers. The last commit is the one that the wal-index has published.</summary>
    private IEnumerable<CapturePosition> ReadCommits()
    {
        if (afterFrame + 1 < Position.Frames)
        {
            using var opened = UseWal(out var wal);
            byte[] header = new byte[SqliteWalReader.FrameHeaderBytes];
            for (uint frames = afterFrame + 1; frames < Position.Frames; frames++)
            {
                long offset = SqliteWalReader.OffsetAfter(frames - 1, PageSize);
                if (RandomAccess.Read(wal.SafeFileHandle, header, offset) < header.Length) throw Overwritten(wal);
                var frame = new SqliteWalFrame(header);
                if (frame.Commit != 0) yield return Position with { Frames = frames, Checksum = frame.Checksum, Pages = frame.Commit };
            }
        }

        yield return Position;
    }
}
