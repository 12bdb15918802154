using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Chain;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Keys;

namespace Cluster.Storage.Archive.Restore;

public enum ArchivedChangeKind
{
    Set,
    Delete,

    /// <summary>Every key of the shard went.</summary>
    FlushAll,
}

/// <summary>What one archived record did to a key.</summary>
/// <param name="Shard">Where.</param>
/// <param name="Lsn">Restore to the record before it, and it has not happened.</param>
/// <param name="Time">µs since 1970. If a wrong clock stamped it, the latest moment at which it can have been written.</param>
/// <param name="Kind">What.</param>
/// <param name="ValueBytes">Length of a value that was set.</param>
/// <param name="ExpiresAt">µs since 1970, 0 for never.</param>
public readonly record struct ArchivedChange(int Shard, Lsn Lsn, long Time, ArchivedChangeKind Kind, int ValueBytes, long ExpiresAt)
{
    /// <summary>If a wrong clock stamped it, the earliest moment at which it can have been written; 0 if that is unknown.</summary>
    public long? Earliest { get; init; }
}

/// <summary>Records in the time of a search that could not be searched: they are missing, or lie behind a hole.</summary>
/// <param name="Shard">Whose.</param>
/// <param name="First">The first of them.</param>
/// <param name="Last">None if nothing is known of the shard.</param>
public readonly record struct UnsearchedRecords(int Shard, Lsn First, Lsn Last);

/// <summary>
/// Looks through the archived records of shards, oldest first: when was this written, who emptied that. What a snapshot has taken the place
/// of is known by its values alone.
/// </summary>
public sealed class ArchiveSearch(IObjectStore store, ArchiveCatalog catalog, IReadOnlyList<AgeIdentity> identities, RetryPolicy retries)
{
    /// <summary>Records outside are passed over, µs.</summary>
    public long From { get; init; } = long.MinValue;

    public long Through { get; init; } = long.MaxValue;

    /// <summary>The records that must be there. In an archive in use, take them from an earlier listing: leases run ahead.</summary>
    public IReadOnlyDictionary<int, Lsn> Ends { get; init; } = catalog.KnownEnds();

    /// <param name="shard">Where to look.</param>
    /// <param name="key">Null: for records that empty the shard, and nothing else. Such records are told of a key too.</param>
    /// <param name="found">Gets each change, in the order of the log.</param>
    /// <param name="cancellation">Ends it between two records.</param>
    /// <returns>What was left out. Records before the oldest snapshot do not count: retention deletes them on purpose.</returns>
    public async Task<List<UnsearchedRecords>> RunAsync(
        int shard, ReadOnlyMemory<byte>? key, Action<ArchivedChange> found, CancellationToken cancellation = default)
    {
        var chains = catalog.Chains(shard);
        var end = Lsn.Max(Ends.GetValueOrDefault(shard), chains.Newest?.End ?? Lsn.None);
        if (chains.Chains.Count == 0)
            return [new(shard, Lsn.First, end)];
        var times = chains.Times;
        var after = From <= 0 ? Lsn.None : times.CertainlyBy(From - 1).After;
        var through = Through > times.CompleteThrough(end) ? end : times.PossiblyBy(Through).Through;
        var offsets = catalog.Objects.SelectMany(static value => value.Ranges).Where(range => range.Shard == shard)
            .SelectMany(static range => range.ExpiryOffsets).OrderBy(static change => change.Lsn).ToList();
        var unsearched = new List<UnsearchedRecords>();
        var last = chains.Chains[0].StartMark.Lsn;
        foreach (var chain in chains.Chains)
        {
            SkipTo(chain.StartMark.Lsn);
            foreach (var step in chain.Steps.Where(step => step.Through > last))
            {
                if (step.Through > after && last < through)
                    (await ReadAsync(step, last, key, cancellation).ConfigureAwait(false)).ForEach(Report);
                last = step.Through;
            }
        }

        SkipTo(end);
        return unsearched;

        void SkipTo(Lsn lsn)
        {
            if (lsn > last && lsn > after && last < through)
                unsearched.Add(new(shard, last.Next, lsn));
            last = Lsn.Max(last, lsn);
        }

        void Report(ArchivedChange change)
        {
            var (earliest, latest) = times.Of(change.Lsn, change.Time);
            var timeToLive = change.ExpiresAt - change.Time - offsets.FindLast(offset => offset.Lsn <= change.Lsn).Offset;
            var expiresAt = change.ExpiresAt == 0 ? 0 : latest + timeToLive;
            if (latest >= From && earliest <= Through)
                found(change with { Time = latest, Earliest = earliest < latest ? earliest : null, ExpiresAt = expiresAt });
        }
    }

    private async Task<List<ArchivedChange>> ReadAsync(ChainStep step, Lsn after, ReadOnlyMemory<byte>? key, CancellationToken token)
    {
        var changes = new List<ArchivedChange>();
        await RangeReader.ReadAsync(store, catalog.Root, step.Object, step.Range, identities, retries, Begin, token).ConfigureAwait(false);
        return changes;

        ArchivedRecordVisitor Begin()
        {
            changes.Clear();
            return (in RecordView record) =>
            {
                if (record.Lsn > after && record.Lsn <= step.Through)
                    Look(step.Range.Shard, record, key, changes);
            };
        }
    }

    private static void Look(int shard, in RecordView record, ReadOnlyMemory<byte>? key, List<ArchivedChange> changes)
    {
        if (record.Kind == RecordKind.FlushKeys)
            changes.Add(new(shard, record.Lsn, record.Timestamp, ArchivedChangeKind.FlushAll, 0, 0));
        if (record.Kind != RecordKind.Keys || key is not { } wanted)
            return;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (operation.Key.SequenceEqual(wanted.Span))
                changes.Add(new(shard, record.Lsn, record.Timestamp, operation.Kind == KeyOperationKind.Put ? ArchivedChangeKind.Set : ArchivedChangeKind.Delete, operation.Value.Length, operation.ExpiresAt));
        }
    }
}
