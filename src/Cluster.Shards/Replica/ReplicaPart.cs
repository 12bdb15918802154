namespace Cluster.Shards.Replica;

/// <summary>
/// A part of a replica that has timeouts, follows the leadership, or holds something when the replica closes. It overrides what it needs,
/// and the replica calls all its parts in one order. Times are monotonic µs.
/// </summary>
internal abstract class ReplicaPart
{
    /// <summary>When it needs the next tick. This is read after every turn.</summary>
    public virtual long DueAt => long.MaxValue;

    /// <summary>It has work in progress, so the replica must not park.</summary>
    public virtual bool IsBusy => false;

    /// <summary>
    /// The first stage of a tick. All parts share one announcement of what they append, and it keeps the shard awake. So only a part that
    /// comes before all that append may call the core.
    /// </summary>
    public virtual void Advance(long now)
    {
    }

    /// <summary>The second stage. It may call the core, and then append. Such records are housekeeping: the shard may still park.</summary>
    public virtual void Tick(long now)
    {
    }

    public virtual void BeginLeading(Term term, long now)
    {
    }

    /// <summary>The replies whose conditions are met have left already.</summary>
    public virtual void EndLeadership()
    {
    }

    /// <summary>The first stage of closing, before a leadership ends: it gives up what other replicas and the store wait for.</summary>
    public virtual void Stop(long now)
    {
    }

    /// <summary>The second stage: it replies to whatever still waits. No call follows.</summary>
    public virtual void Close()
    {
    }
}
