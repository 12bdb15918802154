using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Finds the keys by which a document sorts: the first in the order. Fields of one array take them from one element.</summary>
internal sealed class SortKeys(int columns, IEnumerable<(int Column, OrderedField Field)> fields)
{
    private readonly List<byte[]> _keys = [];

    private readonly FieldGroups<SortKeys> _fields = new(fields, sharesArrays: true, below => new SortKeys(columns, below));

    /// <summary>The columns of other fields are null.</summary>
    public byte[]?[] Of(RawValue root)
    {
        var row = new byte[]?[columns];
        foreach (var (column, field) in _fields.Single)
        {
            field.GetKeys(root, _keys);
            row[column] = _keys.Min(KeyOrder.Ascending);
        }

        foreach (var (parent, below) in _fields.Shared)
        {
            var first = new FirstElement(below);
            parent.Any(root, first);
            for (int column = 0; column < columns; column++) row[column] ??= first.Row![column];
        }

        return row;
    }

    private sealed class FirstElement(SortKeys below) : IValueTest
    {
        public byte[]?[]? Row { get; private set; }

        public bool Accepts(RawValue value)
        {
            if (value.Type == BsonType.Array)
            {
                foreach (var element in value)
                {
                    if (element.Type != BsonType.Document) continue;
                    var row = below.Of(element);
                    if (Row is null || row.Zip(Row, (a, b) => a.AsSpan().SequenceCompareTo(b)).FirstOrDefault(order => order != 0) < 0)
                        Row = row;
                }
            }

            Row ??= below.Of(value);
            return false;
        }
    }
}
