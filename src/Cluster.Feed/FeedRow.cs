using System.Text;

namespace Cluster.Feed;

/// <summary>A row of a table, with the values that SQLite stores: null, long, double, string or byte[].</summary>
public sealed class FeedRow
{
    private readonly string[] _columns;
    private readonly object?[] _values;

    /// <param name="values">A text that is not valid UTF-8 is an <see cref="InvalidText"/>.</param>
    internal FeedRow(string[] columns, string[] primaryKey, object?[] values)
    {
        _columns = columns;
        _values = values;
        PrimaryKey = primaryKey;
    }

    /// <summary>In the table's order, without virtual generated columns. Rows share this list while their table stays the same.</summary>
    public IReadOnlyList<string> Columns => _columns;

    /// <summary>The columns of the primary key, in its order.</summary>
    public IReadOnlyList<string> PrimaryKey { get; }

    /// <summary>A text that is not valid UTF-8 has U+FFFD for the invalid bytes.</summary>
    public object? this[int column] => _values[column] is InvalidText text ? Encoding.UTF8.GetString(text.Bytes) : _values[column];

    /// <exception cref="KeyNotFoundException">The row has no such column.</exception>
    public object? this[string column] =>
        IndexOf(column) is >= 0 and var index ? this[index] : throw new KeyNotFoundException($"The row has no column {column}.");

    /// <summary>-1 if the row has no such column. The case of a name does not matter.</summary>
    public int IndexOf(string column) => Array.IndexOf(_columns, column) is >= 0 and var index
        ? index
        : Array.FindIndex(_columns, name => name.Equals(column, StringComparison.OrdinalIgnoreCase));

    /// <summary>The stored bytes of a text, also if they are not valid UTF-8, or those of a blob. Null for any other value.</summary>
    public byte[]? GetBytes(int column) => _values[column] switch
    {
        InvalidText text => text.Bytes,
        string text => Encoding.UTF8.GetBytes(text),
        var other => other as byte[],
    };

    /// <summary>Each column with its value.</summary>
    public override string ToString() => string.Join(", ", _columns.Select((name, column) =>
        FormattableString.Invariant($"{name}={(this[column] is byte[] blob ? $"x'{Convert.ToHexString(blob)}'" : this[column])}")));

    internal sealed record InvalidText(byte[] Bytes);
}
