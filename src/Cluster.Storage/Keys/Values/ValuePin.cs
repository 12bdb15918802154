using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log;

namespace Cluster.Storage.Keys.Values;

/// <summary>
/// Keeps a value readable until disposed, even if its record is superseded, merged or released. Only a truncation can remove it, and never
/// if it is committed. Any thread, one at a time.
/// </summary>
internal sealed class ValuePin : IDisposable
{
    private readonly ShardLog _log;
    private Segment? _segment;
    private DataFile? _data;

    private ValuePin(ShardLog log, Segment? segment, DataFile? data)
    {
        _log = log;
        _segment = segment;
        _data = data;
    }

    /// <summary>Returns null if the location is gone; look the key up again.</summary>
    internal static ValuePin? TryTake(ShardLog log, DataFileTable data, ValueLocation location)
    {
        var file = ValueFiles.IsData(location) ? data.Acquire(location.File) : null;
        var segment = ValueFiles.IsData(location) ? null : log.AcquireSegment((int)location.File);
        return file is null && segment is null ? null : new ValuePin(log, segment, file);
    }

    /// <summary>Copies part of any operation in the pinned file. Returns false if its record was truncated. Blocks.</summary>
    internal bool TryRead(ValueLocation location, int offset, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)(offset + destination.Length), (uint)location.Length, nameof(offset));
        if (_data is { } data)
            return data.Checked.TryRead(location.Offset + (long)offset, destination);
        ObjectDisposedException.ThrowIf(_segment is null, this);
        return _log.TryReadFromBuffer(new RecordLocation((int)location.File, location.Offset, location.Length), offset, destination)
            || (location.Offset + (long)location.Length <= _segment.WrittenBytes
                && _segment.Checked.TryRead(location.Offset + (long)offset, destination));
    }

    /// <summary>Copies any range of the pinned file, but not from the log's buffer. False if it is not written yet. Blocks.</summary>
    internal bool TryReadFile(long offset, Span<byte> destination) => _data is { } data
        ? data.Checked.TryRead(offset, destination)
        : offset + destination.Length <= _segment!.WrittenBytes && _segment.Checked.TryRead(offset, destination);

    /// <summary>Starts to read the operation, so that several reads overlap. It may block, and never fails.</summary>
    internal void Prefetch(ValueLocation location) => (_data?.Checked ?? _segment!.Checked).Prefetch(location.Offset, location.Length);

    public void Dispose()
    {
        _segment?.Release();
        _data?.Release();
        _segment = null;
        _data = null;
    }
}
