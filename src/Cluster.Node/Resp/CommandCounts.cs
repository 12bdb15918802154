namespace Cluster.Node.Resp;

/// <summary>Calls by command. Each connection counts for itself, so the path of a command shares no counter. One writer.</summary>
internal sealed class CommandCounts
{
    private readonly (long Calls, long Rejected)[] _counts = new (long, long)[CommandTable.All.Length];

    public ref (long Calls, long Rejected) this[CommandSpec spec] => ref _counts[spec.Number];

    /// <param name="factor">-1 subtracts.</param>
    public void Add(CommandCounts other, int factor = 1)
    {
        for (int i = 0; i < _counts.Length; i++)
        {
            _counts[i].Calls += factor * other._counts[i].Calls;
            _counts[i].Rejected += factor * other._counts[i].Rejected;
        }
    }
}
