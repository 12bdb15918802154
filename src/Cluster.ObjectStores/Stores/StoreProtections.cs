namespace Cluster.Storage.Archive.Stores;

/// <summary>The guarantees that a store provides. They are probed on open, never inferred from the vendor.</summary>
/// <param name="Creates">Atomic put-if-absent.</param>
/// <param name="Replaces">Atomic compare-and-swap. Without it, no lease can exclude a second archiver.</param>
/// <param name="ChecksUploads">The received bytes are verified before a put returns.</param>
/// <param name="ListsAfterWrites">A listing shows what was put before it began.</param>
public sealed record StoreProtections(bool Creates, bool Replaces, bool ChecksUploads, bool ListsAfterWrites)
{
    public static readonly StoreProtections All = new(true, true, true, true);

    /// <summary>One startup warning per missing guarantee, with its consequence.</summary>
    public IReadOnlyList<string> Missing
    {
        get
        {
            var lines = new List<string>();
            if (!Creates)
                lines.Add("it cannot prevent overwrites: only `cluster archive verify` can detect a second writer, after the fact");
            if (!Replaces)
                lines.Add(
                    "it has no conditional replacement, so no lease prevents a copy of this cluster from archiving to the same place");
            if (!ChecksUploads)
                lines.Add("it does not verify uploads, so every upload is read back");
            if (!ListsAfterWrites)
                lines.Add("its listings lag behind writes: verify and restore may report the newest objects as missing");
            if (DeniesDeletes)
                lines.Add("it denies deletes: superseded tails stay, and retention frees nothing");
            return lines;
        }
    }

    /// <summary>The credentials or the bucket's policy allow no delete.</summary>
    internal bool DeniesDeletes { get; init; }

    /// <summary>The error is the denial of a delete that <see cref="Missing"/> has warned of.</summary>
    internal bool Explains(ObjectStoreException error) =>
        DeniesDeletes && error is { Problem: ObjectStoreProblem.Denied, Operation: "delete" };

    /// <summary>Rejects a condition that the server would ignore.</summary>
    internal void Require(string name, PutCondition condition)
    {
        if (condition.IsCreate && !Creates)
            throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "put", name,
                "the server does not support conditional creation (If-None-Match)");
        if (condition.Tag is not null && !Replaces)
            throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "put", name,
                "the server does not support conditional replacement (If-Match)");
    }
}
