namespace Cluster.Storage.Slots;

/// <summary>
/// Tracks runs of the log that hold only slot advances and time records. A slot that has passed only such records is not advanced, or each
/// advance would trigger the next. Only recent runs are kept. Forgetting one, by age or on restart, costs one extra record. Owner only.
/// </summary>
internal sealed class QuietRecords
{
    private const int RunsMax = 16;

    private readonly List<(Lsn First, Lsn Last)> _runs = [];

    public void Add(Lsn lsn)
    {
        if (_runs.Count > 0 && _runs[^1].Last.Next == lsn)
        {
            _runs[^1] = (_runs[^1].First, lsn);
            return;
        }

        if (_runs.Count == RunsMax)
            _runs.RemoveAt(0);
        _runs.Add((lsn, lsn));
    }

    /// <summary>Whether all records from <paramref name="first"/> to <paramref name="last"/>, inclusive, are quiet.</summary>
    public bool AreAll(Lsn first, Lsn last)
    {
        if (first > last)
            return true;
        for (var i = _runs.Count - 1; i >= 0 && _runs[i].Last >= first; i--)
        {
            if (_runs[i].First <= first)
                return last <= _runs[i].Last;
        }

        return false;
    }

    public void TruncateAfter(Lsn keep)
    {
        while (_runs.Count > 0 && _runs[^1].Last > keep)
        {
            var first = _runs[^1].First;
            _runs.RemoveAt(_runs.Count - 1);
            if (first <= keep)
                _runs.Add((first, keep));
        }
    }
}
