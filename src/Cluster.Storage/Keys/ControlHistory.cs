namespace Cluster.Storage.Keys;

/// <summary>
/// The newest committed record of one control kind and the pending ones after it, so that a truncation can restore an older one. These
/// records are rare, so allocation does not matter.
/// </summary>
internal sealed class ControlHistory(RecordKind kind)
{
    /// <summary>A snapshot ends a little before the commit LSN and needs the record that was newest there.</summary>
    private const int OlderMax = 16;

    private readonly List<ControlRecord> _pending = [];
    private readonly List<ControlRecord> _older = [];
    private bool _forgot;

    public ControlRecord? Committed { get; private set; }

    /// <summary>Takes effect when it is appended, not when it commits (R9).</summary>
    public ControlRecord? Last => WholeAt(_pending.Count - 1);

    public void Add(in RecordView record)
    {
        Invariant.Check(record.Kind == kind, "a history holds one kind of record");
        _pending.Add(new ControlRecord(kind, record.Lsn, record.Term, record.Timestamp, record.Payload.ToArray()));
    }

    public void Add(ControlRecord record) => _pending.Add(record);

    public void CommitThrough(Lsn commit)
    {
        var count = 0;
        while (count < _pending.Count && _pending[count].Lsn <= commit)
            count++;

        // A store that opens commits thousands at once. Only those that stay are made whole.
        for (int first = Math.Max(0, count - OlderMax - 2), next = first; next < count; next++)
        {
            var whole = next == first ? WholeAt(first) : _pending[next].After(Committed);
            if (Committed is not null)
                _older.Add(Committed);
            Committed = whole;
        }

        if (count > 0)
            _pending.RemoveRange(0, count);
        if (_older.Count <= OlderMax)
            return;
        _older.RemoveRange(0, _older.Count - OlderMax);
        _forgot = true;
    }

    /// <summary>Copies the newest committed records for later use on another thread.</summary>
    public ControlTail Tail() => new(Committed is null ? [] : [.. _older, Committed], !_forgot);

    public void TruncateAfter(Lsn keep)
    {
        while (_pending.Count > 0 && _pending[^1].Lsn > keep)
            _pending.RemoveAt(_pending.Count - 1);
    }

    /// <summary>The pending record of that index, or for -1 the committed one.</summary>
    private ControlRecord? WholeAt(int index)
    {
        var start = index;
        while (start >= 0 && _pending[start].IsDelta)
            start--;
        var whole = start >= 0 ? _pending[start] : Committed;
        while (start < index)
            whole = _pending[++start].After(whole);
        return whole;
    }
}
