using System.Data.Common;
using Microsoft.Data.SqlClient;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace Cluster.Node.Verbs.Journals;

/// <summary>The source of a migration, and all that differs between its three engines. It is only read.</summary>
internal sealed class SqlDatabase
{
    public const string PostgreSql = "--postgresql", SqlServer = "--sqlserver", Sqlite = "--sqlite";
    public const string PasswordVariable = "CLUSTER_SOURCE_PASSWORD";

    private const int QuerySecondsMax = 3600;

    private readonly DbProviderFactory _driver;
    private readonly string _connection;
    private readonly CancellationToken _cancellation;

    public SqlDatabase(string engine, string connection, CancellationToken cancellation)
    {
        try
        {
            (_driver, var settings, Name) = Parse(engine, connection.Trim());
            if (engine != Sqlite && Environment.GetEnvironmentVariable(PasswordVariable) is { Length: > 0 } password)
                settings["Password"] = AdminClient.PasswordIn(password);
            (_connection, _cancellation) = (settings.ConnectionString, cancellation);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or KeyNotFoundException)
        {
            throw new SettingsException($"{engine}: expected a connection string such as \"Server=db;Database=app;User Id=app\""
                + (connection.Contains("://") ? ", not a URL" : $": {e.Message}"));
        }
    }

    /// <summary>Without credentials.</summary>
    public string Name { get; }

    /// <summary>It follows ORDER BY.</summary>
    public string Limit(int rows) => _driver is SqliteFactory ? $"LIMIT {rows}" : $"OFFSET 0 ROWS FETCH NEXT {rows} ROWS ONLY";

    /// <summary>Null if there is no such table. A catalogue would also hide one that the user may not read.</summary>
    public async Task<string[]?> ColumnsAsync(string table)
    {
        try
        {
            return await RunAsync($"SELECT * FROM {table} WHERE 1 = 0", null,
                reader => Task.FromResult<string[]>([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)]));
        }
        catch (DbException e) when (e is PostgresException { SqlState: PostgresErrorCodes.UndefinedTable } or SqlException { Number: 208 }
            || (e is SqliteException && e.Message.Contains("no such table")))
        {
            return null;
        }
    }

    /// <param name="id">The value of @id.</param>
    public Task<List<T>> QueryAsync<T>(string sql, string? id, Func<DbDataReader, T> read) => RunAsync(sql, id, async reader =>
    {
        List<T> rows = [];
        while (await reader.ReadAsync(_cancellation)) rows.Add(read(reader));
        return rows;
    });

    private static (DbProviderFactory, DbConnectionStringBuilder, string Name) Parse(string engine, string text)
    {
        if (engine == PostgreSql)
        {
            var postgres = new NpgsqlConnectionStringBuilder(text);
            ArgumentException.ThrowIfNullOrEmpty(postgres.Host, "Server");
            string schemas = postgres.SearchPath is { } path ? $"/{path}" : "";
            return (NpgsqlFactory.Instance, postgres, $"{postgres.Host}:{postgres.Port}/{postgres.Database ?? postgres.Username}{schemas}");
        }

        if (engine == SqlServer)
        {
            var server = new SqlConnectionStringBuilder(text);
            ArgumentException.ThrowIfNullOrEmpty(server.DataSource, "Server");
            return (SqlClientFactory.Instance, server, $"{server.DataSource}/{server.InitialCatalog}");
        }

        bool isPath = File.Exists(text) || !text.Contains('=');
        string file = Path.GetFullPath(isPath ? text : new SqliteConnectionStringBuilder(text).DataSource);
        return File.Exists(file)
            ? (SqliteFactory.Instance, new SqliteConnectionStringBuilder { DataSource = file, Mode = SqliteOpenMode.ReadOnly }, file)
            : throw new SettingsException($"{Sqlite}: there is no file {file}");
    }

    private async Task<T> RunAsync<T>(string sql, string? id, Func<DbDataReader, Task<T>> read)
    {
        await using var connection = _driver.CreateConnection()!;
        connection.ConnectionString = _connection;
        await connection.OpenAsync(_cancellation);
        await using var command = connection.CreateCommand();
        (command.CommandText, command.CommandTimeout) = (sql, QuerySecondsMax);
        if (id is not null)
        {
            var parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = ("@id", id);
            command.Parameters.Add(parameter);
        }

        await using var reader = await command.ExecuteReaderAsync(_cancellation);
        return await read(reader);
    }
}
