using System.Data.Common;
using System.Runtime.CompilerServices;
using Cluster.Sqlite.EntityFrameworkCore.Rules;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.EntityFrameworkCore;

/// <summary>
/// Compares a model with its database before their first command in a process, and again when the schema has changed. It refuses tables
/// that follow other rules than the model. Before a write, it also gives row versions the triggers they need. The connection is open.
/// </summary>
internal sealed class SchemaCheck(IRelationalConnection connection, bool isAsync, CancellationToken cancellation)
{
    /// <summary>For each connection string of a cluster, and each open file.</summary>
    private static readonly ConditionalWeakTable<object, ConditionalWeakTable<IModel, Findings>> Databases = new();

    private static readonly string SchemaSql = "SELECT type, name, tbl_name, CASE WHEN type = 'trigger' THEN sql "
        + string.Concat(Enum.GetValues<DatabaseServer>().Select(one => $"WHEN instr(sql, '{ServerRules.MarkOf(one)}') THEN '{one}' "))
        + "ELSE '' END FROM sqlite_master WHERE type IN ('table', 'trigger')";

    private readonly IModel _model = connection.Context.Model;
    private readonly Findings _found = FindingsOf(connection);

    /// <summary>The connection stays open between the check and the work, because a file's next one may be another.</summary>
    public static T Before<T>(IRelationalConnection connection, CommandSource source, Func<T> work)
    {
        if (HasPassed(connection, source)) return work();
        connection.Open();
        try
        {
            new SchemaCheck(connection, isAsync: false, CancellationToken.None).RunAsync(source).GetAwaiter().GetResult();
            return work();
        }
        finally
        {
            connection.Close();
        }
    }

    /// <inheritdoc cref="Before"/>
    public static Task<T> BeforeAsync<T>(
        IRelationalConnection connection, CommandSource source, Func<Task<T>> work, CancellationToken cancellation)
    {
        return HasPassed(connection, source) ? work() : CheckFirstAsync();

        async Task<T> CheckFirstAsync()
        {
            await connection.OpenAsync(cancellation).ConfigureAwait(false);
            try
            {
                await new SchemaCheck(connection, isAsync: true, cancellation).RunAsync(source).ConfigureAwait(false);
                return await work().ConfigureAwait(false);
            }
            finally
            {
                await connection.CloseAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>The rules have agreed, but a cluster has reported another schema since. A file is asked before each command.</summary>
    public static bool IsOutdated(IRelationalConnection connection) => connection.DbConnection is ClusterSqliteConnection cluster
        && FindingsOf(connection).RulesAgreeAt is var state and not Findings.Never && state != StateOf(cluster);

    public static VersionOwner OwnerOf(RowVersion version, IRelationalConnection connection) =>
        FindingsOf(connection).Versions?.Owners.GetValueOrDefault(version.TriggerName) ?? new(version.MayBeOurs);

    /// <summary>The next database of that name may have other tables.</summary>
    public static void Forget(DbConnection connection) => Databases.Remove(KeyOf(connection));

    public async Task RunAsync(CommandSource source)
    {
        if (HasPassed(connection, source)) return;
        var server = ServerRules.Of(_model);
        if (server is not null && _found.RulesAgreeAt == Findings.Never) await RequireSupportAsync().ConfigureAwait(false);
        long state = StateOf(connection.DbConnection);
        var tables = _model.GetRelationalModel().Tables.ToLookup(table => table.Name, StringComparer.OrdinalIgnoreCase);
        List<string[]> schema = tables.Count == 0 ? [] : await QueryAsync(SchemaSql).ConfigureAwait(false);
        var present = schema.FindAll(row => row[0] == "table" && tables.Contains(row[1]));
        if (present.Find(row => row[3] != $"{server}") is { } other)
            throw new InvalidOperationException(ModelRules.Disagreement(other[1], other[3], $"{server}"));

        // A database without the model's tables may still get them from a model with other rules.
        if (present is [] && tables.Count > 0) return;
        _found.RulesAgreeAt = state;
        if (!NeedsTriggers(_model, source)) return;
        var versions = present.SelectMany(row => tables[row[1]]).SelectMany(RowVersion.In);
        var triggers = schema.Where(row => row[0] == "trigger").Select(row => new Trigger(row[1], row[2], row[3]))
            .ToLookup(trigger => trigger.Table, StringComparer.OrdinalIgnoreCase);
        await SettleVersionsAsync(versions, triggers, state).ConfigureAwait(false);
    }

    private static bool HasPassed(IRelationalConnection connection, CommandSource source)
    {
        if (connection.DbConnection is not (ClusterSqliteConnection { ConnectionString: not "" } or SqliteConnection { Handle: not null }))
            return false;
        var found = FindingsOf(connection);
        long state = StateOf(connection.DbConnection);
        return found.RulesAgreeAt == state && (!NeedsTriggers(connection.Context.Model, source) || found.Versions?.State == state);
    }

    /// <summary>A read never changes the schema, so it waits for no lock, and works where writes are refused.</summary>
    private static bool NeedsTriggers(IModel model, CommandSource source) =>
        source is CommandSource.SaveChanges or CommandSource.ExecuteUpdate && RowVersion.IsIn(model);

    /// <summary>A number that changes with the schema.</summary>
    private static long StateOf(DbConnection connection) => connection switch
    {
        ClusterSqliteConnection cluster => cluster.Access.SchemaChanges.Count,
        SqliteConnection { Handle: { } file } => SchemaChanges.VersionOf(file),
        _ => 0,
    };

    private static object KeyOf(DbConnection connection) => connection switch
    {
        ClusterSqliteConnection cluster => cluster.Access,
        SqliteConnection { Handle: { } file } => file,
        _ => connection,
    };

    private static Findings FindingsOf(IRelationalConnection connection) =>
        Databases.GetOrCreateValue(KeyOf(connection.DbConnection)).GetOrCreateValue(connection.Context.Model);

    private async Task RequireSupportAsync()
    {
        ServerRules.RefuseIdleGuards(_model);
        Redirection.RequireOwnServices(connection.Context);

        // Only our connection checks each statement's decimals, and keeps the keys that a rollback would free.
        if (connection.DbConnection is not ClusterSqliteConnection)
        {
            throw new NotSupportedException(
                "UseRulesOf does not work on a plain SQLite file. To run without a node, use the package "
                + "Cluster.Client.EntityFrameworkCore: options.UseClusterSqlite(new ClusterClient(\"Data Source=FOLDER\"), \"NAME\"). "
                + "That stores the database in FOLDER/NAME.db. Data Source=:memory: works there too.");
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

    /// <summary>A version has our triggers exactly if it is ours.</summary>
    private async Task SettleVersionsAsync(IEnumerable<RowVersion> versions, ILookup<string, Trigger> triggers, long state)
    {
        bool isInTransaction = connection.CurrentTransaction is not null
            || connection.DbConnection is ClusterSqliteConnection { IsInTransaction: true };
        bool isComplete = true;
        Dictionary<string, VersionOwner> owners = [];
        foreach (var version in versions)
        {
            var owner = version.OwnerAmong(triggers[version.Table]);
            owners[version.TriggerName] = owner;

            // A refused save sends nothing, so it would not hear that the cause is gone.
            isComplete &= owner.Refusal is null;
            if (owner.IsOurs == triggers[version.Table].Any(version.HasTrigger)) continue;
            if (owner.IsOurs && !await HasColumnAsync(version).ConfigureAwait(false))
            {
                isComplete = false; // A migration is still to come.
                continue;
            }

            using var command = Command(owner.IsOurs ? version.CreateTriggers : version.DropTriggers);
            _ = isAsync ? await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false) : command.ExecuteNonQuery();
            _found.MayRollBack |= isInTransaction;
        }

        bool lasts = isComplete && !(isInTransaction && _found.MayRollBack);
        _found.Versions = new(lasts ? state : Findings.Never, owners);
        if (!isInTransaction) _found.MayRollBack = false;
    }

    private async Task<bool> HasColumnAsync(RowVersion version)
    {
        var columns = await QueryAsync($"SELECT name FROM pragma_table_info('{version.Table.Replace("'", "''")}')").ConfigureAwait(false);
        return columns.Exists(row => row[0].Equals(version.Column, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>On a cluster it does not need the snapshot of an open reader, which may be lost already.</summary>
    private async Task<List<string[]>> QueryAsync(string sql)
    {
        using var command = Command(sql);
        if (connection.DbConnection is ClusterSqliteConnection { Session: var session })
        {
            var call = new Call(isAsync, session.Timeout(command.CommandTimeout), cancellation) { IsAside = true };
            var results = await session.ExecuteAsync(SqlText.Split(sql), call).ConfigureAwait(false);
            return [.. results[0].Rows.Select(row => row.Cast<string>().ToArray())];
        }

        using var reader = command.ExecuteReader();
        List<string[]> rows = [];
        while (reader.Read()) rows.Add([.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetString)]);
        return rows;
    }

    /// <summary>Interceptors and the log do not see it, because it is no command of the application.</summary>
    private DbCommand Command(string sql)
    {
        var command = connection.DbConnection.CreateCommand();
        command.CommandText = sql;
        if (connection.CurrentTransaction is { } transaction) command.Transaction = transaction.GetDbTransaction();
        if (connection.CommandTimeout is { } seconds) command.CommandTimeout = seconds;
        return command;
    }

    /// <param name="Owners">By the name of each version's trigger.</param>
    private sealed record SettledVersions(long State, Dictionary<string, VersionOwner> Owners);

    /// <summary>What the process knows of one model on one database, and for which state of its schema. A race repeats the check.</summary>
    private sealed class Findings
    {
        public const long Never = long.MinValue;

        public long RulesAgreeAt { get; set; } = Never;

        public SettledVersions? Versions { get; set; }

        /// <summary>Triggers were changed inside a transaction, so only a check outside one shows that they have stayed.</summary>
        public bool MayRollBack { get; set; }
    }
}
