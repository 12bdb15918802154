using Microsoft.Data.Sqlite;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Converts between .NET values and those that SQLite stores: DBNull, long, double, string and byte[]. All but the plainest cases pass
/// through Microsoft.Data.Sqlite on an empty database in memory, so formats, rounding and errors are that provider's.
/// </summary>
internal static class StoredValues
{
    [ThreadStatic]
    private static SqliteCommand? _echo;

    public static object Of(SqliteParameter parameter)
    {
        switch (parameter.Value)
        {
            case null: throw new InvalidOperationException($"The parameter {parameter.ParameterName} has no value. NULL is DBNull.Value.");
            case DBNull or long: return parameter.Value;
            case int number: return (long)number;
            case string text when parameter.Size < 0 || parameter.Size >= text.Length: return text;
            case byte[] bytes when parameter.Size < 0 || parameter.Size >= bytes.Length: return bytes;
        }

        var copy = new SqliteParameter("@v", parameter.Value) { SqliteType = parameter.SqliteType };
        if (parameter.Size > 0 || parameter.Value is string or byte[]) copy.Size = parameter.Size;
        return Echo<object>(copy);
    }

    public static T As<T>(object stored) => stored is T same ? same : Echo<T>(new("@v", stored));

    private static T Echo<T>(SqliteParameter parameter)
    {
        if (_echo is null)
        {
            var connection = new SqliteConnection("Data Source=:memory:");
            connection.Open();
            _echo = new("SELECT @v", connection);
        }

        _echo.Parameters.Clear();
        _echo.Parameters.Add(parameter);
        using var reader = _echo.ExecuteReader();
        reader.Read();
        return reader.GetFieldValue<T>(0);
    }
}
