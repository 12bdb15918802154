namespace Cluster.Sqlite.Client;

/// <summary>
/// The temporary triggers and views that a session would have on a file. They change what other statements do, so nothing else shows
/// their loss to a later user of a pooled context. Unlike <see cref="TemporaryObjects"/>, it follows drops and rollbacks.
/// </summary>
internal sealed class TemporaryRules
{
    private Dictionary<TemporaryObject, Rule> _committed = [];

    /// <summary>Set if the open transaction has changed them.</summary>
    private Dictionary<TemporaryObject, Rule>? _changed;

    /// <summary>Counts the lost streams.</summary>
    private int _stream;

    private Dictionary<TemporaryObject, Rule> Current => _changed ?? _committed;

    public void Ran(Statement statement)
    {
        if (statement.Creates is { Kind: "TRIGGER" or "VIEW" } created) Changed()[created] = new(statement.TriggerTable, _stream);
        if (statement.Drops is not { } dropped) return;
        foreach (var (own, rule) in Current.ToList())
            if (own == dropped || (dropped.Kind is "TABLE" or "VIEW" && rule.Table == dropped.Name)) Changed().Remove(own);
    }

    public void EndTransaction(bool isCommitted)
    {
        if (isCommitted) _committed = Current;
        _changed = null;
    }

    public void LoseStream()
    {
        EndTransaction(isCommitted: false);
        _stream++;
    }

    /// <summary>One that is lost, and that the statements may need. Null if there is none.</summary>
    public TemporaryObject? LackingFor(Statement[] statements) => Current.Count == 0
        ? null
        : TemporaryObjects.FirstNeeded(Current.Keys.Where(own => Current[own].Stream != _stream), statements);

    private Dictionary<TemporaryObject, Rule> Changed() => _changed ??= new(_committed);

    /// <param name="Table">That of a trigger, which ends with it.</param>
    private readonly record struct Rule(string? Table, int Stream);
}
