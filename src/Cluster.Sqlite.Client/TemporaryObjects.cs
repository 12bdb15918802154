namespace Cluster.Sqlite.Client;

/// <summary>
/// The temporary objects that a session has created, as far as the words of its statements tell. Once they are lost, it knows which
/// statements may need them. It errs towards a need, because it also keeps objects that were dropped or rolled back.
/// </summary>
internal sealed class TemporaryObjects
{
    private readonly HashSet<TemporaryObject> _created = [], _lost = [];

    public void Ran(Statement statement)
    {
        if (statement is { DropsIfExists: true, Drops: { } dropped }) _lost.Remove(dropped);
        if (statement.Creates is not { } created) return;
        _created.Add(created);
        _lost.Remove(created);
    }

    public void Lose()
    {
        _lost.UnionWith(_created);
        _created.Clear();
    }

    public void ForgetLost() => _lost.Clear();

    public bool LacksOneFor(Statement[] statements) => _lost.Count > 0 && FirstNeeded(_lost, statements) is not null;

    /// <summary>A lost object that a statement may need, and that its command has not created again or dropped before.</summary>
    public static TemporaryObject? FirstNeeded(IEnumerable<TemporaryObject> lost, Statement[] statements)
    {
        HashSet<TemporaryObject> lacking = [.. lost];
        foreach (var statement in statements)
        {
            if (statement.Creates is { } created) lacking.Remove(created);
            if (statement is { DropsIfExists: true, Drops: { } dropped }) lacking.Remove(dropped);
            foreach (var own in lacking)
                if (MayNeed(statement, own)) return own;
        }

        return null;
    }

    /// <summary>Any change of rows may fire a trigger. A table or view may have hidden one of the database with the same name.</summary>
    private static bool MayNeed(Statement statement, TemporaryObject lost) =>
        lost.IsTrigger ? statement.Sets != Counters.None : !statement.DropsIfExists && statement.Mentions(lost.Name);
}

/// <param name="Name">In upper case, and without quotes.</param>
/// <param name="Kind">TABLE, VIEW, TRIGGER or INDEX.</param>
internal readonly record struct TemporaryObject(string Name, string Kind)
{
    public bool IsTrigger => Kind == "TRIGGER";
}
