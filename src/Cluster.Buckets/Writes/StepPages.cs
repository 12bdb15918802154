namespace Cluster.Buckets.Writes;

/// <summary>A state between two writes of a group: the commit before it, with the pages that its <see cref="GroupSteps"/> change.</summary>
internal sealed class StepPages : IPageReader
{
    private readonly IPageReader _committed;
    private readonly Dictionary<int, Page> _changed;

    /// <param name="before">The commit before the group, or the state after the previous step. It stays as it is.</param>
    public StepPages(IPageReader before, byte[] step)
    {
        var previous = before as StepPages;
        _committed = previous?._committed ?? before;
        _changed = new(previous?._changed ?? []);
        GroupSteps.Apply(step, _committed, _changed);
    }

    public int PageCount => new MetaPage(_changed[0]).PageCount;

    public Page Read(int id, byte[]? scratch = null) => _changed.TryGetValue(id, out var page) ? page : _committed.Read(id, scratch);
}
