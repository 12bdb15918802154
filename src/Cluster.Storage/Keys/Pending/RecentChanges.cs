using Cluster.Storage.Keys.Hashing;

namespace Cluster.Storage.Keys.Pending;

/// <summary>
/// Tells any thread whether a record after some LSN may change a key. It keeps the LSN of the newest change for each group of hashes, so
/// it errs only towards yes. The store's owner writes it.
/// Invariant: a change is noted when its record is appended, and so before it is acknowledged or reaches the directory.
/// </summary>
internal sealed class RecentChanges
{
    /// <summary>With a hundred pending writes, one key in forty is taken for changed.</summary>
    private const int Groups = 4096;

    private readonly long[] _groups = new long[Groups];
    private long _all;
    private long _any;

    public void Note(in KeyHash hash, Lsn lsn)
    {
        Volatile.Write(ref _groups[hash.Low % Groups], lsn.Value);
        Volatile.Write(ref _any, lsn.Value);
    }

    /// <summary>A flush or a swap of databases changes what any name means.</summary>
    public void NoteAll(Lsn lsn) => Volatile.Write(ref _all, lsn.Value);

    public bool AnyAfter(Lsn lsn, ReadOnlySpan<KeyHash> hashes)
    {
        var newest = Volatile.Read(ref _all);
        // While nothing is pending, the groups can stay out of the processor's cache.
        if (Volatile.Read(ref _any) <= lsn.Value)
            return newest > lsn.Value;
        foreach (ref readonly var hash in hashes)
            newest = Math.Max(newest, Volatile.Read(ref _groups[hash.Low % Groups]));
        return newest > lsn.Value;
    }
}
