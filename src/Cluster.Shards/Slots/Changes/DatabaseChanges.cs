using Cluster.Storage.Keys.Operations;

namespace Cluster.Shards.Slots.Changes;

/// <summary>A flush, or a swap of two databases.</summary>
/// <param name="Database">Null for a flush of all databases.</param>
/// <param name="SwappedWith">Null for a flush.</param>
internal readonly record struct DatabaseChange(int? Database, int? SwappedWith = null);

/// <summary>The flushes and swaps of a record. They come first, because its keys name the database that they end up in.</summary>
internal static class DatabaseChanges
{
    /// <summary>Null if there are none.</summary>
    public static List<DatabaseChange>? Of(in RecordView record)
    {
        if (record.Kind != RecordKind.Keys) return record.Kind == RecordKind.FlushKeys ? [new(Database: null)] : null;
        List<DatabaseChange>? changes = null;
        int[]? sources = null;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (DatabaseEntry.Of(operation.Key, operation.Value) is not var (database, _, source)) continue;
            if (source == DatabaseTable.None) return [new(database)];

            // A transaction's swaps are stored as their sum. This takes it apart again.
            int other = Array.IndexOf(sources ??= [.. Enumerable.Range(0, DatabaseTable.CountMax)], source);
            if (other == database) continue;
            (sources[database], sources[other]) = (source, sources[database]);
            (changes ??= []).Add(new(database, other));
        }

        return changes;
    }
}
