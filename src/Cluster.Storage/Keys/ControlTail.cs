namespace Cluster.Storage.Keys;

/// <summary>The newest committed records of one control kind at some moment, oldest first. Immutable.</summary>
internal sealed class ControlTail(ControlRecord[] records, bool complete)
{
    /// <summary>
    /// Finds the newest record at or below <paramref name="lsn"/>, or null. Returns false if this tail does not reach back that far.
    /// </summary>
    public bool TryAt(Lsn lsn, out ControlRecord? record)
    {
        record = null;
        foreach (var candidate in records)
        {
            if (candidate.Lsn > lsn)
                break;
            record = candidate;
        }

        return record is not null || complete;
    }
}
