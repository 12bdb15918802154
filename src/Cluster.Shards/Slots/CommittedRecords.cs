using Cluster.Platform.Memory;

namespace Cluster.Shards.Slots;

/// <summary>The reply to <see cref="ReadRecords"/>. Its buffer is pooled: dispose it exactly once after use.</summary>
internal sealed class CommittedRecords(int shard, ReadVerdict verdict, Lsn after, object? tag) : IDisposable
{
    private byte[]? _bytes;
    private int _length;

    public int Shard => shard;

    public ReadVerdict Verdict => verdict;

    /// <summary>The position in the request.</summary>
    public Lsn After { get; } = after;

    public object? Tag => tag;

    /// <summary>The newest record in it; <see cref="After"/> if there is none.</summary>
    public Lsn Last { get; private set; } = after;

    /// <summary>Everything up to here was committed when this was read.</summary>
    public Lsn Commit { get; init; }

    /// <summary>Cluster time minus the time of day at the read, µs.</summary>
    public long ExpiryOffset { get; init; }

    /// <summary>The oldest record in this replica's log.</summary>
    public Lsn First { get; init; }

    /// <summary>The encoded records from After + 1 to Last, concatenated. Parse them with <see cref="RecordView.TryParse"/>.</summary>
    public ReadOnlyMemory<byte> Bytes => _bytes.AsMemory(0, _length);

    internal int Length => _length;

    /// <summary>That of the record at <see cref="After"/>. None if this replica does not know it.</summary>
    internal Term AfterTerm { get; init; }

    /// <summary>If the shard is sealed: no later record changes a key.</summary>
    internal Lsn? End { get; init; }

    /// <summary>Those of the shard. A flush of the whole shard concerns no other databases.</summary>
    internal KeyRange Keys { get; set; } = KeyRange.All;

    /// <summary>How many the cluster has.</summary>
    internal int Databases { get; set; } = DatabaseTable.Usual;

    /// <summary>Gets a permit back with the buffer.</summary>
    internal SemaphoreSlim? Turn { get; set; }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _bytes, null) is not { } bytes)
            return;
        LargeArrays.Return(bytes);
        Turn?.Release();
    }

    internal void Add(in RecordView record, int bytesExpected)
    {
        var bytes = record.Bytes;
        if (_bytes is null || _bytes.Length - _length < bytes.Length)
        {
            var larger = LargeArrays.Rent(Math.Max(_length + bytes.Length, bytesExpected));
            Bytes.Span.CopyTo(larger);
            if (_bytes is not null)
                LargeArrays.Return(_bytes);
            _bytes = larger;
        }

        bytes.CopyTo(_bytes.AsSpan(_length));
        _length += bytes.Length;
        Last = record.Lsn;
    }
}
