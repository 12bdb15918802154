using Akka.Persistence;
using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Snapshots;
using Cluster.Commands.Collections;
using Entry = Akka.Persistence.Replicated.Client.Entry;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// The events and snapshots of one persistence id in an open journal, whose actor may be running. Each change has a condition (C89), and
/// returns false if that has failed.
/// </summary>
internal sealed class LiveActor(Store store, string id)
{
    private const string Oldest = "OLDEST", Highest = "HIGHEST", Keep = "KEEP", Drop = "DROP";

    private readonly Partition _partition = store.PartitionOf(id);
    private readonly StoredSnapshots _snapshots = new(store.PartitionOf(id), id);

    public string Id => id;

    public Task<long> HighestAsync() => MigrationTarget.PeekAsync(_partition, SeriesNames.Events(id));

    public IAsyncEnumerable<Entry> EventsAsync(long first, long last) =>
        _partition.ReadAsync(SeriesNames.Events(id), first, last).SelectMany(page => page);

    /// <summary>The newest first.</summary>
    public ValueTask<List<StoredSnapshots.Listed>> SnapshotsAsync() => _snapshots.FindAsync(SnapshotSelectionCriteria.Latest).ToListAsync();

    public async Task<bool> IsSameAsync(StoredSnapshots.Listed stored, SourceRow snapshot) => stored.Timestamp.Ticks == snapshot.Time
        && await _snapshots.ReadAsync(stored) is { } bytes && bytes.Rest.Span.SequenceEqual(snapshot.Bytes);

    /// <summary>Only if its number has none.</summary>
    /// <param name="highestMax">The id's highest number must not be above it.</param>
    public async Task<bool> AddSnapshotAsync(SourceRow snapshot, long highestMax) =>
        await _snapshots.SaveAsync(new(id, snapshot.Number, new DateTime(snapshot.Time, DateTimeKind.Utc)), snapshot.Bytes, highestMax) > 0;

    /// <summary>Only if it is the newest. It uses up one more number, so an actor that has recovered it cannot persist.</summary>
    public async Task<bool> DropSnapshotAsync(StoredSnapshots.Listed stored, long highest) =>
        await AmendAsync(Drop, highest, [Unused(highest + 1)], stored.Token)
        || (await IsUsedUpAsync(highest + 1)
            && !await _snapshots.FindAsync(SnapshotSelectionCriteria.Latest).Take(1).AnyAsync(newest => newest.Number >= stored.Number));

    /// <summary>Removes what an unfinished deletion has hidden (C85). No reader sees a change.</summary>
    public Task FinishDeletionAsync(long oldest) => _partition.DeleteAsync(id, oldest - 1);

    /// <summary>Puts events before the oldest one, unless a deletion has come between.</summary>
    public Task<bool> PrependAsync(List<SourceRow> events, long oldest) => AddAsync(Oldest, oldest, events);

    /// <summary>Puts events after the highest number, unless the actor has persisted meanwhile.</summary>
    public Task<bool> AppendAsync(List<SourceRow> events, long highest) => AddAsync(Highest, highest, events);

    /// <summary>Uses up the numbers through one, so that no event gets them.</summary>
    public async Task<bool> UseUpAsync(long number, long highest) =>
        await AmendAsync(Highest, highest, [Unused(number)]) || await IsUsedUpAsync(number);

    /// <summary>
    /// Removes the newest events, and uses up one more number. An actor that has recovered them therefore fails at its next persist.
    /// </summary>
    /// <param name="events">Null if only that number is to be used up.</param>
    /// <param name="newest">The newest snapshot, which may include them. If it is null, none may.</param>
    /// <param name="earlier">Events that return in the same record. Then no other may be left.</param>
    public async Task<bool> RetractAsync(EventRange? events, long highest, StoredSnapshots.Listed? newest, List<SourceRow> earlier)
    {
        var numbers = events is var (first, last) ? Enumerable.Sequence(first, last, 1) : [];
        var changes = numbers.Append(highest + 1).Select(Unused).Concat(earlier);
        if (await AmendAsync(newest is null ? Highest : Keep, highest, changes, newest?.Token)) return true;
        bool areGone = events is not { } range || !await EventsAsync(range.First, range.Last).AnyAsync();
        return areGone && await IsUsedUpAsync(highest + 1) && (earlier is [] || await HasAsync(earlier[^1]));
    }

    /// <summary>Tells a command whose reply was lost from one that the actor has overtaken.</summary>
    private async Task<bool> IsUsedUpAsync(long number) => await HighestAsync() >= number && !await EventsAsync(number, number).AnyAsync();

    private SourceRow Unused(long number) => new(id, number, Time: 0, [], []);

    /// <summary>A command whose reply was lost is repeated, and then fails its condition. The stored events then tell.</summary>
    private async Task<bool> AddAsync(string condition, long seen, List<SourceRow> events) =>
        await AmendAsync(condition, seen, events) || await HasAsync(events[^1]);

    private ValueTask<bool> HasAsync(SourceRow row) => EventsAsync(row.Number, row.Number).AnyAsync(row.IsSameAs);

    private async Task<bool> AmendAsync(string condition, long seen, IEnumerable<SourceRow> events, long? token = null)
    {
        var request = Request.Of("JOURNAL.AMEND", _partition.Key, condition).Add(seen);
        if (token is not null) request.Add(token.Value);
        foreach (var row in events) row.AddTo(request);
        return (await _partition.CallAsync(request)).Number == 1;
    }
}
