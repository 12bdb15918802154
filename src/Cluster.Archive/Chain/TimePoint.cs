namespace Cluster.Archive.Chain;

/// <summary>A record whose timestamp is in a side object, with bounds on its true time. Times are µs since 1970.</summary>
internal sealed class TimePoint(Lsn lsn, long stamp)
{
    public Lsn Lsn => lsn;

    public long Stamp => stamp;

    /// <summary>Set if the stamp was raised to that of an earlier record from the future. The upload then dates the record.</summary>
    public long? UploadedAt { get; set; }

    /// <summary>The upload included all committed records, so the next record is newer than the upload.</summary>
    public bool EndsUpload { get; set; }

    /// <summary>An upload that ends with the record bears the same time.</summary>
    public bool IsConfirmed { get; set; }

    public bool IsRaised => UploadedAt is not null;

    /// <summary>What the cluster's clock showed.</summary>
    public long Reading => UploadedAt ?? stamp;

    /// <summary>Time that surely passed after the record and before the next one, as if time records had filled it.</summary>
    public long Idle { get; set; }

    /// <summary>What the cluster's clock showed after the idle time.</summary>
    public long LastReading => Reading + Idle;

    /// <summary>How the clock moved since the previous point and its idle time.</summary>
    public TimeStep Step { get; set; }

    /// <summary>The clock may have been wrong.</summary>
    public bool IsSuspect { get; set; }

    /// <summary>It is suspect, but its bounds must include the reading: the jump back before it may have been a correction.</summary>
    public bool MayBeRight { get; set; }

    /// <summary>Set if it is a clock record: how far all leaps together have set the time of day back.</summary>
    public long? ExpiryOffset { get; set; }

    /// <summary>How far the time of day leapt at this record, as the cluster measured it.</summary>
    public long Leap { get; set; }

    public bool IsExact => !IsSuspect && !IsRaised;

    /// <summary>Lower bound of the record's true time; 0 if there is none.</summary>
    public long Earliest { get; set; }

    public long Latest { get; set; }

    /// <summary>Lower bound of the true time of all later records.</summary>
    public long NextEarliest { get; set; }
}

internal enum TimeStep
{
    /// <summary>There may be a jump: the records in between are missing, or their side object does not list jumps.</summary>
    Unknown,

    /// <summary>The difference between the readings is real elapsed time.</summary>
    Continuous,

    /// <summary>Downtime, or a clock that was set.</summary>
    Jump,
}
