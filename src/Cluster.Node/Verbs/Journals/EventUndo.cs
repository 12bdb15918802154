using Akka.Persistence.Replicated.Client;
using Akka.Persistence.Replicated.Snapshots;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Journals;

/// <summary>
/// `archive undo --journal NAME`, for one actor (docs/design/journal.md#restore-and-undo). The snapshots of the mistake go last, because
/// they may be the only trace of the events that it has deleted.
/// </summary>
/// <param name="after">Null if the mistake is a drop, which ends with an empty journal.</param>
internal sealed class EventUndo(UndoJob job, ArchivedJournal before, ArchivedJournal? after, LiveActor live)
{
    private const string Dropped = "the journal was dropped after the mistake";
    private const string DeletedLater = "the actor has deleted more after the mistake";
    private const string Followed = "the actor has persisted or saved a snapshot after the mistake";
    private const string PastIsLacking = "some of what the actor had before the mistake cannot return";
    private const string Overtaken = "the actor has written during the undo";

    private readonly ActorComparison _found = new(before, live);
    private readonly long _highestAfter = after?.HighestOf(live.Id) ?? 0;
    private readonly SourceRow? _firstAfter = after?.EventsFrom(live.Id, first: 1).FirstOrDefault();
    private bool _hasReturned, _hasRetracted;

    /// <summary>How many numbers this run has used up.</summary>
    private int _usedUp;

    private string Id => live.Id;

    /// <summary>The highest number, unless the actor has written during the undo.</summary>
    private long Highest => _found.Highest + _usedUp;

    private long OldestAfter => _firstAfter?.Number ?? _highestAfter + 1;

    public static Task<int> RunAsync(UndoJob job, NamedData.Events named, CancellationToken cancellation) =>
        JournalRestore.ConnectAsync(job.Address, job.Before, cancellation, async (port, life) =>
        {
            var store = MigrationTarget.OpenStore(port, named.Journal, life);
            if (named.Actor is { } only) await RefuseClosedAsync(store, [only]);
            using var before = await ArchivedJournal.ReadAsync(job.Before, store, named.Actor, life);
            using var after = await ArchivedJournal.ReadAsync(job.After, store, named.Actor, life);
            if (before.IsClosed || after is { IsClosed: true, IsBeingDropped: false })
                throw new NodeRefusedException($"{named.Journal} was being dropped or migrated at --since or --until; widen the span");
            if (named.Actor is not { } id)
            {
                var dropped = await DroppedIdsAsync(named.Journal, store, before, after);
                await RefuseClosedAsync(store, dropped);
                return await UndoAllAsync(job, store, before, after: null, dropped);
            }

            if ((await before.IdsAsync()).Count + (await after.IdsAsync()).Count == 0)
                throw new NodeRefusedException($"the archive has no actor {id} in {named.Journal} at --since or at --until");
            return await UndoAllAsync(job, store, before, after.IsBeingDropped ? null : after, [id]);
        });

    /// <summary>A closed partition refuses this question.</summary>
    private static async Task RefuseClosedAsync(Store store, HashSet<string> ids)
    {
        foreach (string id in ids.DistinctBy(store.PartitionOf)) await store.PartitionOf(id).HighestAsync(id);
    }

    /// <summary>Any other span is refused, because its undo would remove the good events of actors that the user has not named.</summary>
    private static async Task<HashSet<string>> DroppedIdsAsync(string journal, Store store, ArchivedJournal before, ArchivedJournal after)
    {
        // Only a drop takes entries out of the lists of ids.
        var listed = FirstEventTimes(before).ToHashSet();
        bool isDropped = after.IsBeingDropped
            || (listed.Count > 0 ? !listed.Overlaps(FirstEventTimes(after)) : (await after.IdsAsync()).Count == 0);
        return isDropped ? await before.IdsAsync() : throw new NodeRefusedException(
            $"the span has not dropped {journal}, so the undo needs --actor ID; `cluster journal ids` lists them");

        IEnumerable<(int Partition, long Time)> FirstEventTimes(ArchivedJournal past) =>
            from partition in store.Partitions from entry in past.IdsOf(partition.Number) select (partition.Number, entry.Number);
    }

    private static async Task<int> UndoAllAsync(
        UndoJob job, Store store, ArchivedJournal before, ArchivedJournal? after, HashSet<string> ids)
    {
        var together = await ActorComparison.BegunTogetherAsync(before, store, ids);
        bool hasReturned = false, hasRetracted = false;
        foreach (string id in ids.Order(StringComparer.Ordinal))
        {
            var undo = new EventUndo(job, before, after, new(store, id));
            await undo.RunAsync(together.Contains(id));
            hasReturned |= undo._hasReturned;
            hasRetracted |= undo._hasRetracted;
        }

        int code = job.Finish();
        if (hasReturned) job.Before.Errors.WriteLine($"cluster: {JournalRestore.Advice}");
        if (hasRetracted)
        {
            job.Before.Errors.WriteLine("cluster: restart the actor if it runs: it has the mistake in its state, and fails at its next "
                + "persist. Rebuild each projection that has read the removed events");
        }

        return code;
    }

    private async Task RunAsync(bool hasBegunTogether)
    {
        await _found.RunAsync(hasBegunTogether);
        var added = await FindAddedAsync();
        string? obstacle = _found.Highest < _highestAfter ? Dropped : _found.IsSameHistory ? null : ActorComparison.OtherHistory;

        bool isWhole = await ReturnSnapshotsAsync(obstacle);
        isWhole &= await ReturnEventsAsync(obstacle, added, hasSnapshots: isWhole);
        await TakeBackAsync(added, obstacle ?? (added.IsFollowed ? Followed : isWhole ? null : PastIsLacking));
    }

    private async Task<Added> FindAddedAsync()
    {
        var added = new Added();
        await using var stored = live.EventsAsync(_found.PastHighest + 1, _highestAfter).GetAsyncEnumerator();
        bool hasStored = await stored.MoveNextAsync();
        foreach (var row in after?.EventsFrom(Id, _found.PastHighest + 1) ?? [])
        {
            while (hasStored && stored.Current.Number < row.Number) hasStored = await stored.MoveNextAsync();
            bool isStored = hasStored && stored.Current.Number == row.Number && row.IsSameAs(stored.Current);
            if (isStored) added.Events.Add(row.Number, row.Bytes.Length);
            else added.GoneEvents.Add(row.Number);
        }

        added.IsFollowed = await live.EventsAsync(_highestAfter + 1, _found.Highest).AnyAsync();
        var earlier = before.SnapshotNumbersOf(Id).ToHashSet();
        foreach (var snapshot in _found.Snapshots.ExceptBy(_found.EqualSnapshots, snapshot => snapshot.Number))
        {
            bool isOfMistake = after?.SnapshotAt(Id, snapshot.Number) is { } row && await live.IsSameAsync(snapshot, row);
            if (!isOfMistake) added.IsFollowed = true;
            else if (!earlier.Contains(snapshot.Number)) added.Snapshots.Add(snapshot);
        }

        var saved = (after?.SnapshotNumbersOf(Id) ?? []).Except(earlier);
        added.GoneSnapshots.AddRange(saved.Except(added.Snapshots.Select(snapshot => snapshot.Number)));
        return added;
    }

    /// <summary>Returns whether the journal has all earlier snapshots now.</summary>
    private async Task<bool> ReturnSnapshotsAsync(string? obstacle)
    {
        bool isWhole = true;
        foreach (long number in before.SnapshotNumbersOf(Id))
        {
            bool isEqual = _found.EqualSnapshots.BinarySearch(number) >= 0;
            SourceRow old = before.SnapshotAt(Id, number)!;
            bool isUntouched = after?.SnapshotAt(Id, number) is { } left && left.Time == old.Time && left.Bytes.SequenceEqual(old.Bytes);
            if (isUntouched || isEqual)
            {
                if (!isUntouched) job.Note(UndoEffect.Unchanged, SnapshotAt(number));
                isWhole &= isEqual;
                continue;
            }

            string? conflict = obstacle
                ?? (_found.DifferentSnapshots.Contains(number) ? ActorComparison.Taken : job.WhyKeep(SnapshotAt(number)));
            if (conflict is null && !job.IsDryRun && !await _found.RestoreSnapshotAsync(number)) conflict = Overtaken;
            job.Note(conflict is null ? UndoEffect.Restored : UndoEffect.Conflict, SnapshotAt(number), conflict);
            isWhole &= conflict is null;
        }

        return isWhole;
    }

    /// <summary>Returns whether the journal has all earlier events now.</summary>
    /// <param name="hasSnapshots">All earlier snapshots have returned.</param>
    private async Task<bool> ReturnEventsAsync(string? obstacle, Added added, bool hasSnapshots)
    {
        // A deletion takes the oldest events, and a drop takes all. So the mistake has removed those before the first that it has left.
        bool hasKeptAny = _firstAfter is { } kept
            && before.EventsFrom(Id, kept.Number).FirstOrDefault() is { } old && (old.Number, old.Time) == (kept.Number, kept.Time);
        long removedThrough = hasKeptAny ? OldestAfter - 1 : _found.PastHighest;
        var (earlier, later) = (_found.Earlier.Steps, _found.Later.Steps);
        bool hasHole = _found.Oldest > _found.PastHighest + 1;
        string? earlierObstacle = obstacle ?? (_found.Oldest > OldestAfter ? DeletedLater
            : hasHole && (added.IsFollowed || !hasSnapshots || WhyKeep(added) is not null) ? ActorComparison.WouldLeaveHole
            : WhyKeep(ItemsOf(Removed(earlier))));
        obstacle ??= WhyKeep(ItemsOf(Removed(later)));
        int earlierDone = earlierObstacle is not null ? 0
            : job.IsDryRun ? earlier.Count
            : await _found.RestoreEarlierAsync(hasHole ? events => ExchangeAsync(added, events) : null);
        int laterDone = obstacle is not null ? 0 : job.IsDryRun ? later.Count : await _found.RestoreLaterAsync();
        _hasReturned = !job.IsDryRun && earlierDone + laterDone > 0;

        NoteRemoved(UndoEffect.Conflict, earlier.SkipLast(earlierDone), earlierObstacle ?? Overtaken);
        NoteRemoved(UndoEffect.Restored, earlier.TakeLast(earlierDone));
        NoteRemoved(UndoEffect.Unchanged, _found.Equal.Steps);
        NoteRemoved(UndoEffect.Conflict, _found.Different.Steps, ActorComparison.Taken);
        NoteRemoved(UndoEffect.Restored, later.Take(laterDone));
        NoteRemoved(UndoEffect.Conflict, later.Skip(laterDone), obstacle ?? Overtaken);
        return earlierDone == earlier.Count && laterDone == later.Count && _found.Different.IsEmpty;

        void NoteRemoved(UndoEffect effect, IEnumerable<EventRange> steps, string? reason = null) => Note(effect, Removed(steps), reason);

        IEnumerable<EventRange> Removed(IEnumerable<EventRange> steps) =>
            from step in steps where step.First <= removedThrough select step with { Last = Math.Min(step.Last, removedThrough) };
    }

    /// <summary>
    /// For a mistake that has deleted some of its own events. The rest of them go before the earlier events return, the last in the same
    /// record. Invariant: no event of the mistake ever follows a hole, and the next run can tell this from a deletion.
    /// </summary>
    private async Task<bool> ExchangeAsync(Added added, List<SourceRow> earlier)
    {
        while (added.StepsLeft > 1)
            if (!await RetractAsync(added, earlier: [])) return false;
        return await RetractAsync(added, earlier);
    }

    /// <summary>Removes the newest step of the added events, if one is left.</summary>
    private async Task<bool> RetractAsync(Added added, List<SourceRow> earlier)
    {
        EventRange? step = added.StepsLeft > 0 ? added.Events.Steps[added.StepsLeft - 1] : null;
        StoredSnapshots.Listed? newest = added.Snapshots is [var first, ..] ? first : null;
        if (!await UseUpAsync(() => live.RetractAsync(step, Highest, newest, earlier))) return false;
        if (step is not null) added.StepsRemoved++;
        return true;
    }

    /// <summary>Takes a step that requires that the actor has not written since the one before, and uses up a number.</summary>
    private async Task<bool> UseUpAsync(Func<Task<bool>> step)
    {
        if (!job.IsDryRun && !await step()) return false;
        _hasRetracted = !job.IsDryRun;
        _usedUp++;
        return true;
    }

    /// <summary>
    /// Events go first, and then snapshots, each the newest first. A snapshot may be all that bridges events which the mistake has added
    /// and deleted, so it stays until no event follows those. Invariant: after each step, a recovery gives a state that the actor has had.
    /// </summary>
    private async Task TakeBackAsync(Added added, string? conflict)
    {
        conflict ??= WhyKeep(added);
        while (conflict is null && added.StepsLeft > 0)
            if (!await RetractAsync(added, earlier: [])) conflict = Overtaken;
        Note(UndoEffect.Conflict, added.Events.Steps.Take(added.StepsLeft), conflict);
        Note(UndoEffect.Removed, added.Events.Steps.Skip(added.StepsLeft));

        foreach (long number in added.GoneSnapshots) job.Note(UndoEffect.Unchanged, SnapshotAt(number));
        foreach (var snapshot in added.Snapshots)
        {
            bool isDropped = await TryAsync(() => live.DropSnapshotAsync(snapshot, Highest));
            job.Note(isDropped ? UndoEffect.Removed : UndoEffect.Conflict, SnapshotAt(snapshot.Number), conflict);
        }

        // The mistake may have deleted all its own events. A running actor still has them in its state.
        bool needsFence = conflict is null && Highest == _highestAfter && Highest > _found.PastHighest;
        if (needsFence && !await TryAsync(() => live.UseUpAsync(Highest + 1, Highest)))
            Note(UndoEffect.Conflict, [new(_found.PastHighest + 1, _highestAfter)], conflict);

        // Events that the actor has deleted live on in what has followed them. Those that an earlier run has removed do not.
        var gone = added.GoneEvents.Steps.ToLookup(step => added.IsFollowed && step.First < _found.Oldest);
        Note(UndoEffect.Conflict, gone[true], Followed);
        Note(UndoEffect.Unchanged, gone[false]);

        async Task<bool> TryAsync(Func<Task<bool>> step)
        {
            if (conflict is null && !await UseUpAsync(step)) conflict = Overtaken;
            return conflict is null;
        }
    }

    private string SnapshotAt(long number) => $"snapshot {number} of {Id}";

    private IEnumerable<string> ItemsOf(IEnumerable<EventRange> steps) => EventRanges.Join(steps).Select(range => range.Describe(Id));

    /// <summary>The items depend on each other, so one that stays keeps them all.</summary>
    private string? WhyKeep(IEnumerable<string> items) => items.Select(job.WhyKeep).FirstOrDefault(reason => reason is not null);

    private string? WhyKeep(Added added) =>
        WhyKeep(ItemsOf(added.Events.Steps).Concat(added.Snapshots.Select(snapshot => SnapshotAt(snapshot.Number))));

    private void Note(UndoEffect effect, IEnumerable<EventRange> steps, string? reason = null)
    {
        foreach (var range in EventRanges.Join(steps)) job.Note(effect, range.Describe(Id), reason, range.Count);
    }

    /// <summary>What the mistake has added, and whether the journal still has it.</summary>
    private sealed class Added
    {
        public EventRanges Events { get; } = new();

        /// <summary>How many of the newest steps of <see cref="Events"/> this run has removed.</summary>
        public int StepsRemoved { get; set; }

        public int StepsLeft => Events.Steps.Count - StepsRemoved;

        public EventRanges GoneEvents { get; } = new();

        /// <summary>The newest first.</summary>
        public List<StoredSnapshots.Listed> Snapshots { get; } = [];

        public List<long> GoneSnapshots { get; } = [];

        /// <summary>A later event or snapshot was made from a state that includes the mistake.</summary>
        public bool IsFollowed { get; set; }
    }
}
