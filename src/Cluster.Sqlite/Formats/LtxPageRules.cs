using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <summary>Checks the sequence of pages in a file. The encoder and the decoder share it, so all that is written can be read.</summary>
internal sealed class LtxPageRules(LtxHeader header)
{
    private readonly uint _lockPage = header.LockPage;
    private uint _previous;
    private ulong _checksum = LtxChecksum.Empty;

    private long NextInSnapshot => _previous + (_previous + 1 == _lockPage ? 2L : 1L);

    public void Add(uint number, ReadOnlySpan<byte> page)
    {
        if (number <= _previous)
            throw new LtxException(LtxProblem.PageOrder, $"page {number} follows page {_previous}; page numbers must ascend");
        if (number > header.Commit)
            throw new LtxException(LtxProblem.PageBeyondCommit, $"page {number} is beyond the database size of {header.Commit} pages");
        if (number == _lockPage)
            throw new LtxException(LtxProblem.LockPage, $"page {number} is the lock page, which is never stored");
        if (header.IsSnapshot && number != NextInSnapshot)
            throw MissingPage();
        if (header.IsSnapshot && header.HasChecksums)
            _checksum = LtxChecksum.Toggle(_checksum, LtxChecksum.OfPage(number, page));
        _previous = number;
    }

    public void Finish(ulong postApplyChecksum)
    {
        if (header.IsSnapshot && NextInSnapshot <= header.Commit)
            throw MissingPage();
        if (header.HasChecksums ? postApplyChecksum < LtxChecksum.Flag : postApplyChecksum != 0)
            throw new LtxException(LtxProblem.PostApplyChecksum, "the post-apply checksum contradicts the header's checksum flag");
        if (header.HasChecksums && (header.IsSnapshot || header.Commit == 0) && postApplyChecksum != _checksum)
        {
            throw new LtxException(
                LtxProblem.PostApplyChecksum, $"the post-apply checksum is {postApplyChecksum:x16}, but the pages give {_checksum:x16}");
        }
    }

    private LtxException MissingPage() => new(LtxProblem.MissingPage, $"the snapshot lacks page {NextInSnapshot} of {header.Commit}");
}
