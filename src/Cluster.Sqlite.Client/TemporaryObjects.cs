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

    /// <summary>Whether a statement may need an object that is lost, and that its command has not created again before.</summary>
    public bool LacksOneFor(Statement[] statements)
    {
        if (_lost.Count == 0) return false;
        HashSet<TemporaryObject> lacking = [.. _lost];
        foreach (var statement in statements)
        {
            if (statement.Creates is { } created) lacking.Remove(created);
            if (lacking.Any(lost => MayNeed(statement, lost))) return true;
        }

        return false;
    }

    /// <summary>Any change of rows may fire a trigger. A table or view may have hidden one of the database with the same name.</summary>
    private static bool MayNeed(Statement statement, TemporaryObject lost) =>
        lost.IsTrigger ? statement.Sets != Counters.None : !statement.DropsIfExists && statement.Mentions(lost.Name);
}

/// <param name="Name">In upper case, and without quotes.</param>
internal readonly record struct TemporaryObject(string Name, bool IsTrigger);
