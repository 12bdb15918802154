namespace Cluster.Actors.Archive;

/// <summary>
/// Times the uploads of the log tail. When an upload ends, its oldest record is as old as the interval between starts plus the upload time.
/// So starts are timed, not pauses, and the interval shrinks while the store is slow. Pure; not thread-safe.
/// </summary>
/// <param name="target">The maximum age of that record.</param>
internal sealed class TailUploadSchedule(TimeSpan target)
{
    /// <summary>The decay of the slowest upload time per upload: a half-life of about seven seconds.</summary>
    private const double Memory = 0.95;

    private TimeSpan _slowest;

    /// <summary>
    /// The time from this upload's start to the next. It is half the target, reduced to as little as a quarter to leave room for an upload
    /// twice as slow as the slowest.
    /// </summary>
    public TimeSpan Next(TimeSpan took)
    {
        _slowest = took > _slowest * Memory ? took : _slowest * Memory;
        var left = target - _slowest * 2;
        return left > target / 2 ? target / 2 : left < target / 4 ? target / 4 : left;
    }
}
