using System.Data;
using System.Data.Common;

namespace Cluster.Sqlite.Client;

/// <summary>Describes a result as Microsoft.Data.Sqlite does, except where a DataTable would then change values or drop rows.</summary>
internal sealed class SchemaTable(StatementResult result, ClusterSqliteConnection connection)
{
    /// <summary>Keys are compared in memory.</summary>
    private const int ComparedRowsMax = 100_000;

    public static Type AffinityOf(string typeName)
    {
        bool Has(params string[] parts) => parts.Any(part => typeName.Contains(part, StringComparison.OrdinalIgnoreCase));
        return Has("INT") ? typeof(long)
            : Has("CHAR", "CLOB", "TEXT") ? typeof(string)
            : Has("BLOB") ? typeof(byte[])
            : Has("REAL", "FLOA", "DOUB") ? typeof(double)
            : typeof(string);
    }

    public DataTable Build(Func<int, string> typeName)
    {
        var table = new DataTable("SchemaTable");
        table.Columns.Add(SchemaTableColumn.ColumnName, typeof(string));
        table.Columns.Add(SchemaTableColumn.ColumnOrdinal, typeof(int));
        table.Columns.Add(SchemaTableColumn.ColumnSize, typeof(int));
        table.Columns.Add(SchemaTableColumn.DataType, typeof(Type));
        table.Columns.Add("DataTypeName", typeof(string));
        table.Columns.Add(SchemaTableColumn.AllowDBNull, typeof(bool));
        table.Columns.Add(SchemaTableColumn.BaseTableName, typeof(string));
        table.Columns.Add(SchemaTableColumn.BaseColumnName, typeof(string));
        table.Columns.Add(SchemaTableColumn.IsKey, typeof(bool));
        var keys = Keys();
        foreach (var (i, column) in result.Columns.Index())
        {
            var type = CommonType(i) ?? AffinityOf(typeName(i));
            bool allowsNull = !keys.GetValueOrDefault(i) || column.Name != column.Origin;
            table.Rows.Add(column.Name, i, -1, type, typeName(i), allowsNull, column.Table, column.Origin, keys.ContainsKey(i));
        }

        return table;
    }

    /// <summary>The columns of primary keys, and whether each is NOT NULL. None if rows lack or repeat them, as in a join.</summary>
    private Dictionary<int, bool> Keys()
    {
        var keys = new Dictionary<int, bool>();
        foreach (var table in result.Columns.Index().Where(column => column.Item.Table is not null).GroupBy(column => column.Item.Table!))
            foreach (var key in Ask($"SELECT name, [notnull] FROM pragma_table_info('{table.Key.Replace("'", "''")}') WHERE pk"))
                foreach (var column in table.Where(column => key[0].Equals(column.Item.Origin))) keys[column.Index] = key[1] is 1L;

        var seen = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        return result.Rows.Take(ComparedRowsMax).Select(row => keys.Keys.Select(i => row[i] is byte[] b ? Convert.ToHexString(b) : row[i]))
            .All(key => !key.Contains(DBNull.Value) && seen.Add(string.Join('\0', key))) ? keys : [];
    }

    /// <summary>A DataTable converts each value to this type. A NUMERIC column has 10.00 as an integer, and 10.75 as a real.</summary>
    private Type? CommonType(int ordinal)
    {
        const long exactMax = 1L << 53;
        var values = result.Rows.Select(row => ResultReader.Plain(row[ordinal])).Where(value => value is not DBNull);
        return values.Select(value => value.GetType()).Distinct().ToArray() switch
        {
            [] => MostFrequentType(result.Columns[ordinal]),
            [var only] => only,
            _ => values.All(value => value is double or (>= -exactMax and <= exactMax)) ? typeof(double) : typeof(object),
        };
    }

    private Type? MostFrequentType(Column column)
    {
        if (column is not { Table: { } table, Origin: { } origin }) return null;
        string name = SqlText.Quote(origin);
        return Ask($"SELECT {name} FROM {SqlText.Quote(table)} WHERE {name} NOTNULL GROUP BY typeof({name}) ORDER BY count() DESC LIMIT 1")
            .Select(row => ResultReader.Plain(row[0]).GetType()).FirstOrDefault();
    }

    private IEnumerable<object[]> Ask(string sql)
    {
        try
        {
            return connection.State == ConnectionState.Open ? connection.Ask(sql) : [];
        }
        catch (ClusterSqliteException error) when (error.SqliteErrorCode == SQLitePCL.raw.SQLITE_ERROR)
        {
            return []; // A later statement has dropped the table.
        }
    }
}
