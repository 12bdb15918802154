using Cluster.Server.Sqlite.Sql;
using Cluster.Sqlite.Capture;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>Why a group of changes was not written.</summary>
internal sealed record Refusal(string Reason)
{
    public static readonly Refusal Overtaken = new("it was written during this command");
}

/// <summary>A statement of a group.</summary>
/// <param name="IfRow">What it means if the statement returns a row. Null for one that writes.</param>
internal sealed record GroupStatement(Query Query, Refusal? IfRow = null);

/// <summary>What foreign keys and unique indexes demand of changes: an order, and checks. The checks alone keep the constraints.</summary>
/// <param name="copy">Of the running database. Its schema no longer changes.</param>
internal sealed class RowConstraints(IReadOnlyList<TableChanges> tables, LocalDatabase past, LocalDatabase copy)
{
    private readonly Dictionary<string, TableChanges> _tables = tables.ToDictionary(table => Table.Fold(table.Past.Name));
    private readonly Dictionary<TableChanges, Relations> _relations = [];
    private readonly List<ForeignKey> _keys = ForeignKey.ReadAll(copy);

    public RowEdit EditOf(RowChange change) => new(change, RelationsOf(change.Table).Current, past, copy);

    /// <summary>Call before any row of the copy is written.</summary>
    public void FindPredecessors(RowChange change)
    {
        var edit = EditOf(change);
        var relations = RelationsOf(change.Table);
        var parents = ParentsOf(edit).Where(one => one.Parent.State == ChangeState.Pending);
        List<RowChange> found = [.. parents.Where(one => Renews(EditOf(one.Parent), one.Key.To)).Select(one => one.Parent)];
        foreach (var key in KeysTakenOver(edit)) found.AddRange(ChangedChildrenOf(edit, key));
        foreach (var key in relations.ToChildren.Where(key => edit.Drops(key.To))) found.AddRange(ChildrenOrSuccessor(edit, key));
        if (relations.HasUniqueIndex) found.AddRange(RivalsOf(edit));
        change.Predecessors.AddRange(found.Where(other => other.State == ChangeState.Pending && other != change));
    }

    /// <summary>If such a parent does not return, its key may be that of another row, which is no parent of this one.</summary>
    public IEnumerable<RowChange> LostParentsOf(RowEdit edit) => ParentsOf(edit).Select(one => one.Parent).Where(parent => parent.IsLost);

    /// <summary>The conditions, the writes, and the checks of foreign keys, for changes that are made together.</summary>
    public List<GroupStatement> StatementsOf(IReadOnlyList<RowEdit> edits) =>
    [
        .. edits.Select(edit => new GroupStatement(edit.Differs(), Refusal.Overtaken)),
        .. edits.Select(edit => edit.Delete()).OfType<Query>().Select(query => new GroupStatement(query)),
        .. edits.SelectMany(edit => KeysTakenOver(edit).Select(key => AdoptionCheckOf(edit, key))),
        .. edits.Select(edit => edit.Insert()).OfType<Query>().Select(query => new GroupStatement(query)),
        .. edits.SelectMany(ChecksOf),
    ];

    /// <summary>Whether the row gets these values anew. If it is lost, it may be another row that has them now.</summary>
    private static bool Renews(RowEdit edit, string[] columns) => edit.Change.IsLost || edit.Sets(columns);

    /// <summary>The foreign keys by which a lost row would get the children of the row that it displaces.</summary>
    private IEnumerable<ForeignKey> KeysTakenOver(RowEdit edit) =>
        edit.Change is { IsLost: true, IsInPast: true, IsInLater: true, MayAdopt: false }
            ? RelationsOf(edit.Change.Table).ToChildren.Where(key => !edit.Drops(key.To))
            : [];

    /// <summary>Runs while the group's rows are deleted. The only children that may be left then are those of the past.</summary>
    private GroupStatement AdoptionCheckOf(RowEdit parent, ForeignKey key)
    {
        object?[] values = ValuesOf(parent, key);
        long own = ChildTableOf(key) is { } children
            ? copy.Rows(key.ChildrenWith(children.Past, values)).LongCount(child => children.IsAsInPast(child, past, copy))
            : 0;
        return new(key.HasMoreChildren(values, own), new($"another row has got its key, and a row of {key.Child} refers to that one"));
    }

    private IEnumerable<RowChange> ChangedChildrenOf(RowEdit parent, ForeignKey key) => ChildTableOf(key) is { } children
        ? copy.Rows(key.ChildrenWith(children.Past, ValuesOf(parent, key))).Select(children.Find).OfType<RowChange>()
        : [];

    private IEnumerable<GroupStatement> ChecksOf(RowEdit edit)
    {
        var relations = RelationsOf(edit.Change.Table);
        foreach (var key in relations.ToParents.Where(key => edit.Sets(key.From)))
        {
            var noParent = new Refusal($"its parent in table {SqlValues.ShowName(key.Parent)} is missing");
            yield return new(key.IsOrphan(edit.Table, edit.Change.Key), noParent);
        }

        foreach (var key in relations.ToChildren.Where(key => edit.Drops(key.To)))
            yield return new(key.HasOrphans(ValuesOf(edit, key)), new($"a row of {key.Child} refers to it"));
    }

    private object?[] ValuesOf(RowEdit parent, ForeignKey key) => copy.First(key.ValuesOf(parent.Table, parent.Change.Key))!;

    /// <summary>The changes of the rows to which this one referred in the past, and may not refer now.</summary>
    private IEnumerable<(RowChange Parent, ForeignKey Key)> ParentsOf(RowEdit edit)
    {
        var child = edit.Change.Table.Past;
        foreach (var key in RelationsOf(edit.Change.Table).ToParents.Where(key => Renews(edit, key.From)))
        {
            if (ChangesOf(key.Parent) is not { } parents || !key.Links(parents.Past, child)) continue;
            if (past.First(key.ParentOf(parents.Past, child, edit.Change.Key)) is { } found && parents.Find(found) is { } parent)
                yield return (parent, key);
        }
    }

    /// <summary>A parent can give up its values once its children have left, or when another row takes those values.</summary>
    private IEnumerable<RowChange> ChildrenOrSuccessor(RowEdit edit, ForeignKey key)
    {
        object?[] values = ValuesOf(edit, key);
        var children = ChildTableOf(key);
        bool keepsChildren = false;
        foreach (var found in copy.Rows(key.ChildrenWith(children?.Past ?? key.Child, values)))
        {
            if (children?.Find(found) is { State: ChangeState.Pending } child && EditOf(child).Drops(key.From)) yield return child;
            else keepsChildren = true;
        }

        var parents = edit.Change.Table;
        if (!keepsChildren || !parents.Past.HasColumns(key.To)) yield break;
        if (past.First(key.ParentWith(parents.Past, values)) is { } other && parents.Find(other) is { } successor) yield return successor;
    }

    /// <summary>The changes of the rows that have its unique values now. SQLite finds them, for any kind of index.</summary>
    private List<RowChange> RivalsOf(RowEdit edit)
    {
        List<RowChange> rivals = [];
        if (edit.InsertOrFindRival() is not { } insert) return rivals;
        copy.Run("BEGIN");
        try
        {
            if (edit.Delete() is { } delete) copy.First(delete);
            while (copy.First(insert) is { } key && edit.Change.Table.Find(key) is { } rival && rival != edit.Change)
            {
                rivals.Add(rival);
                copy.First(edit.Delete(key));
            }
        }
        catch (SqliteException e) when (RowRewrite.IsRefusal(e.Code))
        {
            // The row breaks another constraint. Its rehearsal meets that again, and reports it.
        }

        copy.Run("ROLLBACK");
        return rivals;
    }

    private TableChanges? ChangesOf(string table) => _tables.GetValueOrDefault(Table.Fold(table));

    private TableChanges? ChildTableOf(ForeignKey key) =>
        ChangesOf(key.Child.Name) is { } changes && key.Child.Holds(changes.Past) ? changes : null;

    private Relations RelationsOf(TableChanges changes)
    {
        if (_relations.TryGetValue(changes, out var known)) return known;
        var table = changes.Past.WithColumnsOf(copy.Find(changes.Past.Name)!);
        const string Unique = "SELECT 1 FROM pragma_index_list(?1) WHERE [unique] AND (origin <> 'pk' OR ?2)";
        return _relations[changes] = new(
            table,
            _keys.FindAll(key => Table.IsSameName(key.Child.Name, table.Name)),
            _keys.FindAll(key => key.Collations is not null && Table.IsSameName(key.Parent, table.Name)),
            copy.First(new(Unique, table.Name, table.KeyKind == KeyKind.Rowid ? 1L : 0L)) is not null);
    }

    /// <param name="HasUniqueIndex">Besides that of its key.</param>
    private sealed record Relations(Table Current, List<ForeignKey> ToParents, List<ForeignKey> ToChildren, bool HasUniqueIndex);
}
