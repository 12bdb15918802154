namespace Cluster.Scenarios.Workloads;

/// <summary>Counts the outcomes of a load's commands.</summary>
internal sealed class LoadCounts
{
    private int _known, _refused, _unknown;

    public int Known => Volatile.Read(ref _known);

    public void AddKnown() => Interlocked.Increment(ref _known);

    public void AddRefused() => Interlocked.Increment(ref _refused);

    public void AddUnknown() => Interlocked.Increment(ref _unknown);

    public void AddTo(Tally tally)
    {
        tally.Add("commands.answered", _known);
        tally.Add("commands.refused", _refused);
        tally.Add("commands.unknown", _unknown);
    }
}
