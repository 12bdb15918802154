using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Restore;

/// <summary>Builds a database file by applying LTX files in order, one at a time.</summary>
internal sealed class DatabaseBuilder(PendingFile output, Action<long, long>? progress)
{
    private const long EarlyBytesMax = 1 << 30;

    /// <summary>Consecutive pages are collected here and written together.</summary>
    private readonly byte[] _run = new byte[256 << 10];

    /// <summary>Written pages after <see cref="_firstMissing"/>. It is empty unless a file grows the database with holes.</summary>
    private readonly HashSet<long> _scattered = [];
    private long _firstMissing = 1;
    private long _runOffset;
    private int _runBytes;
    private LtxHeader _header;
    private ulong _checksum;
    private long _doneBytes;
    private long _totalBytes;

    /// <summary>Blocks.</summary>
    public void Build(IReplicaStore store, IReadOnlyList<LtxFileInfo> plan, int parallelism, CancellationToken cancellation)
    {
        // A file that starts at TXID 1 has every page, so the files before it add nothing.
        var start = plan.Last(file => file.MinTxId == TxId.First);
        var files = plan.SkipWhile(file => file != start).ToList();
        _totalBytes = files.Sum(file => file.Bytes);

        // Level 0 of a live replica expires within minutes, and a large snapshot takes longer than that. So it is downloaded first.
        long earlyBytes = 0;
        var early = files.Skip(1).Where(file => file.Level == 0).TakeWhile(file => (earlyBytes += file.Bytes) <= EarlyBytesMax).ToList();
        var sources = early.Union(files).Select(file => new ReadAhead.Source(file.Bytes, token => store.OpenAsync(file, token)));
        var folder = Path.GetDirectoryName(output.Content.Path)!;
        using var downloads = new ReadAhead(sources, parallelism, folder, cancellation);
        using var spooled = new SpooledFiles(folder, cancellation);
        ForEach(early, file => spooled.Add(file, downloads.Next()));
        ForEach(files, file => Apply(file, spooled.Open(file) ?? downloads.Next()));
        if (_firstMissing <= _header.Commit)
            throw new SqliteRestoreException(SqliteRestoreProblem.Damaged, $"no file has page {_firstMissing} of {_header.Commit}");
        output.Content.Truncate((long)_header.Commit * _header.PageSize);
        if (_header is { HasChecksums: true, IsSnapshot: false } && ComputeChecksum(cancellation) != _checksum)
            throw new SqliteRestoreException(SqliteRestoreProblem.Damaged, $"the database does not match the checksum in {files[^1]}");
    }

    private static void ForEach(List<LtxFileInfo> files, Action<LtxFileInfo> read)
    {
        foreach (var file in files)
        {
            try
            {
                read(file);
            }
            catch (Exception error) when (FileDamage.Is(error))
            {
                throw SqliteRestoreException.Damaged(file, error);
            }
        }
    }

    private void Apply(LtxFileInfo file, Stream content)
    {
        using var decoder = new LtxDecoder(content);
        file.CheckName(decoder.Header);
        decoder.Header.CheckFollows(_header.MaxTxId, _checksum);
        if (decoder.Header.PageSize != _header.PageSize)
        {
            output.Content.Truncate(0);
            _scattered.Clear();
            _firstMissing = 1;
        }

        _header = decoder.Header;
        while (decoder.MoveNext())
        {
            var offset = (decoder.PageNumber - 1L) * _header.PageSize;
            if (offset != _runOffset + _runBytes || _runBytes == _run.Length)
            {
                WriteRun(_doneBytes + decoder.Offset);
                _runOffset = offset;
            }

            decoder.Page.CopyTo(_run.AsSpan(_runBytes));
            _runBytes += _header.PageSize;
            MarkWritten(decoder.PageNumber);
        }

        _checksum = decoder.Trailer.PostApplyChecksum;
        _doneBytes += file.Bytes;
        WriteRun(_doneBytes);
    }

    private void WriteRun(long doneBytes)
    {
        output.WriteAt(_runOffset, _run.AsSpan(0, _runBytes));
        _runBytes = 0;
        progress?.Invoke(doneBytes, _totalBytes);
    }

    private void MarkWritten(uint page)
    {
        if (page >= _firstMissing)
            _scattered.Add(page);
        while (_scattered.Remove(_firstMissing) || _firstMissing == _header.LockPage)
            _firstMissing++;
    }

    private ulong ComputeChecksum(CancellationToken cancellation)
    {
        var checksum = LtxChecksum.Empty;
        var page = _run.AsSpan(0, _header.PageSize);
        for (long number = 1; number <= _header.Commit; number++)
        {
            cancellation.ThrowIfCancellationRequested();
            output.Content.Read((number - 1) * page.Length, page);
            if (number != _header.LockPage)
                checksum = LtxChecksum.Toggle(checksum, LtxChecksum.OfPage((uint)number, page));
        }

        return checksum;
    }
}
