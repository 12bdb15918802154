using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Log;

namespace Cluster.Storage.Keys.Values;

/// <summary>Routes a value read to a log segment or a data file, by file number. Any thread.</summary>
internal sealed class ValueFiles(ShardLog log, DataFileTable data)
{
    /// <summary>
    /// Copies part of an operation from memory or disk. May block. Returns false if the location is gone; look the key up again.
    /// </summary>
    public bool TryRead(ValueLocation location, int offset, Span<byte> destination) =>
        IsData(location) ? TryReadData(location, offset, destination, mayBlock: true) : log.TryReadAt(InLog(location), offset, destination);

    /// <summary>
    /// As <see cref="TryRead"/>, but false if neither this process nor the operating system has it in memory. Never blocks.
    /// </summary>
    public bool TryReadFromMemory(ValueLocation location, int offset, Span<byte> destination) =>
        IsData(location)
            ? TryReadData(location, offset, destination, mayBlock: false)
            : log.TryReadFromMemory(InLog(location), offset, destination);

    private bool TryReadData(ValueLocation location, int offset, Span<byte> destination, bool mayBlock)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)(offset + destination.Length), (uint)location.Length, nameof(offset));
        var file = data.Acquire(location.File);
        if (file is null)
            return false;
        try
        {
            var at = location.Offset + (long)offset;
            return mayBlock ? file.Checked.TryRead(at, destination) : file.Checked.TryReadCached(at, destination);
        }
        finally
        {
            file.Release();
        }
    }

    /// <summary>Returns null if the location is gone; look the key up again.</summary>
    public ValuePin? TryPin(ValueLocation location) => ValuePin.TryTake(log, data, location);

    public static bool IsData(ValueLocation location) => (location.File & DataFile.NumberFlag) != 0;

    private static RecordLocation InLog(ValueLocation location) => new((int)location.File, location.Offset, location.Length);
}
