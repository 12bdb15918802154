namespace Cluster.Node.Verbs.Journals;

/// <summary>A table of the source. Its columns are found by the names that the plugin's mappings give them.</summary>
internal sealed record SqlTable(SqlDatabase Database, string Name, string Alias, string[] Columns)
{
    public string Id => this["persistence_id"];

    public string Number => this["sequence_number", "sequence_nr"];

    public string Time => this["created", "created_at", "timestamp"];

    /// <summary>The serializer, its manifest and the bytes.</summary>
    public string Payload =>
        $"{Find("identifier", "serializer_id") ?? "NULL"}, {this["manifest"]}, {this["message", "snapshot", "payload"]}";

    public string this[params string[] names] => Find(names) ?? throw new SettingsException(
        $"{Name} has no column {string.Join(" or ", names)}: create a view that has the usual names, and name it as the table");

    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"")}\"";

    public string? Find(params string[] names) => Columns
        .Where(column => names.Any(name => name.Replace("_", "").Equals(column.Replace("_", ""), StringComparison.OrdinalIgnoreCase)))
        .Select(column => $"{Alias}.{Quote(column)}").FirstOrDefault();

    public override string ToString() => $"{Name} {Alias}";
}

/// <summary>The tables of Akka.Persistence.Sql. One that is missed would lose data silently, so any doubt needs an option.</summary>
internal sealed record SqlTables(SqlTable Journal, SqlTable? Tags, SqlTable? Metadata, SqlTable? Snapshots)
{
    /// <param name="option">The value of an option of the verb.</param>
    public static async Task<SqlTables> FindAsync(SqlDatabase events, SqlDatabase snapshots, Func<string, string?> option)
    {
        var journal = (await FindAsync(events, "journal", isNeeded: true, "journal", "event_journal", "EventJournal"))!;
        string[] marks = journal.Find("is_deleted") is null ? ["journal_metadata"]
            : journal.Columns.Contains("IsDeleted") ? ["Metadata"] : ["journal_metadata", "metadata"];
        return new(
            journal,
            await FindAsync(events, "tag", isNeeded: journal.Find("tags") is null, "tags"),
            await FindAsync(events, "metadata", isNeeded: journal.Find("is_deleted") is not null, marks),
            await FindAsync(snapshots, "snapshot", isNeeded: true, "snapshot", "snapshot_store", "SnapshotStore"));

        async Task<SqlTable?> FindAsync(SqlDatabase database, string kind, bool isNeeded, params string[] usual)
        {
            var (flag, orNone) = ($"--{kind}-table", kind == "journal" ? "" : $", or write --{kind}-table none");
            string? given = option(flag), schema = option("--schema") is { } named ? SqlTable.Quote(named) + "." : null;
            if (given == "none" && kind != "journal") return null;
            string[] names = [.. (given is null ? usual : [given]).Select(name => schema + SqlTable.Quote(name))];
            List<SqlTable> found = [];
            foreach (string name in names)
                if (await database.ColumnsAsync(name) is { } columns) found.Add(new(database, name, kind[..1], columns));
            if (found is [] && (isNeeded || given is not null))
            {
                throw new SettingsException(
                    $"{database.Name} has no table {string.Join(" or ", names)}: name it with {flag} and --schema{orNone}");
            }

            // Beside a journal with a name of its own, the usual tables may be those of another one.
            return found.Count > (given is null && option("--journal-table") is not null ? 0 : 1)
                ? throw new SettingsException($"{database.Name} has {string.Join(" and ", found.Select(table => table.Name))}: "
                    + $"name this journal's table with {flag}{orNone}")
                : found.SingleOrDefault();
        }
    }

    public override string ToString() => $"journal {Journal.Name}, tags {Tags?.Name ?? (Journal.Find("tags") is null ? "none" : "in it")}, "
        + $"metadata {Metadata?.Name ?? "none"}, snapshots {Snapshots?.Name ?? "none"}";
}
