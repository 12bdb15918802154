namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// The keys of a batch's commands whose replies its records will hold: the writes, and the reads that are <see cref="Command.IsKept"/>.
/// No earlier read of such a key may be repeated, because it would see a later state than these replies show (C75).
/// </summary>
internal sealed class SettledKeys
{
    /// <summary>Clearing a set takes time by its capacity, so a larger one is replaced.</summary>
    private const int ReusedKeysMax = 1024;

    [ThreadStatic]
    private static SettledKeys? t_own;

    public HashSet<uint> Hashes { get; private set; } = [];

    /// <summary>A command may touch any key, as a script can.</summary>
    public bool AreAll { get; private set; }

    /// <summary>Sets <see cref="Command.IsKept"/>, unless that is done or no read precedes a write.</summary>
    public static void MarkKeptReads(CommandBatch batch)
    {
        if (batch is { Arguments.HasReadBeforeWrite: true, Attempt.AreReadsMarked: false }) Of(batch);
    }

    /// <summary>Marks the kept reads too. The result is valid until this thread's next call.</summary>
    public static SettledKeys Of(CommandBatch batch)
    {
        var settled = t_own ??= new SettledKeys();
        settled.Clear();
        // From the end, because a read is kept for what follows it. The keys of an MGET are read at one moment, so they are one step.
        for (int end = batch.Count, from = end - 1; from >= 0; from--)
        {
            if (from > 0 && batch[from].IsJoined) continue;
            bool isKept = settled.Take(batch, from, end) && !batch[from].IsWrite;
            for (int i = from; isKept && i < end; i++) batch.Arguments[i].IsKept = true;
            end = from;
        }

        batch.Attempt.AreReadsMarked = true;
        return settled;
    }

    private void Clear()
    {
        AreAll = false;
        if (Hashes.Count > ReusedKeysMax) Hashes = [];
        else Hashes.Clear();
    }

    /// <summary>Adds the keys of a write, or of a read that shares one with a later settled command. False for any other read.</summary>
    private bool Take(CommandBatch batch, int from, int end)
    {
        if (AreAll) return true;
        bool isWrite = batch[from].IsWrite;
        if (!isWrite && Hashes.Count == 0) return false;
        var keys = CommandKeys.Own;
        AreAll = !keys.TryFind(batch, from, end);
        if (AreAll) return true;
        if (!isWrite && !HasAny(keys.Hashes)) return false;
        foreach (uint hash in keys.Hashes) Hashes.Add(hash);
        AreAll = Hashes.Count > CommandKeys.BatchKeysMax;
        return true;
    }

    private bool HasAny(List<uint> hashes)
    {
        foreach (uint hash in hashes)
            if (Hashes.Contains(hash)) return true;
        return false;
    }
}
