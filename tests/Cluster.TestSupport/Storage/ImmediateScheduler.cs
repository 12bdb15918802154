using Cluster.Storage.Threading;

namespace Cluster.TestSupport.Storage;

/// <summary>
/// Runs each round immediately on the caller's thread, so that a test can step through code that blocks until its write is durable. Delayed
/// rounds never run.
/// </summary>
internal sealed class ImmediateScheduler : IStorageScheduler, IStorageLane
{
    private readonly Queue<IStorageParticipant> _waiting = new();
    private bool _running;

    public IStorageLane Assign() => this;

    public IStorageLane AssignBackground() => this;

    public void Schedule(IStorageParticipant participant)
    {
        _waiting.Enqueue(participant);
        if (_running)
            return;
        _running = true;
        while (_waiting.TryDequeue(out var next))
        {
            next.WriteStep();
            next.SyncStep();
        }

        _running = false;
    }

    public void ScheduleAfter(IStorageParticipant participant, TimeSpan delay)
    {
    }
}
