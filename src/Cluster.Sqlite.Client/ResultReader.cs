using System.Collections;
using System.Data;
using System.Data.Common;

namespace Cluster.Sqlite.Client;

/// <summary>Reads results that have arrived whole, so no failover can interrupt it. Its session keeps its snapshot.</summary>
internal sealed class ResultReader(
    List<StatementResult> results, ClusterSqliteConnection connection, Session session, bool closesConnection) : DbDataReader
{
    private readonly List<StatementResult> _sets = results.FindAll(result => result.Columns.Length > 0);
    private readonly Dictionary<int, Type> _seenTypes = [];
    private object? _snapshot;
    private (object Stored, object Value) _converted;
    private int _set;
    private IEnumerator<object[]>? _rows;
    private object[]? _first;
    private object[]? _row;
    private bool _isClosed;

    public override int Depth => 0;

    public override bool IsClosed => _isClosed;

    public override int FieldCount => Current?.Columns.Length ?? 0;

    public override bool HasRows => !_isClosed && First is not null;

    public override int RecordsAffected => ChangesOf(results);

    public List<StatementResult> Results => results;

    private StatementResult? Current =>
        _isClosed ? throw new InvalidOperationException("The reader is closed.") : _set < _sets.Count ? _sets[_set] : null;

    private StatementResult Set => Current ?? throw new InvalidOperationException("The reader has no result.");

    private object[] Row => Current is not null && _row is { } row ? row : throw new InvalidOperationException("The reader is on no row.");

    private object[]? First => _first ??= Current?.Rows.FirstOrDefault();

    public override object this[int ordinal] => GetValue(ordinal);

    public override object this[string name] => GetValue(GetOrdinal(name));

    /// <summary>As on a file, it lasts from the start of a result until a Read finds no more rows.</summary>
    public ResultReader BeginSnapshot()
    {
        if (Current?.Snapshot is { } name && connection.State == ConnectionState.Open) _snapshot = session.BeginReader(name);
        return this;
    }

    public void EndSnapshot()
    {
        if (Interlocked.Exchange(ref _snapshot, null) is { } reader) session.EndReader(reader);
    }

    public override bool Read()
    {
        if (Current is { } set && (_row = (_rows ??= set.Rows.GetEnumerator()).MoveNext() ? _rows.Current : null) is not null) return true;
        EndSnapshot();
        return false;
    }

    public override Task<bool> ReadAsync(CancellationToken cancellationToken) => base.ReadAsync(UnlessWritten(cancellationToken));

    public override Task<bool> NextResultAsync(CancellationToken cancellationToken) =>
        base.NextResultAsync(UnlessWritten(cancellationToken));

    public override bool NextResult()
    {
        (_set, _rows, _first, _row) = (_set + 1, null, null, null);
        _seenTypes.Clear();
        EndSnapshot();
        BeginSnapshot();
        return Current is not null;
    }

    public override void Close()
    {
        if (_isClosed) return;
        _isClosed = true;
        EndSnapshot();
        results.ForEach(result => result.Buffer?.Dispose());
        if (closesConnection) connection.Close();
    }

    public override IEnumerator GetEnumerator() => new DbEnumerator(this);

    public override string GetName(int ordinal) => At(Set.Columns, ordinal).Name;

    public override int GetOrdinal(string name)
    {
        var columns = Set.Columns;
        if (Array.FindLastIndex(columns, column => column.Name == name) is >= 0 and var exact) return exact;
        var similar = columns.Select(column => column.Name).Where(other => other.Equals(name, StringComparison.OrdinalIgnoreCase));
        return similar.Distinct().ToArray() switch
        {
            [var only] => GetOrdinal(only),
            [] => throw new ArgumentOutOfRangeException(nameof(name), name, "The result has no such column."),
            _ => throw new InvalidOperationException($"Several columns differ from {name} only in case."),
        };
    }

    public override string GetDataTypeName(int ordinal) => At(Set.Columns, ordinal).DeclaredType?.Split('(')[0]
        ?? Peek(ordinal) switch { long => "INTEGER", double => "REAL", string => "TEXT", _ => "BLOB" };

    public override Type GetFieldType(int ordinal) => Peek(ordinal) is not DBNull and var value
        ? _seenTypes[ordinal] = value.GetType()
        : _seenTypes.GetValueOrDefault(ordinal) ?? SchemaTable.AffinityOf(GetDataTypeName(ordinal));

    public override object GetValue(int ordinal) => Plain(At(Row, ordinal));

    public override int GetValues(object[] values)
    {
        int count = Math.Min(values.Length, Row.Length);
        for (int i = 0; i < count; i++) values[i] = GetValue(i);
        return count;
    }

    public override bool IsDBNull(int ordinal) => GetValue(ordinal) is DBNull;

    public override T GetFieldValue<T>(int ordinal)
    {
        if (typeof(T) == typeof(Stream)) return (T)(object)GetStream(ordinal);
        if (typeof(T) == typeof(TextReader)) return (T)(object)GetTextReader(ordinal);
        if (typeof(T) == typeof(byte[]) && At(Row, ordinal) is RawText text) return (T)(object)text.Bytes;
        object value = GetValue(ordinal);
        return value is DBNull && value is not T
            ? throw new InvalidOperationException($"Column {ordinal}, {GetName(ordinal)}, is NULL. Ask IsDBNull first.")
            : StoredValues.As<T>(value);
    }

    public override bool GetBoolean(int ordinal) => GetInt64(ordinal) is not 0;

    public override byte GetByte(int ordinal) => byte.CreateChecked(GetInt64(ordinal));

    public override short GetInt16(int ordinal) => short.CreateChecked(GetInt64(ordinal));

    public override int GetInt32(int ordinal) => int.CreateChecked(GetInt64(ordinal));

    public override long GetInt64(int ordinal) => GetFieldValue<long>(ordinal);

    public override float GetFloat(int ordinal) => (float)GetDouble(ordinal);

    public override double GetDouble(int ordinal) => GetFieldValue<double>(ordinal);

    public override decimal GetDecimal(int ordinal) => GetFieldValue<decimal>(ordinal);

    public override char GetChar(int ordinal) => GetFieldValue<char>(ordinal);

    public override string GetString(int ordinal) => GetFieldValue<string>(ordinal);

    public override DateTime GetDateTime(int ordinal) => GetFieldValue<DateTime>(ordinal);

    public override Guid GetGuid(int ordinal) => GetFieldValue<Guid>(ordinal);

    public override Stream GetStream(int ordinal) => new MemoryStream(GetFieldValue<byte[]>(ordinal), writable: false);

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length) =>
        CopyPart(ConvertOnce<byte[]>(ordinal), dataOffset, buffer, bufferOffset, length);

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        CopyPart(ConvertOnce<string>(ordinal).AsSpan(), dataOffset, buffer, bufferOffset, length);

    public override DataTable GetSchemaTable() => new SchemaTable(Set, connection).Build(GetDataTypeName);

    public static object Plain(object value) => value is RawText raw ? raw.Text : value;

    public static int ChangesOf(IEnumerable<StatementResult> results) =>
        results.Any(result => result.Changes is not null) ? int.CreateSaturating(results.Sum(result => result.Changes ?? 0)) : -1;

    private static T At<T>(T[] items, int ordinal) =>
        (uint)ordinal < items.Length ? items[ordinal] : throw new ArgumentOutOfRangeException(nameof(ordinal), ordinal, "No such column.");

    private static int CopyPart<T>(ReadOnlySpan<T> whole, long from, T[]? buffer, int to, int length)
    {
        if (buffer is null) return whole.Length;
        var rest = whole[(int)Math.Min(from, whole.Length)..];
        length = Math.Min(length, rest.Length);
        rest[..length].CopyTo(buffer.AsSpan(to));
        return length;
    }

    /// <summary>A write may have committed already, so it is too late to report it as cancelled.</summary>
    private CancellationToken UnlessWritten(CancellationToken cancellation) =>
        cancellation.IsCancellationRequested && RecordsAffected >= 0 ? default : cancellation;

    /// <summary>For a value that is read in many parts.</summary>
    private T ConvertOnce<T>(int ordinal)
        where T : class
    {
        object stored = GetValue(ordinal);
        if (_converted.Stored != stored || _converted.Value is not T) _converted = (stored, GetFieldValue<T>(ordinal));
        return (T)_converted.Value;
    }

    /// <summary>Before the first Read, types are those of the first row.</summary>
    private object Peek(int ordinal) => (_rows is null ? First : _row) is { } row ? Plain(At(row, ordinal)) : DBNull.Value;
}
