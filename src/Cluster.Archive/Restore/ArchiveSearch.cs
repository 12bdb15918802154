using Cluster.Archive.Chain;
using Cluster.ObjectStores.Age;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Archive.Restore;

internal enum ArchivedChangeKind
{
    Set,
    Delete,

    /// <summary>All keys of the shard were deleted.</summary>
    FlushAll,

    /// <summary>The keys of one database in the shard were deleted.</summary>
    FlushDatabase,

    /// <summary>The database got the keys of another.</summary>
    Swap,

    /// <summary>The record changed keys that <see cref="ArchiveSearch.Keys"/> accepts.</summary>
    Operations,
}

/// <summary>What one archived record did to a key.</summary>
/// <param name="Lsn">Restore to the preceding record to undo the change.</param>
/// <param name="Time">µs since 1970. If a wrong clock stamped it, the latest moment at which it can have been written.</param>
/// <param name="ValueBytes">Length of a value that was set.</param>
/// <param name="ExpiresAt">µs since 1970, 0 for never.</param>
internal readonly record struct ArchivedChange(int Shard, Lsn Lsn, long Time, ArchivedChangeKind Kind, int ValueBytes, long ExpiresAt)
{
    /// <summary>0 for a string of any size, and otherwise the tag of a collection.</summary>
    public byte Tag { get; init; }

    /// <summary>If a wrong clock stamped it, the earliest moment at which it can have been written; 0 if that is unknown.</summary>
    public long? Earliest { get; init; }

    /// <summary>Only for <see cref="ArchiveSearch.Deletions"/>.</summary>
    public byte[]? Key { get; init; }

    /// <summary>Only for <see cref="ArchivedChangeKind.Operations"/>, in their order.</summary>
    internal IReadOnlyList<ArchivedOperation>? Operations { get; init; }

    /// <summary>Of a flush of one database, or of a swap.</summary>
    internal int Database { get; init; }
}

/// <summary>Records in the search period that could not be searched, because they are missing or follow a hole.</summary>
/// <param name="Last">None if nothing is known of the shard.</param>
internal readonly record struct UnsearchedRecords(int Shard, Lsn First, Lsn Last);

/// <summary>
/// Searches archived records, oldest first, for changes to a key or flushes of a shard. History that survives only in a snapshot cannot be
/// searched.
/// </summary>
internal sealed class ArchiveSearch(IObjectStore store, ArchiveCatalog catalog, IReadOnlyList<AgeIdentity> identities, RetryPolicy retries)
{
    /// <summary>The start of the search period, in µs.</summary>
    public long From { get; init; } = long.MinValue;

    public long Through { get; init; } = long.MaxValue;

    /// <summary>The database of the key, and of the flushes and swaps that are reported. Null for all.</summary>
    public int? Database { get; init; } = 0;

    /// <summary>A search of all databases leaves out those from this number on.</summary>
    internal int DatabaseCount { get; init; } = int.MaxValue;

    /// <summary>If given, each record that changes names which it accepts is reported once. It gets system keys too.</summary>
    internal Func<ReadOnlySpan<byte>, bool>? Keys { get; init; }

    /// <summary>If given, the deletions of all keys whose names it accepts are reported too.</summary>
    public Func<ReadOnlySpan<byte>, bool>? Deletions { get; init; }

    /// <summary>
    /// The last record expected of each shard. For a live archive, take these from an earlier listing, because leases run ahead.
    /// </summary>
    public IReadOnlyDictionary<int, Lsn> Ends { get; init; } = catalog.KnownEnds();

    /// <param name="key">Null to find only flushes of the shard. Flushes are reported for a key too.</param>
    /// <param name="found">Receives each change, in log order.</param>
    /// <returns>The ranges that could not be searched. Excludes records before the oldest snapshot, which retention deletes.</returns>
    public async Task<List<UnsearchedRecords>> RunAsync(
        int shard, ReadOnlyMemory<byte>? key, Action<ArchivedChange> found, CancellationToken cancellation = default)
    {
        var position = new Position();
        await ContinueAsync(shard, key, Awaitable(found), position, cancellation).ConfigureAwait(false);
        return position.Unsearched;
    }

    internal static Func<ArchivedChange, Task> Awaitable(Action<ArchivedChange> found) => change =>
    {
        found(change);
        return Task.CompletedTask;
    };

    /// <summary>A live archive merges and deletes objects meanwhile. The search then goes on where it was, with a new listing.</summary>
    /// <param name="create">Gets the newest listing.</param>
    internal static async Task<List<UnsearchedRecords>> RunAsync(
        RestorePlanSession planning, Func<ArchiveCatalog, ArchiveSearch> create, int shard, ReadOnlyMemory<byte>? key,
        Func<ArchivedChange, Task> found, CancellationToken cancellation)
    {
        for (var position = new Position(); ;)
        {
            try
            {
                await create(planning.Catalog).ContinueAsync(shard, key, found, position, cancellation).ConfigureAwait(false);
                return [.. position.Unsearched.Distinct()];
            }
            catch (ArchiveException error) when (error.IsMissing)
            {
                if (!await planning.LearnAsync(error, cancellation).ConfigureAwait(false))
                    throw;
            }
        }
    }

    private async Task ContinueAsync(
        int shard, ReadOnlyMemory<byte>? key, Func<ArchivedChange, Task> found, Position position, CancellationToken cancellation)
    {
        var unsearched = position.Unsearched;
        var chains = catalog.Chains(shard);
        var end = Lsn.Max(Ends.GetValueOrDefault(shard), chains.Newest?.End ?? Lsn.None);
        if (chains.Chains.Count == 0)
        {
            unsearched.Add(new(shard, Lsn.First, end));
            return;
        }

        var times = chains.Times;
        var after = From <= 0 ? Lsn.None : times.CertainlyBy(From - 1).After;

        // A child's records up to its Ready mark are the copy, and no changes.
        var isChild = catalog.History is { } history && history.Has(shard) && history[shard].BornIn > 0;
        var copied = isChild ? chains.Filled?.Lsn ?? chains.Newest!.End : Lsn.None;
        after = Lsn.Max(after, copied);
        var through = Through > times.CompleteThrough(end) ? end : times.PossiblyBy(Through).Through;
        var offsets = catalog.Objects.SelectMany(static value => value.Ranges)
            .Where(range => range.Shard == shard && range.Branch == chains.Branch)
            .SelectMany(static range => range.ExpiryOffsets).OrderBy(static change => change.Lsn).ToList();
        // An LSN of an abandoned branch would name another record in a restore.
        if (From < chains.Begun && chains.Abandoned!.Newest is { } lost)
            unsearched.Add(new(shard, chains.Abandoned.Chains[0].StartMark.Lsn.Next, lost.End));
        var last = position.Last ?? chains.Chains[0].StartMark.Lsn;
        foreach (var chain in chains.Chains)
        {
            SkipTo(chain.StartMark.Lsn);
            foreach (var step in chain.Steps.Where(step => step.Through > last))
            {
                position.Last = last;
                if (step.Through > after && last < through)
                {
                    foreach (var change in await ReadAsync(step, last, key, cancellation).ConfigureAwait(false))
                        await ReportAsync(change).ConfigureAwait(false);
                }

                last = step.Through;
            }
        }

        SkipTo(end);

        void SkipTo(Lsn lsn)
        {
            if (lsn > last && lsn > after && last < through)
                unsearched.Add(new(shard, last.Next, lsn));
            last = Lsn.Max(last, lsn);
        }

        Task ReportAsync(ArchivedChange change)
        {
            var (earliest, latest) = times.Of(change.Lsn, change.Time);
            var timeToLive = change.ExpiresAt - change.Time - offsets.FindLast(offset => offset.Lsn <= change.Lsn).Offset;
            var expiresAt = change.ExpiresAt == 0 ? 0 : latest + timeToLive;
            return change.Lsn > copied && latest >= From && earliest <= Through
                ? found(change with { Time = latest, Earliest = earliest < latest ? earliest : null, ExpiresAt = expiresAt })
                : Task.CompletedTask;
        }
    }

    private sealed class Position
    {
        /// <summary>The records up to here are dealt with.</summary>
        public Lsn? Last { get; set; }

        public List<UnsearchedRecords> Unsearched { get; } = [];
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

    private void Look(int shard, in RecordView record, ReadOnlyMemory<byte>? key, List<ArchivedChange> changes)
    {
        if (record.Kind == RecordKind.FlushKeys)
            changes.Add(new(shard, record.Lsn, record.Timestamp, ArchivedChangeKind.FlushAll, 0, 0));
        if (record.Kind != RecordKind.Keys)
            return;
        var first = changes.Count;
        List<ArchivedOperation>? accepted = null;
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (Accepted(operation) is { } wantedOperation)
                (accepted ??= []).Add(wantedOperation);
            if (Deletions is { } accepts && operation.Kind != KeyOperationKind.Put && Covers(operation.Database)
                && !SpaceKeys.IsHidden(operation.Key) && SpaceKeys.NameOf(operation.Key) is var name && accepts(name))
                changes.Add(new(shard, record.Lsn, record.Timestamp, ArchivedChangeKind.Delete, 0, 0) { Key = name.ToArray() });

            // An operation names the database that has its key after the record's swaps, so those come first.
            if (DatabaseEntry.Of(operation.Key, operation.Value) is { } entry && Covers(entry.Database) && entry.Source != entry.Database)
                changes.Insert(first, new(shard, record.Lsn, record.Timestamp,
                    entry.Source == DatabaseTable.None ? ArchivedChangeKind.FlushDatabase : ArchivedChangeKind.Swap, 0, 0)
                {
                    Database = entry.Database,
                });
            if (key is { } wanted && Covers(operation.Database) && SpaceKeys.NameOf(operation.Key).SequenceEqual(wanted.Span))
                changes.Add(new(shard, record.Lsn, record.Timestamp,
                    operation.Kind == KeyOperationKind.Put ? ArchivedChangeKind.Set : ArchivedChangeKind.Delete,
                    StringHead.LengthOf(operation.Tag, operation.Value), operation.ExpiresAt)
                {
                    Tag = operation.Tag == StringHead.Tag ? default : operation.Tag,
                });
        }

        if (accepted is not null)
            changes.Add(new(shard, record.Lsn, record.Timestamp, ArchivedChangeKind.Operations, 0, 0) { Operations = accepted });
    }

    private bool Covers(int database) =>
        Database is { } only ? database == only : database != DatabaseTable.None && database < DatabaseCount;

    private ArchivedOperation? Accepted(in KeyOperationView operation)
    {
        if (Keys is null || !Covers(operation.Database))
            return null;
        var isSystem = SystemKeys.Contains(operation.Key);
        var name = isSystem ? operation.Key : SpaceKeys.NameOf(operation.Key);
        if ((!isSystem && SpaceKeys.IsHidden(operation.Key)) || !Keys(name))
            return null;
        var isDeletion = operation.Kind != KeyOperationKind.Put;
        return new(name.ToArray(), isDeletion, isSystem && !isDeletion ? operation.Value.ToArray() : null);
    }
}
