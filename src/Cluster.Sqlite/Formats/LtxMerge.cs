using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Formats;

/// <summary>
/// Merges consecutive LTX files into one that has the latest version of each page.
/// The output gets its trailer only after every input has been verified to its end.
/// </summary>
internal sealed class LtxMerge
{
    private readonly IReadOnlyList<LtxDecoder> _inputs;
    private readonly PriorityQueue<int, (uint Page, int Age)> _next = new();

    /// <summary>The last input that changes the page size, or 0. The pages of earlier inputs are obsolete.</summary>
    private readonly int _resized;

    /// <param name="inputs">Oldest first, with no page read yet. Their ranges may overlap. The caller disposes them.</param>
    public LtxMerge(IReadOnlyList<LtxDecoder> inputs)
    {
        ArgumentOutOfRangeException.ThrowIfZero(inputs.Count);
        _inputs = inputs;
        for (var i = 1; i < inputs.Count; i++)
        {
            var (previous, next) = (inputs[i - 1].Header, inputs[i].Header);
            if (next.MinTxId > previous.MaxTxId.Next || next.MaxTxId <= previous.MaxTxId)
                throw new LtxException(LtxProblem.NotContiguous, $"{NameOf(i)} does not continue {NameOf(i - 1)}");
            if (next.PageSize != previous.PageSize)
                _resized = i;
        }

        var (first, last) = (inputs[0].Header, inputs[^1].Header);
        var checksums = inputs.All(input => input.Header.HasChecksums);
        Header = new LtxHeader
        {
            PageSize = last.PageSize,
            Commit = last.Commit,
            MinTxId = first.MinTxId,
            MaxTxId = last.MaxTxId,
            Timestamp = last.Timestamp,
            HasChecksums = checksums,
            PreApplyChecksum = checksums ? first.PreApplyChecksum : 0,
        };
    }

    public LtxHeader Header { get; }

    public LtxTrailer WriteTo(Stream target, string? temporaryFolder = null, CancellationToken cancellation = default)
    {
        using var encoder = new LtxEncoder(target, Header, LtxPageEncoding.Frame, temporaryFolder);
        for (var i = 0; i < _inputs.Count; i++)
            Advance(i);
        uint previous = 0, written = 0;
        while (_next.TryDequeue(out var input, out var key))
        {
            cancellation.ThrowIfCancellationRequested();
            if (key.Page != previous && key.Page <= Header.Commit && input >= _resized)
            {
                encoder.CopyPage(_inputs[input]);
                written++;
            }

            previous = key.Page;
            Advance(input);
        }

        if (_resized > 0 && written != Header.FullPageCount)
            throw new LtxException(LtxProblem.PageSize, $"{NameOf(_resized)} changes the page size without holding every page");
        for (var i = 1; i < _inputs.Count; i++)
            _inputs[i].Header.CheckFollows(_inputs[i - 1].Header.MaxTxId, _inputs[i - 1].Trailer.PostApplyChecksum);
        return encoder.Finish(Header.HasChecksums ? _inputs[^1].Trailer.PostApplyChecksum : 0);
    }

    private void Advance(int input)
    {
        try
        {
            if (_inputs[input].MoveNext())
                _next.Enqueue(input, (_inputs[input].PageNumber, _inputs.Count - input));
        }
        catch (LtxException error)
        {
            throw error.In(NameOf(input));
        }
    }

    private string NameOf(int input) => LtxFormat.FileName(_inputs[input].Header.MinTxId, _inputs[input].Header.MaxTxId);
}
