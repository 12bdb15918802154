namespace Cluster.Storage.Threading;

/// <summary>
/// Schedules disk I/O in rounds. In each round a lane calls <see cref="IStorageParticipant.WriteStep"/> on all scheduled participants, then
/// <see cref="IStorageParticipant.SyncStep"/> on each. Syncs are thus grouped while the owners fill the next buffers. Production uses
/// <see cref="WriterPool"/>; tests step the rounds on their own thread.
/// </summary>
internal interface IStorageScheduler
{
    /// <summary>The lane for a new participant. All its steps run on that lane, never two at once.</summary>
    IStorageLane Assign();

    /// <summary>A lane for slow work that no commit waits for, such as merges. A participant's steps never run concurrently.</summary>
    IStorageLane AssignBackground();

    /// <summary>Another such lane, for work that should not delay merges either: hints, and freeing deleted files.</summary>
    IStorageLane AssignHousekeeping() => AssignBackground();
}

internal interface IStorageLane
{
    /// <summary>Adds the participant to the next round. Scheduling it twice may result in one call or two. Any thread.</summary>
    void Schedule(IStorageParticipant participant);

    /// <summary>Adds the participant to a round after the delay.</summary>
    void ScheduleAfter(IStorageParticipant participant, TimeSpan delay);
}

internal interface IStorageParticipant
{
    /// <summary>Writes the buffered data without syncing. Never throws: the participant reports its own failures.</summary>
    void WriteStep();

    /// <summary>Makes durable what <see cref="WriteStep"/> wrote, and reports it. Never throws.</summary>
    void SyncStep();
}
