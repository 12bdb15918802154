using System.Data.Common;
using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>
/// Remembers the entities that have got their keys in it. A server never generates a key twice, but SQLite does after a rollback. So an
/// entity whose insert was rolled back must not be saved, because its key may be that of another row by now.
/// </summary>
internal sealed class KeyedTransaction(
    IRelationalConnection connection, DbTransaction transaction, Guid id, IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> logger,
    ISqlGenerationHelper sql)
    : RelationalTransaction(connection, transaction, id, logger, transactionOwned: true, sql)
{
    private static readonly ConditionalWeakTable<object, Insert> RolledBack = new();

    private readonly List<Insert> _inserts = [];

    /// <summary>The number of inserts before each.</summary>
    private readonly Dictionary<string, int> _savepoints = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Refuses a save that could reach another's row. Returns what to call when the save has succeeded.</summary>
    public static Action Watch(IList<IUpdateEntry> entries, IRelationalConnection connection)
    {
        var added = entries.Where(entry => entry.EntityState == EntityState.Added).ToList();
        var stale = entries.Except(added).Where(entry => RolledBack.TryGetValue(EntityOf(entry), out var insert)
            && insert.Key.Equals(entry.GetCurrentProviderValue(insert.Property))).ToList();
        if (stale is [var first, ..])
        {
            throw new DbUpdateConcurrencyException(
                $"The insert of this {first.EntityType.DisplayName()} was rolled back, so it has no row to change.", stale);
        }

        var generated = added.FindAll(entry =>
            entry.EntityType.FindPrimaryKey()?.Properties is [var key] && entry.HasTemporaryValue(key) && !key.IsForeignKey());
        return () =>
        {
            added.ForEach(entry => RolledBack.Remove(EntityOf(entry)));
            (connection.CurrentTransaction as KeyedTransaction)?._inserts.AddRange(generated.Select(InsertOf));
        };
    }

    /// <summary>A commit that fails may have succeeded, so its inserts count as saved.</summary>
    public override void Commit()
    {
        _inserts.Clear();
        base.Commit();
    }

    /// <inheritdoc cref="Commit"/>
    public override Task CommitAsync(CancellationToken cancellationToken = default)
    {
        _inserts.Clear();
        return base.CommitAsync(cancellationToken);
    }

    public override void CreateSavepoint(string name)
    {
        base.CreateSavepoint(name);
        _savepoints[name] = _inserts.Count;
    }

    public override async Task CreateSavepointAsync(string name, CancellationToken cancellationToken = default)
    {
        await base.CreateSavepointAsync(name, cancellationToken).ConfigureAwait(false);
        _savepoints[name] = _inserts.Count;
    }

    public override void RollbackToSavepoint(string name)
    {
        base.RollbackToSavepoint(name);
        string skip = SkipKeys(Undo(_savepoints.GetValueOrDefault(name, _inserts.Count)));
        if (skip != "") Connection.Context.Database.ExecuteSqlRaw(skip);
    }

    public override async Task RollbackToSavepointAsync(string name, CancellationToken cancellationToken = default)
    {
        await base.RollbackToSavepointAsync(name, cancellationToken).ConfigureAwait(false);
        string skip = SkipKeys(Undo(_savepoints.GetValueOrDefault(name, _inserts.Count)));
        if (skip != "") await Connection.Context.Database.ExecuteSqlRawAsync(skip, cancellationToken).ConfigureAwait(false);
    }

    protected override void ClearTransaction()
    {
        Undo(0);
        _inserts.Clear();
        base.ClearTransaction();
    }

    protected override Task ClearTransactionAsync(CancellationToken cancellationToken = default)
    {
        Undo(0);
        _inserts.Clear();
        return base.ClearTransactionAsync(cancellationToken);
    }

    private static object EntityOf(IUpdateEntry entry) => entry.ToEntityEntry().Entity;

    private static Insert InsertOf(IUpdateEntry entry)
    {
        var key = entry.EntityType.FindPrimaryKey()!.Properties[0];
        return new(new(EntityOf(entry)), key, entry.GetCurrentProviderValue(key)!);
    }

    /// <summary>The transaction still has the write lock, so nobody has taken those keys meanwhile.</summary>
    private static string SkipKeys(IEnumerable<Insert> inserts) => string.Concat(
        from insert in inserts
        let table = insert.Property.DeclaringType.GetTableName()
        where table is not null && insert.Property.GetValueGenerationStrategy() == SqliteValueGenerationStrategy.Autoincrement
        group Convert.ToInt64(insert.Key, provider: null) by table!.Replace("'", "''") into keys
        select FormattableString.Invariant($"""
            DELETE FROM sqlite_sequence WHERE name = '{keys.Key}' AND seq < {keys.Max()};
            INSERT INTO sqlite_sequence SELECT '{keys.Key}', {keys.Max()} WHERE '{keys.Key}' NOT IN (SELECT name FROM sqlite_sequence);
            """));

    /// <summary>Returns them. They stay in the list, because a rollback to an earlier savepoint frees their keys again.</summary>
    private List<Insert> Undo(int first)
    {
        var undone = _inserts[Math.Min(first, _inserts.Count)..];
        foreach (var insert in undone)
            if (insert.Entity.Target is { } entity) RolledBack.AddOrUpdate(entity, insert);
        return undone;
    }

    /// <summary>Somebody else ends a transaction that the context does not own.</summary>
    internal sealed class Factory(RelationalTransactionFactoryDependencies dependencies) : RelationalTransactionFactory(dependencies)
    {
        public override RelationalTransaction Create(
            IRelationalConnection connection, DbTransaction transaction, Guid transactionId,
            IDiagnosticsLogger<DbLoggerCategory.Database.Transaction> logger, bool transactionOwned) => transactionOwned
            ? new KeyedTransaction(connection, transaction, transactionId, logger, Dependencies.SqlGenerationHelper)
            : base.Create(connection, transaction, transactionId, logger, transactionOwned);
    }

    /// <param name="Entity">It is weak, so that a long import may clear its context.</param>
    private sealed record Insert(WeakReference Entity, IProperty Property, object Key);
}
