namespace Cluster.Shards.Replica;

/// <summary>
/// Samples where this replica's log ended over time, to give the age of the oldest record that another replica lacks. Followers sample too,
/// so a lag survives a leader change. When it is full, the older half is thinned out.
/// </summary>
internal sealed class HeadHistory
{
    private const int Entries = 64;

    // Ascending in both. At: when the log was last seen to end there.
    private readonly (long Lsn, long At)[] _heads = new (long, long)[Entries];
    private int _count;

    // When the oldest entry was first seen. A replica that lacks it has lagged at least since then.
    private long _since;

    public void Note(long head, long now)
    {
        // Truncated records do not count as lag.
        while (_count > 0 && _heads[_count - 1].Lsn > head) _count--;
        if (_count == 0) _since = now;
        // An unchanged head keeps only its newest time.
        if (_count > 0 && _heads[_count - 1].Lsn == head)
        {
            _heads[_count - 1].At = now;
            return;
        }

        if (_count == Entries) Thin();
        _heads[_count++] = (head, now);
    }

    /// <summary>After parking: the newest head was current until now.</summary>
    public void Resume(long now)
    {
        if (_count > 0) _heads[_count - 1].At = now;
    }

    /// <summary>The age in µs of the first record after <paramref name="applied"/>, to the sampling interval; 0 if there is none.</summary>
    public long LagMicros(long applied, long now)
    {
        if (_count == 0 || applied >= _heads[_count - 1].Lsn) return 0;
        for (int i = _count - 1; i >= 0; i--)
            if (_heads[i].Lsn <= applied) return Math.Max(0, now - _heads[i].At);
        return Math.Max(0, now - _since);
    }

    private void Thin()
    {
        int kept = 0;
        for (int i = 0; i < Entries; i++)
            if (i % 2 == 0 || i >= Entries / 2) _heads[kept++] = _heads[i];
        _count = kept;
    }
}
