namespace Cluster.Server.Sqlite;

/// <summary>
/// Lets commits gather between two updates of the replica file, unless a reader asks for them. Thread-safe.
/// Invariant: no update is put off while a reader waits.
/// </summary>
internal sealed class ReplicaPace(TimeSpan interval)
{
    private const int WatchMillis = 1000;

    private long _dueAt;
    private long _watchedUntil;
    private int _waiting;

    /// <summary>Null if the file may be updated now.</summary>
    public TimeSpan? Pause
    {
        get
        {
            long now = Environment.TickCount64, millis = Volatile.Read(ref _dueAt) - now;
            bool hasReader = Volatile.Read(ref _waiting) > 0 || now < Volatile.Read(ref _watchedUntil);
            return hasReader || millis <= 0 ? null : TimeSpan.FromMilliseconds(millis);
        }
    }

    public void NoteUpdate() => Volatile.Write(ref _dueAt, Environment.TickCount64 + (long)interval.TotalMilliseconds);

    public void EndPause() => Volatile.Write(ref _dueAt, 0);

    /// <summary>For a reader that does not wait, but goes to the writer whenever the file is behind. It is likely to come again.</summary>
    public void NoteWatcher() => Volatile.Write(ref _watchedUntil, Environment.TickCount64 + WatchMillis);

    public void BeginWait() => Interlocked.Increment(ref _waiting);

    public void EndWait() => Interlocked.Decrement(ref _waiting);
}
