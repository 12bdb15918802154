using Cluster.Storage.Errors;
using Cluster.Storage.Integrity;

namespace Cluster.Shards.Replica;

/// <summary>The reads of a replica that have met damage. Each waits until its range is repaired, or until an attempt has failed.</summary>
internal sealed class RepairWaits(IShardMailbox mailbox, int waitingMax)
{
    private readonly List<(DamageNotice Notice, Action Retry)> _waiting = [];

    public static DamageNotice? DamageOf(Exception? failure) => (failure as StorageException)?.Notice;

    /// <summary>Returns false if waiting is of no use. <paramref name="retry"/> runs in a later turn.</summary>
    public bool TryAdd(DamageNotice notice, Action retry)
    {
        if (notice.Range is not { } range || _waiting.Count >= waitingMax) return false;
        if (notice.IsOutdated || !range.IsAwaited) mailbox.Post(DamageChanged.Instance);
        range.IsAwaited |= !notice.IsOutdated;
        _waiting.Add((notice, retry));
        return true;
    }

    public void Resume()
    {
        var all = _waiting.ToArray();
        _waiting.Clear();
        foreach (var waiter in all)
        {
            if (waiter.Notice.IsOutdated) waiter.Retry();
            else _waiting.Add(waiter);
        }
    }
}
