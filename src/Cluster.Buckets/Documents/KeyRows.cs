using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>
/// Yields the rows of an index on several fields: one key per field. Fields that pass through one array take their keys from the same
/// element. All others are combined in every way.
/// </summary>
internal sealed class KeyRows
{
    private const int RowsMax = 100_000;

    private readonly StoredIndex _index;
    private readonly FieldGroups<KeyRows> _fields;

    public KeyRows(StoredIndex index, IEnumerable<(int Column, OrderedField Field)> fields) =>
        (_index, _fields) = (index, new(fields, sharesArrays: index.Version != KeyVersion.First, below => new KeyRows(index, below)));

    /// <summary>The path up to the first place where it may fan out over an array; null if there is none.</summary>
    public static string? ParentOf(FieldPath path) =>
        Array.FindIndex(path.Names, 1, name => !name.All(char.IsAsciiDigit)) is > 0 and var end
            ? string.Join('.', path.Names[..end])
            : null;

    /// <summary>At least one row. The columns of other fields are null.</summary>
    public List<byte[]?[]> Of(RawValue root, ref IndexTraits traits)
    {
        List<byte[]?[]> rows = [new byte[]?[_index.Fields.Length]];
        List<byte[]> keys = [];
        foreach (var (column, field) in _fields.Single)
        {
            field.GetKeys(root, keys, _index.Version);
            byte[]? missing = keys.Find(OrderedField.IsMissing);
            StoredIndex.ShortenPresent(keys);
            if (missing is not null) keys.Add(missing);
            int count = Repeat(rows, keys.Count);
            for (int i = 0; i < rows.Count; i++) rows[i][column] = keys[i / count];
        }

        foreach (var (parent, below) in _fields.Shared)
        {
            var elements = new Elements(below);
            parent.Any(root, elements);
            traits |= elements.Traits;
            int count = Repeat(rows, elements.Rows.Count);
            for (int i = 0; i < rows.Count; i++)
                for (int column = 0; column < rows[i].Length; column++) rows[i][column] ??= elements.Rows[i / count][column];
        }

        return rows;
    }

    /// <summary>Returns the former number of rows.</summary>
    private int Repeat(List<byte[]?[]> rows, int times)
    {
        int count = rows.Count;
        CheckCount((long)count * times);
        for (int i = count; i < count * times; i++) rows.Add([.. rows[i - count]]);
        return count;
    }

    private void CheckCount(long rows)
    {
        if (rows <= RowsMax) return;
        throw BucketException.Invalid($"the arrays of a document yield more than {RowsMax} keys for the index {_index.Name}{_index.Hint}");
    }

    private sealed class Elements(KeyRows below) : IValueTest
    {
        public readonly List<byte[]?[]> Rows = [];
        public IndexTraits Traits;

        public bool Accepts(RawValue value)
        {
            if (value.Type == BsonType.Array)
            {
                foreach (var element in value)
                    if (element.Type == BsonType.Document) Add(element);
            }

            if (Rows.Count == 0) Add(value);
            return false;
        }

        private void Add(RawValue element)
        {
            if (Rows.Count > 0) Traits |= IndexTraits.SharedArrays;
            Rows.AddRange(below.Of(element, ref Traits));
            below.CheckCount(Rows.Count);
        }
    }
}
