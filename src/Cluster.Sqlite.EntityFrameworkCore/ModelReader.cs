using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Scaffolding;
using Microsoft.EntityFrameworkCore.Scaffolding.Metadata;
using Microsoft.EntityFrameworkCore.Sqlite.Scaffolding.Internal;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>Reads a database's model. No SQL reports collations or AUTOINCREMENT, so those come from empty copies of the tables.</summary>
internal sealed class ModelReader(IDiagnosticsLogger<DbLoggerCategory.Scaffolding> logger, IRelationalTypeMappingSource mappings)
    : SqliteDatabaseModelFactory(logger, mappings)
{
    public override DatabaseModel Create(string connectionString, DatabaseModelFactoryOptions options)
    {
        using var connection = new ClusterSqliteConnection(connectionString);
        return Create(connection, options);
    }

    public override DatabaseModel Create(DbConnection connection, DatabaseModelFactoryOptions options)
    {
        var model = base.Create(connection, options);
        model.DatabaseName = connection.Database;
        bool wasClosed = connection.State == System.Data.ConnectionState.Closed;
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = "SELECT name, sql FROM sqlite_schema WHERE sql LIKE 'CREATE TABLE%'";
        using var tables = command.ExecuteReader(wasClosed ? System.Data.CommandBehavior.CloseConnection : default);
        while (tables.Read())
            if (model.Tables.FirstOrDefault(table => table.Name == tables.GetString(0)) is { } found) Complete(found, tables.GetString(1));
        return model;
    }

    private static void Complete(DatabaseTable table, string definition)
    {
        using var copy = new SqliteConnection("Data Source=:memory:");
        copy.Open();
        var db = copy.Handle!;
        EntityFunctions.Register(db);
        SqliteException.ThrowExceptionForRC(sqlite3_exec(db, SqlText.Split(definition)[0].Sql), db);
        foreach (var column in table.Columns)
        {
            int code = sqlite3_table_column_metadata(
                db, "main", table.Name, column.Name, out _, out string collation, out _, out _, out int increments);
            SqliteException.ThrowExceptionForRC(code, db);
            if (increments != 0) column.ValueGenerated = ValueGenerated.OnAdd;
            if (!collation.Equals("BINARY", StringComparison.OrdinalIgnoreCase)) column.Collation = collation;
        }
    }
}
