namespace Cluster.Storage.Integrity;

/// <summary>The known damage of one replica's files. It may outlive an opening of the store. Any thread.</summary>
/// <param name="changed">Called on any thread when a range is found, ends, or can be read again. It must not block.</param>
internal sealed class DamageList(Action? changed = null)
{
    private readonly Lock _gate = new();
    private DamagedRange[] _ranges = [];
    private long _found;

    /// <summary>In the order in which they were found.</summary>
    public IReadOnlyList<DamagedRange> Ranges => Volatile.Read(ref _ranges);

    /// <summary>The number of damaged ranges and small files that were ever found.</summary>
    public long Found => Interlocked.Read(ref _found);

    /// <summary>A file that the scrub could not check or put back, and why. It stays until a whole pass has no such failure.</summary>
    public string? Unchecked { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Ends an attempt that has not repaired the range.</summary>
    public void GiveUp(DamagedRange range)
    {
        range.IsGivenUp = true;
        Advance(range);
    }

    /// <summary>The range in which that record is lost for good, unless its own batch is intact.</summary>
    internal DamagedRange? LossAt(Lsn record) =>
        Ranges.FirstOrDefault(range => range.EndsLog && range.Extent.First <= record && record < range.Rest.First);

    internal void CountFound(long count = 1) => Interlocked.Add(ref _found, count);

    internal void Add(DamagedRange range)
    {
        lock (_gate)
            Volatile.Write(ref _ranges, [.. _ranges, range]);
        CountFound();
        changed?.Invoke();
    }

    internal void Remove(DamagedRange range)
    {
        lock (_gate)
            Volatile.Write(ref _ranges, Array.FindAll(_ranges, other => other != range));
        range.Extent.Damage = null;
        Advance(range);
    }

    /// <summary>Removes the file's ranges that end after that offset.</summary>
    internal void Withdraw(CheckedFile file, long from)
    {
        foreach (var range in Volatile.Read(ref _ranges))
        {
            if (range.File == file && range.Extent.End > from)
                Remove(range);
        }
    }

    internal void Advance(DamagedRange range)
    {
        range.Advance();
        changed?.Invoke();
    }
}
