using System.Buffers.Binary;
using Cluster.Storage.Log.Reading;

namespace Cluster.Storage.Store;

/// <summary>
/// Iterates over the committed records of a shard. Never returns a record that could still be truncated. Any thread, one at a time. Blocks
/// on the disk when the position is older than the log buffer.
/// </summary>
internal sealed class CommittedRecordReader : IDisposable
{
    private const int SliceBytes = 256 << 10;

    private readonly ShardStore _store;
    private LogSlice? _slice;
    private Lsn _trusted;
    private Lsn _position;
    private int _range;
    private int _offset;
    private int _length;

    internal CommittedRecordReader(ShardStore store, Lsn after)
    {
        _store = store;
        _position = after;
    }

    /// <summary>The LSN of the current record. Before the first call, the LSN after which reading starts.</summary>
    public Lsn Position => _position;

    /// <summary>Valid until the next call.</summary>
    public RecordView Current => RecordView.FromTrusted(_slice!.Range(_range).Slice(_offset, _length));

    /// <summary>False if no further record is committed yet. Throws <see cref="LogReleasedException"/> if the next one is gone.</summary>
    public bool MoveNext()
    {
        if (_slice == null || _position >= _trusted)
        {
            if (!Load())
                return false;
        }
        else
        {
            _offset += _length;
        }

        while (_offset == _slice!.Range(_range).Length)
        {
            _range++;
            _offset = 0;
        }

        _position = _position.Next;
        var rest = _slice.Range(_range)[_offset..];
        _length = BinaryPrimitives.ReadInt32LittleEndian(rest);
        Invariant.Check(Current.Lsn == _position, "LSNs are consecutive");
        return true;
    }

    public void Dispose()
    {
        _slice?.Dispose();
        _slice = null;
    }

    private bool Load()
    {
        Dispose();
        // Read the commit LSN first. Later records in the slice may be truncated and their LSNs reused.
        var commit = _store.CommitLsn;
        if (_position >= commit)
            return false;
        var outcome = _store.Log.TryRead(_position, SliceBytes, out _slice);
        if (outcome == LogReadOutcome.NotInBuffer)
            outcome = _store.Log.ReadFromDisk(_position, SliceBytes, out _slice);
        if (outcome == LogReadOutcome.Released)
            throw new LogReleasedException(_position.Next, _store.Log.FirstAfter(_position));
        Invariant.Check(outcome == LogReadOutcome.Records && _slice != null, "a committed record can be read");
        _trusted = Lsn.Min(commit, _slice.Last);
        _range = 0;
        _offset = 0;
        _length = 0;
        return true;
    }
}
