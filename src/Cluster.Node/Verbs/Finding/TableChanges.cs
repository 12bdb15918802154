using System.Security.Cryptography;

namespace Cluster.Node.Verbs.Finding;

/// <summary>What one transaction did to one table.</summary>
internal sealed record TableChange(string Text, bool IsDrop = false);

/// <summary>
/// Counts the rows that each transaction has changed. It reads only the written pages, the pages above them, and those that were freed.
/// Invariant: each page of a wanted table, and of the schema, has its present parent in <see cref="_parents"/>. An outdated entry of
/// another page only causes needless reading.
/// In a table WITHOUT ROWID, an updated row counts as deleted and inserted.
/// </summary>
internal sealed class TableChanges
{
    private readonly DatabasePages _pages;
    private readonly Func<string, bool> _isWanted;
    private readonly Dictionary<uint, uint> _parents = [];
    private Dictionary<string, StoredTable> _tables = [];

    public TableChanges(DatabasePages pages, Func<string, bool> isWanted)
    {
        _pages = pages;
        _isWanted = isWanted;
        if (pages.IsEmpty) return;
        var tree = Present();
        _tables = tree.ReadTables();
        foreach (var table in Wanted(_tables)) Count(tree, table);
    }

    /// <summary>Call it after each transaction.</summary>
    public List<TableChange> Compare()
    {
        var touched = Touched();
        var (earlier, present) = (new TableTree(_pages.ReadEarlier), Present());
        var before = _tables;
        if (touched.Contains(TableTree.SchemaRoot)) _tables = present.ReadTables();
        List<TableChange> changes = [];
        var added = _tables.Values.Where(table => !before.ContainsKey(table.Name)).ToList();
        foreach (var old in Wanted(before))
        {
            string name = Wording.Argument(old.Name);
            if (_tables.GetValueOrDefault(old.Name) is { } table)
            {
                if (table.Definition != old.Definition) changes.Add(new($"table {name} altered"));
                if (CompareRows(earlier, old.Root, present, table.Root, touched) is { } rows) changes.Add(new($"{name}: {rows}"));
            }
            else if (added.Find(other => other.Root == old.Root && old.Root != 0 && !touched.Contains(old.Root)) is { } renamed)
            {
                added.Remove(renamed);
                changes.Add(new($"table {name} renamed to {Wording.Argument(renamed.Name)}"));
            }
            else changes.Add(new($"table {name} dropped, with {Count(earlier, old)}", IsDrop: true));
        }

        foreach (var table in added.Where(table => _isWanted(table.Name)))
            changes.Add(new($"table {Wording.Argument(table.Name)} created, with {Count(present, table)}"));
        return changes;
    }

    private static string Count(TableTree tree, StoredTable table)
    {
        long rows = 0;
        tree.Walk(table.Root, static _ => true, (_, _) => rows++);
        return Wording.Count(rows, "row");
    }

    /// <summary>An untouched page that both trees have holds the same rows in both, so neither walk enters it.</summary>
    private static string? CompareRows(TableTree earlier, uint oldRoot, TableTree present, uint root, HashSet<uint> touched)
    {
        if (oldRoot == root && !touched.Contains(root)) return null;
        var rows = new Dictionary<long, (long? Before, long? After)>();
        var untouched = new HashSet<uint>();
        earlier.Walk(oldRoot, EntersEarlier, TakeEarlier);
        present.Walk(root, page => !untouched.Remove(page), TakePresent);
        foreach (uint freed in untouched) earlier.Walk(freed, static _ => true, TakeEarlier);
        return Wording.Tally(
            "row",
            deleted: rows.Values.Count(row => row.After is null),
            updated: rows.Values.Count(row => row is ({ } before, { } after) && before != after),
            inserted: rows.Values.Count(row => row.Before is null));

        bool EntersEarlier(uint page)
        {
            if (!touched.Contains(page)) untouched.Add(page);
            return touched.Contains(page);
        }

        void TakeEarlier(long? rowId, ReadOnlySpan<byte> record)
        {
            long hash = HashOf(record);
            rows[rowId ?? hash] = rows.GetValueOrDefault(rowId ?? hash) with { Before = hash };
        }

        void TakePresent(long? rowId, ReadOnlySpan<byte> record)
        {
            long hash = HashOf(record);
            rows[rowId ?? hash] = rows.GetValueOrDefault(rowId ?? hash) with { After = hash };
        }
    }

    private static long HashOf(ReadOnlySpan<byte> record)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(record, hash);
        return BitConverter.ToInt64(hash);
    }

    private TableTree Present() => new(_pages.Read, (page, parent) => _parents[page] = parent);

    private IEnumerable<StoredTable> Wanted(Dictionary<string, StoredTable> tables) => tables.Values.Where(table => _isWanted(table.Name));

    /// <summary>The written pages, and those that were above them.</summary>
    private HashSet<uint> Touched()
    {
        HashSet<uint> touched = [];
        foreach (uint written in _pages.Changed)
        {
            uint page = written;
            while (page != 0 && touched.Add(page)) page = _parents.GetValueOrDefault(page);
        }

        return touched;
    }
}
