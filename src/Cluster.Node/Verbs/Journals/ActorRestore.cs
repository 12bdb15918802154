using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Journals;

/// <summary>Adds the missing events and snapshots of one persistence id to an open journal. It never replaces or removes any.</summary>
internal sealed class ActorRestore(ActorComparison found, RestoreReview review)
{
    public long Events { get; private set; }

    public long Snapshots { get; private set; }

    private string? Obstacle => found.IsSameHistory ? null : ActorComparison.OtherHistory;

    private string? EarlierObstacle => Obstacle ?? (found.Oldest > found.PastHighest + 1 ? ActorComparison.WouldLeaveHole : null);

    /// <param name="isCopy">The journal has only an unfinished copy of this past, which the restore completes.</param>
    public void Note(bool isCopy)
    {
        Note(Presence.Equal, found.Equal);
        NoteLacking(found.Earlier, EarlierObstacle);
        NoteLacking(found.Different, ActorComparison.Taken);
        NoteLacking(found.Later, Obstacle);
        foreach (long number in found.EqualSnapshots) review.Note(Presence.Equal, SnapshotAt(number));
        foreach (long number in found.MissingSnapshots) review.Note(PresenceOf(Obstacle), SnapshotAt(number), isCopy ? null : Obstacle);
        foreach (long number in found.DifferentSnapshots) review.Note(PresenceOf(ActorComparison.Taken), SnapshotAt(number));

        Presence PresenceOf(string? obstacle) => obstacle is null || isCopy ? Presence.Missing : Presence.Different;

        void NoteLacking(EventRanges events, string? obstacle) => Note(PresenceOf(obstacle), events, isCopy ? null : obstacle);
    }

    public async Task WriteAsync()
    {
        if (Obstacle is not null) return;
        foreach (long number in found.MissingSnapshots)
        {
            if (await found.RestoreSnapshotAsync(number)) Snapshots++;
            else review.NoteOvertaken(SnapshotAt(number));
        }

        if (EarlierObstacle is null) Count(found.Earlier, found.Earlier.Steps.SkipLast(await found.RestoreEarlierAsync()));
        Count(found.Later, found.Later.Steps.Skip(await found.RestoreLaterAsync()));
    }

    private string SnapshotAt(long number) => $"snapshot {number} of {found.Id}";

    private void Note(Presence presence, EventRanges events, string? reason = null)
    {
        foreach (var range in EventRanges.Join(events.Steps)) review.Note(presence, range.Describe(found.Id), reason, range.Count);
    }

    private void Count(EventRanges all, IEnumerable<EventRange> unwritten)
    {
        Events += all.Steps.Sum(step => step.Count);
        foreach (var range in EventRanges.Join(unwritten))
        {
            review.NoteOvertaken(range.Describe(found.Id), range.Count);
            Events -= range.Count;
        }
    }
}
