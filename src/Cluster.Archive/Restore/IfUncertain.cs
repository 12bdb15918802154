namespace Cluster.Archive.Restore;

/// <summary>How a restore treats writes that, because of a wrong clock, may be before or after the target time.</summary>
internal enum IfUncertain
{
    Refuse,

    /// <summary>Excludes them, so that nothing after the target time is restored.</summary>
    Earlier,

    /// <summary>Includes them, so that nothing acknowledged by the target time is missing.</summary>
    Later,

    /// <summary>Trusts the timestamps and stops before the first one after the target time.</summary>
    Stamped,
}
