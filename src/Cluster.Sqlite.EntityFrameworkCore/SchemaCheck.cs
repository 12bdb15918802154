using System.Data.Common;
using System.Runtime.CompilerServices;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// Compares a model with its database before their first command in a process. It refuses tables that follow other rules than the model,
/// and adds the triggers that row versions lack. The connection is open.
/// </summary>
internal sealed class SchemaCheck(IRelationalConnection connection, bool isAsync, CancellationToken cancellation)
{
    /// <summary>For each connection string of a cluster, and each open file.</summary>
    private static readonly ConditionalWeakTable<object, ConditionalWeakTable<IModel, Findings>> Databases = new();

    /// <summary>The open files that have the functions of the rules.</summary>
    private static readonly ConditionalWeakTable<object, object> Equipped = new();

    private static readonly string SchemaSql = "SELECT type, name, tbl_name, CASE "
        + string.Concat(Enum.GetValues<DatabaseServer>().Select(one => $"WHEN instr(sql, '{ServerRules.MarkOf(one)}') THEN '{one}' "))
        + "ELSE '' END FROM sqlite_master WHERE type IN ('table', 'trigger')";

    private readonly IModel _model = connection.Context.Model;
    private readonly Findings _found = FindingsOf(connection);

    public static bool HasPassed(IRelationalConnection connection) =>
        connection.DbConnection is ClusterSqliteConnection { ConnectionString: not "" } or SqliteConnection { Handle: not null }
        && FindingsOf(connection) is { RulesAgree: true, HasTriggers: true };

    /// <summary>The next database of that name may have other tables.</summary>
    public static void Forget(DbConnection connection) => Databases.Remove(KeyOf(connection));

    public async Task RunAsync(CommandSource source)
    {
        // A migration may be about to add a trigger, or the column for it.
        bool needsTriggers = !_found.HasTriggers && source != CommandSource.Migrations
            && (!_found.WaitsForSave || source == CommandSource.SaveChanges);
        if (_found.RulesAgree && !needsTriggers) return;
        var server = ServerRules.Of(_model);
        if (server is not null && !_found.RulesAgree) await RequireSupportAsync().ConfigureAwait(false);
        var tables = _model.GetRelationalModel().Tables.ToLookup(table => table.Name, StringComparer.OrdinalIgnoreCase);
        List<string[]> schema = tables.Count == 0 ? [] : await QueryAsync(SchemaSql).ConfigureAwait(false);
        var present = schema.FindAll(row => row[0] == "table" && tables.Contains(row[1]));
        if (present.Find(row => row[3] != $"{server}") is { } other) throw Disagreement(other[1], other[3], server);

        // A database without the model's tables may still get them from a model with other rules.
        if (present is [] && tables.Count > 0) return;
        _found.RulesAgree = true;
        var versions = present.SelectMany(row => tables[row[1]]).SelectMany(RowVersion.In).ToList();
        if (!tables.SelectMany(same => same).SelectMany(RowVersion.In).Any()) _found.HasTriggers = true;
        else if (needsTriggers) await AddTriggersAsync(versions, schema.FindAll(row => row[0] == "trigger"), source).ConfigureAwait(false);
    }

    private static object KeyOf(DbConnection connection) => connection switch
    {
        ClusterSqliteConnection cluster => cluster.Access,
        SqliteConnection { Handle: { } file } => file,
        _ => connection,
    };

    private static Findings FindingsOf(IRelationalConnection connection) =>
        Databases.GetOrCreateValue(KeyOf(connection.DbConnection)).GetOrCreateValue(connection.Context.Model);

    private static InvalidOperationException Disagreement(string table, string stored, DatabaseServer? server) => new(
        $"The table {table} was created {(stored == "" ? "without UseRulesOf" : $"with UseRulesOf(DatabaseServer.{stored})")}, but the "
        + $"model {(server is null ? "lacks that call" : $"has UseRulesOf(DatabaseServer.{server})")}, so its values would be misread. "
        + "To change the rules, replace all migrations by a new one, create a new database, and fill it with Database.CopyFromAsync.");

    private async Task RequireSupportAsync()
    {
        ServerRules.RefuseIdleGuards(_model);
        Redirection.RequireOwnServices(connection.Context);
        if (connection.DbConnection is SqliteConnection { Handle: { } file })
        {
            if (Equipped.TryAdd(file, file)) RuleFunctions.Register(file);
            return;
        }

        try
        {
            // The pragma keeps a local copy from answering.
            await QueryAsync($"SELECT {RuleFunctions.Lower}('') FROM pragma_user_version").ConfigureAwait(false);
        }
        catch (SqliteException error) when (error.SqliteErrorCode == SQLITE_ERROR)
        {
            throw new NotSupportedException(
                "UseRulesOf needs functions that the database's node lacks. Upgrade all nodes to version 0.7 or later.", error);
        }
    }

    private async Task AddTriggersAsync(List<RowVersion> versions, List<string[]> triggers, CommandSource source)
    {
        bool isInTransaction = connection.CurrentTransaction is not null
            || connection.DbConnection is ClusterSqliteConnection { IsInTransaction: true };
        bool isComplete = true;
        foreach (var version in versions.Where(version => !triggers.Exists(trigger => Serves(trigger, version))))
        {
            if (await TryAddAsync(version).ConfigureAwait(false))
            {
                _found.MayRollBack |= isInTransaction;
                continue;
            }

            isComplete = false;
            if (!version.IsOurs && source == CommandSource.SaveChanges) throw Unchanging(version);
        }

        _found.WaitsForSave = !isComplete;
        _found.HasTriggers = isComplete && !(isInTransaction && _found.MayRollBack);

        static bool Serves(string[] trigger, RowVersion version) => version.IsOurs
            ? trigger[1].Equals(version.TriggerName, StringComparison.OrdinalIgnoreCase)
            : trigger[2].Equals(version.Table, StringComparison.OrdinalIgnoreCase);

        static NotSupportedException Unchanging(RowVersion version) => new(
            $"Nothing changes the row version {version.Table}.{version.Column}, so it would find no conflict. Make it a byte[] or a uint "
            + "without a default value, or give the table a trigger that changes it.");
    }

    private async Task<bool> TryAddAsync(RowVersion version)
    {
        if (!version.IsOurs) return false;
        var columns = await QueryAsync($"SELECT name FROM pragma_table_info('{version.Table.Replace("'", "''")}')").ConfigureAwait(false);
        if (!columns.Exists(row => row[0].Equals(version.Column, StringComparison.OrdinalIgnoreCase))) return false;
        try
        {
            await QueryAsync(version.CreateTrigger).ConfigureAwait(false);
            return true;
        }
        catch (SqliteException error) when (error.SqliteErrorCode is SQLITE_READONLY or SQLITE_AUTH)
        {
            return false; // A connection that may only read cannot save either.
        }
    }

    /// <summary>Interceptors and the log do not see it, because it is no command of the application.</summary>
    private async Task<List<string[]>> QueryAsync(string sql)
    {
        using var command = connection.DbConnection.CreateCommand();
        command.CommandText = sql;
        if (connection.CurrentTransaction is { } transaction) command.Transaction = transaction.GetDbTransaction();
        if (connection.CommandTimeout is { } seconds) command.CommandTimeout = seconds;
        using var reader = isAsync ? await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false) : command.ExecuteReader();
        List<string[]> rows = [];
        while (reader.Read()) rows.Add([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetString)]);
        return rows;
    }

    /// <summary>What the process knows of one model on one database. A race only repeats the check.</summary>
    private sealed class Findings
    {
        public bool RulesAgree { get; set; }

        public bool HasTriggers { get; set; }

        /// <summary>A trigger could not be added. Only a save tries again.</summary>
        public bool WaitsForSave { get; set; }

        /// <summary>A trigger was added inside a transaction, so only a check outside one shows that it has stayed.</summary>
        public bool MayRollBack { get; set; }
    }
}
