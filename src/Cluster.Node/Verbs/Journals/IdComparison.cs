using Akka.Persistence;
using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Queries;
using Akka.Persistence.Replicated.Snapshots;

namespace Cluster.Node.Verbs.Journals;

/// <summary>Reads all of one persistence id on both sides, byte for byte, and mends in the journal what differs.</summary>
/// <param name="listedAt">Its time in the journal's list of ids.</param>
internal sealed class IdComparison(IJournalSource source, MigrationTarget target, string id, long listedAt)
{
    /// <summary>One to remove the id, one to copy it, and one that finds both sides equal.</summary>
    private const int PassesMax = 3;

    private readonly Partition _partition = target.Store.PartitionOf(id);

    /// <summary>The counts of a pass that has found no difference. Null if every pass had to mend.</summary>
    public async Task<(long Events, long Snapshots)?> RunAsync()
    {
        long? events = null, snapshots = null;
        for (int pass = 0; pass < PassesMax; pass++)
            (events, snapshots) = (events ?? await CompareEventsAsync(), snapshots ?? await CompareSnapshotsAsync());
        return events is null || snapshots is null ? null : (events.Value, snapshots.Value);
    }

    private async Task<long?> CompareEventsAsync()
    {
        string series = SeriesNames.Events(id);
        long stored = await MigrationTarget.PeekAsync(_partition, series), highest = 0, count = 0, surplus = 0;
        await using var copies = _partition.ReadAsync(series, 1, stored).SelectMany(page => page).GetAsyncEnumerator();
        bool hasCopy = await copies.MoveNextAsync(), isEqual = true;
        await foreach (var page in source.EventsOf(id))
        {
            List<SourceRow> missing = [];
            foreach (var row in page.Where(row => row.Bytes.Length > 0))
            {
                for (; hasCopy && copies.Current.Number < row.Number; hasCopy = await copies.MoveNextAsync())
                    surplus = copies.Current.Number;
                bool isThere = hasCopy && copies.Current.Number == row.Number;
                if (!isThere || !row.IsSameAs(copies.Current)) missing.Add(row);
                if (isThere) hasCopy = await copies.MoveNextAsync();
                count++;
            }

            await target.ImportAsync(missing);
            (highest, isEqual) = (page[^1].Number, isEqual && missing.Count == 0);
        }

        // Only the oldest events can be deleted. The next pass copies those that should have stayed.
        highest = Math.Max(highest, await source.MarkOfAsync(id));
        if (hasCopy || stored > highest) surplus = stored;
        await _partition.DeleteAsync(id, surplus, target.Claim);
        if (stored > highest) await _partition.CallAsync(Request.Of("JOURNAL.FORGET", _partition.Key, id).Add(listedAt).Add(target.Claim));
        else if (stored < highest && await MigrationTarget.PeekAsync(_partition, series) < highest)
            await target.ImportAsync([new SourceRow(id, highest, Tail.MigratedTime, [], [])]);
        return isEqual && surplus == 0 && stored == highest ? count : null;
    }

    private async Task<long?> CompareSnapshotsAsync()
    {
        var snapshots = new StoredSnapshots(_partition, id, target.Claim);
        var copies = await snapshots.FindAsync(SnapshotSelectionCriteria.Latest).ToDictionaryAsync(copy => copy.Number);
        var (count, isEqual) = (copies.Count, true);
        await foreach (var row in source.SnapshotsOf(id).SelectMany(page => page))
        {
            if (copies.Remove(row.Number, out var copy) && copy.Timestamp.Ticks == row.Time
                && await snapshots.ReadAsync(copy) is { } bytes && bytes.Rest.Span.SequenceEqual(row.Bytes)) continue;
            await snapshots.SaveAsync(new SnapshotMetadata(id, row.Number, new DateTime(row.Time, DateTimeKind.Utc)), row.Bytes);
            isEqual = false;
        }

        foreach (var surplus in copies.Values) await snapshots.DropAsync(surplus);
        return isEqual && copies.Count == 0 ? count : null;
    }
}
