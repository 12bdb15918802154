using System.Data.Common;
using Akka.Persistence.Replicated.Events;
using Akka.Persistence.Replicated.Queries;

namespace Cluster.Node.Verbs.Journals;

/// <summary>Reads the rows of Akka.Persistence.Sql as that plugin does, but deserializes nothing. Each page is one short query.</summary>
internal sealed class SqlJournal(SqlTables tables, string tagSeparator, int? missingSerializer) : IJournalSource
{
    private const int PageRowsMax = 4000, PageBytes = 8 << 20;
    private const char UnitSeparator = '\x1f';

    private readonly SqlTable _journal = tables.Journal;
    private readonly string _ordering = tables.Journal["ordering"], _selectEvents = SelectEvents(tables.Journal, tables.Tags);
    private readonly string? _selectSnapshots =
        tables.Snapshots is { } table ? $"SELECT {table.Id}, {table.Number}, {table.Payload}, {table.Time} FROM {table}" : null;

    private IEnumerable<SqlTable> WithIds => new[] { _journal, tables.Metadata, tables.Snapshots }.OfType<SqlTable>();

    public Task<long> LastOrderingAsync() => HighestAsync(_journal, _ordering, id: null);

    /// <summary>A row that commits late may be missed.</summary>
    public IAsyncEnumerable<List<SourceRow>> EventsAfter(long ordering) =>
        PagesAsync(_journal, $"{_selectEvents} WHERE", _ordering, ordering, null, ReadEvent, row => row.Time - Tail.MigratedTime);

    public IAsyncEnumerable<List<SourceRow>> EventsOf(string id) => RowsOf(id, _journal, _selectEvents, ReadEvent);

    public IAsyncEnumerable<List<SourceRow>> SnapshotsOf(string id) =>
        tables.Snapshots is { } table ? RowsOf(id, table, _selectSnapshots!, ReadSnapshot) : AsyncEnumerable.Empty<List<SourceRow>>();

    /// <summary>The highest number, where a deletion has left it in the metadata table.</summary>
    public async Task<long> MarkOfAsync(string id) => tables.Metadata is { } table ? await HighestAsync(table, table.Number, id) : 0;

    public async Task<HashSet<string>> IdsAsync()
    {
        HashSet<string> ids = [];
        foreach (var table in WithIds)
            ids.UnionWith(await table.Database.QueryAsync($"SELECT DISTINCT {table.Id} FROM {table}", null, row => row.GetString(0)));
        return ids;
    }

    /// <summary>It changes with each write or deletion of the plugin.</summary>
    public async Task<string> FingerprintAsync()
    {
        List<string> parts = [];
        foreach (var table in WithIds)
        {
            // SQL Server's COUNT has 32 bits. Times are added up, because the newest need not be the highest.
            string more = table == _journal ? $", MAX({_ordering}), SUM(CAST({table["deleted", "is_deleted"]} AS INT))" : "";
            parts.AddRange(await table.Database.QueryAsync($"SELECT SUM(CAST(1 AS BIGINT)), SUM({table.Number}){more} FROM {table}", null,
                row => string.Join(' ', Enumerable.Range(0, row.FieldCount).Select(row.GetValue))));
            if (table != tables.Snapshots) continue;
            var times = await table.Database.QueryAsync($"SELECT {table.Time} FROM {table}", null, row => NumberAt(row, 0));
            parts.Add($"{times.Aggregate(0L, (sum, time) => unchecked(sum + time))}");
        }

        return string.Join(';', parts);
    }

    public string[] AdviceAfter(long lastOrdering) =>
    [
        $"a projection at offset {lastOrdering} goes on at {Tail.OffsetAfter(lastOrdering)}; `cluster journal offset` converts others",
        "give the new plugins the event adapters and the `serializer` of the old plugins' sections",
    ];

    private static string SelectEvents(SqlTable journal, SqlTable? tags)
    {
        string listed = tags is null ? "NULL" : $"(SELECT string_agg({tags["tag"]}, '{UnitSeparator}') FROM {tags} "
            + $"WHERE {tags["ordering_id"]} = {journal["ordering"]})";
        var optional = ((string[])["tags", "writer_uuid", "event_manifest"]).Select(name => journal.Find(name) ?? "NULL");
        return $"SELECT {journal.Id}, {journal.Number}, {journal.Payload}, {journal.Time}, {journal["ordering"]}, "
            + $"{journal["deleted", "is_deleted"]}, {listed}, {string.Join(", ", optional)} FROM {journal}";
    }

    private static long NumberAt(DbDataReader row, int column) => row.GetValue(column) switch
    {
        DBNull => 0,
        DateTime time => time.Ticks,
        var number and (long or int or short or bool or decimal) => Convert.ToInt64(number, null),
        var other => throw new InvalidDataException($"the column {row.GetName(column)} has '{other}', which is no number"),
    };

    private static async Task<long> HighestAsync(SqlTable table, string column, string? id) => (await table.Database.QueryAsync(
        $"SELECT MAX({column}) FROM {table}{(id is null ? "" : $" WHERE {table.Id} = @id")}", id, row => NumberAt(row, 0)))[0];

    private IAsyncEnumerable<List<SourceRow>> RowsOf(string id, SqlTable table, string select, Func<DbDataReader, SourceRow> read) =>
        PagesAsync(table, $"{select} WHERE {table.Id} = @id AND", table.Number, -1, id, read, row => row.Number);

    /// <summary>The rows of one page decide how many the next has.</summary>
    private async IAsyncEnumerable<List<SourceRow>> PagesAsync(
        SqlTable table, string where, string key, long after, string? id, Func<DbDataReader, SourceRow> read, Func<SourceRow, long> keyOf)
    {
        for (int limit = table == _journal ? 100 : 4; ;)
        {
            string query = FormattableString.Invariant($"{where} {key} > {after} ORDER BY {key} {table.Database.Limit(limit)}");
            var page = await table.Database.QueryAsync(query, id, read);
            foreach (var row in page)
            {
                if (id is not null && row.Id != id) throw new InvalidDataException($"it takes '{row.Id}' for '{id}': use one spelling");
                if (keyOf(row) == after) throw new InvalidDataException($"{table.Name} has the number {after} of '{row.Id}' twice");
                after = keyOf(row);
            }

            if (page.Count > 0) yield return page;
            if (page.Count < limit) yield break;
            limit = (int)Math.Clamp(PageBytes / page.Average(row => row.Bytes.Length + 1.0), 1, PageRowsMax);
        }
    }

    private SourceRow ReadSnapshot(DbDataReader row) =>
        new(row.GetString(0), NumberAt(row, 1), NumberAt(row, 5), [], Encode(row, _ => { }));

    private SourceRow ReadEvent(DbDataReader row)
    {
        if (NumberAt(row, 6) is < 0 or > Tail.OrderingMax) throw Unfit(row, $"has an ordering outside 0 to {Tail.OrderingMax}");
        var mark = new SourceRow(row.GetString(0), NumberAt(row, 1), Tail.MigratedTime + NumberAt(row, 6), [], []);
        if (NumberAt(row, 7) != 0) return mark;
        string[] listed = (row[8] as string)?.Split(UnitSeparator) ?? [];
        if (row[9] is string { Length: > 0 } text && !text.EndsWith(tagSeparator, StringComparison.Ordinal))
            throw Unfit(row, $"has the tags '{text}', which do not end with the separator: name it with --tag-separator");
        string[] inline = (row[9] as string)?.Split(tagSeparator, StringSplitOptions.RemoveEmptyEntries) ?? [];
        // Without a column for the adapter's manifest, the plugin gives adapters that of the serializer.
        string manifest = row[11] as string ?? row[3] as string ?? "";
        byte[] body = Encode(row, to => StoredEvent.BeginBody(to, NumberAt(row, 5), row[10] as string ?? "", manifest));
        return body.Length <= EventWrite.BytesMax
            ? mark with { Tags = [.. listed.Union(inline).Order(StringComparer.Ordinal)], Bytes = body }
            : throw Unfit(row, $"has more than {EventWrite.BytesMax >> 20} MiB");
    }

    private byte[] Encode(DbDataReader row, Action<BinaryWriter> begin)
    {
        int serializer = !row.IsDBNull(2) ? (int)NumberAt(row, 2)
            : missingSerializer ?? throw Unfit(row, "has no serializer id: fill the column, or name one for all with --serializer-id");
        byte[] payload = row[4] as byte[] ?? throw Unfit(row, "has no binary payload");
        var bytes = new MemoryStream(payload.Length + 64);
        using var to = new BinaryWriter(bytes);
        begin(to);
        PayloadCodec.Write(to, serializer, row[3] as string ?? "", payload);
        return bytes.ToArray();
    }

    private static InvalidDataException Unfit(DbDataReader row, string cause) => new($"the row {row[1]} of '{row[0]}' {cause}");
}
