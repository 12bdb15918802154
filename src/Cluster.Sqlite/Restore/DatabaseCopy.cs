using Cluster.Sqlite.Capture;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Restore;

/// <summary>
/// A database that SQLite connections read while LTX files are applied to it.
///
/// Invariants:
/// I1. A file is verified before the first of its pages is written.
/// I2. A change is one WAL transaction, so it needs no moment without readers. A pool of connections never has one: SQLite lets a
///     connection share its process's lock without looking at the PENDING byte.
///     Only a file that cannot take the transaction is overwritten: one that is new, damaged, not in WAL mode or of another page size.
/// I3. The WAL's write lock is held throughout, which keeps writers out.
/// </summary>
internal sealed class DatabaseCopy : IDisposable
{
    private const long RestartWalBytes = 4 << 20;
    private static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(5);

    private readonly string _path;
    private readonly CopyFile _file;
    private readonly PageChecksums? _checksums;
    private WalWriter? _wal;

    /// <param name="checksums">For a copy that nobody opens yet. It has no WAL, and these record its pages for a later check.</param>
    public DatabaseCopy(string path, PageChecksums? checksums = null)
    {
        (_path, _checksums, _file) = (path, checksums, new CopyFile(path));
        try
        {
            OpenWal();
        }
        catch
        {
            _file.Dispose();
            throw;
        }
    }

    /// <summary>A change waits until the readers of a larger WAL have finished. New readers do not wait.</summary>
    public long WalBytesMax { get; init; } = 64 << 20;

    /// <summary>The owner calls <see cref="Backfill"/> once changes pause. That spares a change two of its three syncs.</summary>
    public bool DefersBackfill { get; init; }

    /// <summary>One of its files was deleted. The copy has to be opened again.</summary>
    public bool IsDetached => _wal?.IsDetached ?? !File.Exists(_path);

    /// <summary>Blocks until the change is durable.</summary>
    public void Apply(Stream seekableLtx, CancellationToken cancellation = default)
    {
        var start = seekableLtx.Position;
        var hasEveryPage = Verify(seekableLtx, cancellation); // I1
        seekableLtx.Position = start;
        using var decoder = new LtxDecoder(seekableLtx);
        OpenWal();
        if (_wal is not null && _wal.PageSize == decoder.Header.PageSize && decoder.Header.Commit > 0)
        {
            Append(_wal, decoder, hasEveryPage, cancellation);
            return;
        }

        CloseWal();
        _file.Overwrite(decoder, hasEveryPage, _checksums, cancellation);
        OpenWal();
    }

    /// <summary>Copies the changes from the WAL to the database file, as far as readers allow.</summary>
    public void Backfill() => _wal?.Backfill();

    /// <summary>Whether its pages have that sum of checksums. It records them, as if it had applied them.</summary>
    /// <param name="alsoTo">Gets each page at its place.</param>
    public bool HasDigest(ulong digest, Stream? alsoTo, CancellationToken cancellation)
    {
        if (_wal is not null && !(_wal.TryLock() && (_wal.WalBytes == 0 || _wal.TryRestart())))
            return false;
        var (sum, pages) = (0UL, 0U);
        _file.ReadPages((number, page) =>
        {
            sum += PageChecksums.Of(number, page);
            pages = number;
            _checksums?.Set(number, page);
            alsoTo?.Position = (number - 1L) * page.Length;
            alsoTo?.Write(page);
        }, cancellation);
        _checksums?.Commit(pages);
        return pages > 0 && sum == digest;
    }

    public void Dispose()
    {
        using (_file)
            CloseWal();
    }

    /// <summary>True if the file has every page.</summary>
    private bool Verify(Stream ltx, CancellationToken cancellation)
    {
        using var decoder = new LtxDecoder(ltx);
        var hasEveryPage = decoder.ReadToEnd(cancellation) == decoder.Header.FullPageCount;
        return hasEveryPage || _file.PageSize == decoder.Header.PageSize
            ? hasEveryPage
            : throw new LtxException(LtxProblem.PageSize, $"{_path} has pages of {_file.PageSize} bytes, not {decoder.Header.PageSize}");
    }

    private void Append(WalWriter wal, LtxDecoder decoder, bool hasEveryPage, CancellationToken cancellation)
    {
        while (!wal.TryLock() || ((hasEveryPage || wal.WalBytes > RestartWalBytes) && !wal.TryRestart() && wal.WalBytes > WalBytesMax))
        {
            cancellation.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(5));
            cancellation.ThrowIfCancellationRequested();
        }

        // Most pages of a full copy are usually there already, and would make the WAL as large as the database.
        var skipsEqualPages = hasEveryPage && wal.WalBytes == 0;
        wal.Begin();
        while (decoder.MoveNext())
        {
            if (skipsEqualPages && decoder.PageNumber > 1 && _file.Has(decoder.PageNumber, decoder.Page))
                continue;
            var page = wal.Add(decoder.PageNumber);
            decoder.Page.CopyTo(page);
            if (decoder.PageNumber == 1)
                CopyFile.WalMode.CopyTo(page[CopyFile.JournalModeAt..]);
        }

        wal.Commit(decoder.Header.Commit);
        if (wal.WalBytes > RestartWalBytes)
            wal.TryRestart();
        else if (DefersBackfill)
            wal.MarkNewestFrame();
        else
            wal.Backfill();
    }

    private void OpenWal()
    {
        if (_wal is not null || _checksums is not null || !_file.IsInWalMode)
            return;
        try
        {
            _wal = new WalWriter(_path, BusyTimeout);
            _wal.TryLock(); // I3
        }
        catch (SqliteException error) when (error.IsMalformed)
        {
            // The next change overwrites the file, or reports the damage (I2).
        }
    }

    /// <summary>Unless readers prevent it, the database file is complete without its WAL afterwards.</summary>
    private void CloseWal()
    {
        using var wal = Interlocked.Exchange(ref _wal, null);
        try
        {
            if (wal?.TryLock() == true)
                wal.TryRestart();
        }
        catch (SqliteException)
        {
            // As when SQLite closes a database: the frames stay in the WAL, where the next connection finds them.
        }
    }
}
