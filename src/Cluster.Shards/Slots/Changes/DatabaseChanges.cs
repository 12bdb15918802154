using Cluster.Actors.Slots.Changes;

namespace Cluster.Shards.Slots.Changes;

/// <summary>The flushes and swaps of a record. They come first, because its keys name the database that they end up in.</summary>
internal static class DatabaseChanges
{
    /// <summary>Null if there are none.</summary>
    /// <param name="only">The reader's database, or null for all.</param>
    /// <exception cref="ChangeFeedException">A swap has brought keys into that database which the reader has never seen.</exception>
    public static List<Change>? Of(int shard, KeyRange keys, in RecordView record, int? only)
    {
        if (only is { } wanted && !keys.Has(wanted)) return null;
        var flush = new Change(shard, record.Lsn, record.Term, record.Timestamp, ChangeKind.Flush, default, default, 0, EndsRecord: true);
        if (record.Kind != RecordKind.Keys) return record.Kind == RecordKind.FlushKeys ? [flush with { Database = only }] : null;
        List<Change>? changes = null;
        int[]? sources = null;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (DatabaseEntry.Of(operation.Key, operation.Value) is not var (database, _, source)) continue;
            if (only is not null && database != only) continue;
            if (source == DatabaseTable.None) return [flush with { Database = database }];

            // A transaction's swaps are stored as their sum. This takes it apart again.
            int other = Array.IndexOf(sources ??= [.. Enumerable.Range(0, DatabaseTable.Count)], source);
            if (other == database) continue;
            if (only is not null)
                throw new ChangeFeedException($"SWAPDB has replaced the keys of database {only} at LSN {record.Lsn} of shard {shard}: "
                    + "advance the slot to that LSN and start again from a full copy, or read all databases", isTransient: false);
            (sources[database], sources[other]) = (source, sources[database]);
            (changes ??= []).Add(flush with { Kind = ChangeKind.Swap, Database = database, OtherDatabase = other });
        }

        return changes;
    }
}
