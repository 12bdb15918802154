using Cluster.Storage.Log.Segments;
using Cluster.Storage.Time;

namespace Cluster.Archive.Layout;

/// <summary>Collects the terms and times of the records that follow a segment header.</summary>
internal sealed class RangeBuilder(SegmentHeader header)
{
    private readonly List<TermStart> _terms = [];
    private readonly List<TimeJump> _jumps = [];
    private readonly List<ExpiryOffsetChange> _expiryOffsets = [];
    private readonly List<ArchivedPhase> _phases = [];
    private long _firstTime;
    private long _lastTime;

    public void Add(in RecordView record)
    {
        if (_terms.Count == 0)
            _firstTime = record.Timestamp;
        else if (record.Timestamp - _lastTime is < 0 or > TimeJump.StepMicrosMax || record.Kind == RecordKind.Clock)
            _jumps.Add(new TimeJump(record.Lsn, _lastTime, record.Timestamp));
        if (record.Kind == RecordKind.Clock && ClockRecord.IsValid(record.Payload))
            _expiryOffsets.Add(new ExpiryOffsetChange(record.Lsn, ClockRecord.Read(record.Payload).ExpiryOffset));
        if (ArchivedPhase.Of(record) is { } mark && (_phases is not [.., var last] || last.Phase != mark.Phase || last.Move != mark.Move))
            _phases.Add(mark);
        if (_terms.Count == 0 || record.Term != _terms[^1].Term)
            _terms.Add(new TermStart(record.Term, record.Lsn));
        _lastTime = record.Timestamp;
    }

    public ArchiveRange Build(Lsn last, List<ArchiveMark> marks, long offset, long bytes) => new()
    {
        Shard = header.Shard,
        First = header.First,
        Last = last,
        Marks = marks,
        TermBefore = header.TermBefore,
        Terms = _terms,
        FirstTime = _firstTime,
        LastTime = _lastTime,
        Jumps = _jumps,
        ExpiryOffsets = _expiryOffsets,
        Phases = _phases,
        Offset = offset,
        Bytes = bytes,
    };
}
