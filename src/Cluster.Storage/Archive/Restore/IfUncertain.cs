namespace Cluster.Storage.Archive.Restore;

/// <summary>What a restore does with writes that a wrong clock keeps it from placing before or after the moment.</summary>
public enum IfUncertain
{
    Refuse,

    /// <summary>Leaves them out: nothing later than the moment is restored.</summary>
    Earlier,

    /// <summary>Takes them: nothing that was acknowledged by the moment is missing.</summary>
    Later,

    /// <summary>Believes the stamps, and stops before the first that is later than the moment.</summary>
    Stamped,
}
