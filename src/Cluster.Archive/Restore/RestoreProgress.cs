namespace Cluster.Archive.Restore;

/// <summary>Counts archived bytes, each object once, whichever shards use it. Any thread.</summary>
internal sealed class RestoreProgress(Action<long, long>? tell)
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _expected = new(StringComparer.Ordinal);
    private readonly HashSet<string> _used = new(StringComparer.Ordinal);
    private long _total;

    public long Done { get; private set; }

    public void Expect(ShardRestorePlan plan)
    {
        lock (_gate)
        {
            if (plan.Start.Start is { } snapshot)
                Expect(snapshot);
            foreach (var step in plan.Steps)
                Expect(step.Object);
        }
    }

    public void Used(ArchiveObject value)
    {
        lock (_gate)
        {
            // An object from a fallback chain is not in the total yet.
            Expect(value);
            if (!_used.Add(value.Name))
                return;
            Done += value.StoredBytes;
            tell?.Invoke(Done, _total);
        }
    }

    private void Expect(ArchiveObject value) => _total += _expected.Add(value.Name) ? value.StoredBytes : 0;
}
