using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Snapshots;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// How the past events and snapshots of one persistence id compare with the running journal, byte for byte. It keeps only their numbers.
/// It also writes those that are missing, for a restore or an undo that has decided so.
/// </summary>
internal sealed class ActorComparison(ArchivedJournal past, LiveActor live)
{
    public const string Taken = "its number is taken";
    public const string OtherHistory = "the actor has begun another history since";
    public const string WouldLeaveHole = "later events were deleted too, so a recovery would skip those";

    public string Id => live.Id;

    public long PastHighest { get; } = past.HighestOf(live.Id);

    /// <summary>In the running journal.</summary>
    public long Highest { get; private set; }

    /// <summary>In the running journal. Without events, it is the number after the highest.</summary>
    public long Oldest { get; private set; }

    public EventRanges Equal { get; } = new();

    /// <summary>Their numbers have other events, or were used up by an undo.</summary>
    public EventRanges Different { get; } = new();

    /// <summary>Missing, and before the oldest event.</summary>
    public EventRanges Earlier { get; } = new();

    /// <summary>Missing, and above the highest number.</summary>
    public EventRanges Later { get; } = new();

    /// <summary>All that the running journal has.</summary>
    public List<StoredSnapshots.Listed> Snapshots { get; private set; } = [];

    public List<long> EqualSnapshots { get; } = [];

    public List<long> DifferentSnapshots { get; } = [];

    public List<long> MissingSnapshots { get; } = [];

    /// <summary>False if the id was used again after a drop. Then nothing of its past fits to what it has now.</summary>
    public bool IsSameHistory { get; private set; }

    /// <summary>Those of the ids that had their first event at the same time on both sides. No drop lies between the sides.</summary>
    public static async Task<HashSet<string>> BegunTogetherAsync(ArchivedJournal past, Store store, HashSet<string> ids)
    {
        HashSet<string> together = [];
        foreach (var partition in ids.Select(store.PartitionOf).Distinct())
        {
            var times = past.IdsOf(partition.Number).Select(entry => (entry.Number, Id: Request.Utf8.GetString(entry.Rest.Span)))
                .Where(one => ids.Contains(one.Id)).ToDictionary(one => one.Number, one => one.Id);
            if (times.Count == 0) continue;
            await foreach (var entry in partition.ReadAsync(SeriesNames.Ids, times.Keys.Min(), times.Keys.Max()).SelectMany(page => page))
                if (times.TryGetValue(entry.Number, out string? id) && id == Request.Utf8.GetString(entry.Rest.Span)) together.Add(id);
        }

        return together;
    }

    /// <summary>Only reads.</summary>
    /// <param name="hasBegunTogether">See <see cref="BegunTogetherAsync"/>.</param>
    public async Task RunAsync(bool hasBegunTogether)
    {
        Highest = await live.HighestAsync();
        await CompareEventsAsync();
        Snapshots = await live.SnapshotsAsync();
        var byNumber = Snapshots.ToDictionary(snapshot => snapshot.Number);
        foreach (long number in past.SnapshotNumbersOf(Id))
        {
            if (!byNumber.TryGetValue(number, out var stored)) MissingSnapshots.Add(number);
            else if (await live.IsSameAsync(stored, past.SnapshotAt(Id, number)!)) EqualSnapshots.Add(number);
            else DifferentSnapshots.Add(number);
        }

        // An id without events is in no list of ids, so only its snapshots can tell.
        bool hasOnlyPastSnapshots = Highest == 0 && Snapshots.Count == EqualSnapshots.Count;
        bool continuesSnapshots = PastHighest == 0 && (EqualSnapshots.Count > 0 || MissingSnapshots.Count + DifferentSnapshots.Count == 0);
        IsSameHistory = hasBegunTogether || !Equal.IsEmpty || hasOnlyPastSnapshots || continuesSnapshots;
    }

    /// <summary>Snapshots go before the events, which may begin after them. Returns whether it was written.</summary>
    public Task<bool> RestoreSnapshotAsync(long number) =>
        live.AddSnapshotAsync(past.SnapshotAt(Id, number)!, highestMax: Highest == 0 ? 0 : long.MaxValue);

    /// <summary>The newest first, so that the stored events never have a hole. Returns how many steps it has written.</summary>
    /// <param name="addNewest">Writes the first step in its own way, and returns whether it has.</param>
    public async Task<int> RestoreEarlierAsync(Func<List<SourceRow>, Task<bool>>? addNewest = null)
    {
        if (!Earlier.IsEmpty) await live.FinishDeletionAsync(Oldest);
        int written = 0;
        foreach (var step in Enumerable.Reverse(Earlier.Steps))
        {
            var events = EventsIn(step);
            var adding = written == 0 && addNewest is not null ? addNewest(events) : live.PrependAsync(events, Oldest);
            if (!await adding) break;
            Oldest = step.First;
            written++;
        }

        return written;
    }

    /// <summary>The oldest first, as the actor wrote them. Returns how many steps it has written.</summary>
    public async Task<int> RestoreLaterAsync()
    {
        int written = 0;
        for (; written < Later.Steps.Count && await live.AppendAsync(EventsIn(Later.Steps[written]), Highest); written++)
            Highest = Later.Steps[written].Last;

        // The newest events may have been deleted. Their numbers must stay used.
        if (written == Later.Steps.Count && Highest < PastHighest && await live.UseUpAsync(PastHighest, Highest)) Highest = PastHighest;
        return written;
    }

    private List<SourceRow> EventsIn(EventRange range) => [.. past.EventsFrom(Id, range.First).Take((int)range.Count)];

    private async Task CompareEventsAsync()
    {
        await using var stored = live.EventsAsync(1, Highest).GetAsyncEnumerator();
        bool hasStored = await stored.MoveNextAsync();
        Oldest = hasStored ? stored.Current.Number : Highest + 1;
        foreach (var row in past.EventsFrom(Id, first: 1))
        {
            while (hasStored && stored.Current.Number < row.Number) hasStored = await stored.MoveNextAsync();
            if (row.Number > Highest) Later.Add(row.Number, row.Bytes.Length);
            else if (row.Number < Oldest) Earlier.Add(row.Number, row.Bytes.Length);
            else if (hasStored && stored.Current.Number == row.Number && row.IsSameAs(stored.Current)) Equal.Add(row.Number);
            else Different.Add(row.Number);
        }
    }
}
