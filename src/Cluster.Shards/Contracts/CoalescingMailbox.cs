namespace Cluster.Shards.Contracts;

/// <summary>
/// Keeps at most one <see cref="Wake"/> in a host's mailbox. Each is a turn of commands, and a busy shard and its clients both post the
/// next. They would otherwise pile up in front of the syncs and acknowledgements that release the replies.
/// Invariant: after each post of a wake, the host begins to handle one. An earlier host may have left a second, which does no harm.
/// </summary>
internal sealed class CoalescingMailbox(IShardMailbox mailbox) : IShardMailbox
{
    private int _hasWake;

    public void Post(object message)
    {
        if (message is not Wake || Interlocked.Exchange(ref _hasWake, 1) == 0) mailbox.Post(message);
    }

    /// <summary>Before the host handles a wake.</summary>
    public void WakeTaken() => Interlocked.Exchange(ref _hasWake, 0);
}
