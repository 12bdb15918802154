namespace Cluster.Buckets.Documents;

/// <summary>Splits the fields of an index or a sort into those that stand alone and those that may pass through one array.</summary>
internal sealed class FieldGroups<T>
{
    /// <param name="join">Gets the fields of one array, with their paths below it.</param>
    public FieldGroups(
        IEnumerable<(int Column, OrderedField Field)> fields, bool sharesArrays, Func<IEnumerable<(int, OrderedField)>, T> join)
    {
        foreach (var group in fields.GroupBy(entry => sharesArrays ? KeyRows.ParentOf(entry.Field.Path) : null))
        {
            if (group.Key is not { } parent || group.Count() == 1)
            {
                Single.AddRange(group);
                continue;
            }

            var below = group.Select(entry =>
                (entry.Column, entry.Field with { Path = new FieldPath(entry.Field.Path.Text[(parent.Length + 1)..]) }));
            Shared.Add((new FieldPath(parent), join(below)));
        }
    }

    public List<(int Column, OrderedField Field)> Single { get; } = [];

    public List<(FieldPath Parent, T Below)> Shared { get; } = [];
}
