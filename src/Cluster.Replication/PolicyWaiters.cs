using System.Diagnostics.CodeAnalysis;

namespace Cluster.Replication;

/// <summary>
/// Items that wait until their record meets a policy (R10). Each policy in use has a heap, so its items leave in LSN order. Call Advance
/// before taking items. Otherwise the progress of an earlier configuration could release one.
/// Costs O(log n) per item and O(policies × voters) per advance, without allocation once the arrays have grown. Not thread-safe.
/// </summary>
internal sealed class PolicyWaiters<T>
{
    private sealed class Lane(WritePolicy policy)
    {
        public WritePolicy Policy { get; } = policy;

        public LsnHeap<T> Heap { get; } = new();

        public Lsn Reached { get; set; }

        public PolicyShortage Shortage { get; set; }
    }

    /// <summary>Lanes are never removed. ReplicaCore.ShortageOf bounds the number of policies.</summary>
    private Lane[] _lanes = [];
    private long _seen = -1;

    public int Count { get; private set; }

    public void Add(WritePolicy policy, Lsn lsn, T item)
    {
        Lane lane = LaneOf(policy);
        if (lane.Heap.Count == 0)
        {
            // An empty lane is not kept up to date.
            Reached(lane, Lsn.None, default);
            _seen = -1;
        }

        lane.Heap.Add(lsn, item);
        Count++;
    }

    /// <summary>Costs nothing if nothing waits or nothing has changed.</summary>
    public void Advance(ReplicaCore core)
    {
        if (Count == 0 || core.ProgressVersion == _seen)
            return;
        _seen = core.ProgressVersion;
        foreach (Lane lane in _lanes)
        {
            if (lane.Heap.Count > 0)
                Reached(lane, core.ReachedBy(lane.Policy), core.ShortageOf(lane.Policy));
        }
    }

    public bool TryTakeReached([MaybeNullWhen(false)] out T item)
    {
        if (Count > 0)
        {
            foreach (Lane lane in _lanes)
            {
                if (!lane.Heap.TryTakeThrough(lane.Reached, out item))
                    continue;
                Count--;
                return true;
            }
        }

        item = default;
        return false;
    }

    /// <summary>Call TryTakeReached first.</summary>
    public bool TryTakeImpossible([MaybeNullWhen(false)] out T item, out PolicyShortage shortage)
    {
        if (Count > 0)
        {
            foreach (Lane lane in _lanes)
            {
                if (lane.Shortage.IsNone || !lane.Heap.TryTakeThrough(new Lsn(long.MaxValue), out item))
                    continue;
                shortage = lane.Shortage;
                Count--;
                return true;
            }
        }

        shortage = default;
        item = default;
        return false;
    }

    /// <summary>Drains all items and resets the progress, after leadership is lost.</summary>
    public bool TryTakeAny([MaybeNullWhen(false)] out T item)
    {
        _seen = -1;
        foreach (Lane lane in _lanes)
        {
            lane.Reached = Lsn.None;
            lane.Shortage = default;
            if (!lane.Heap.TryTakeThrough(new Lsn(long.MaxValue), out item))
                continue;
            Count--;
            return true;
        }

        item = default;
        return false;
    }

    private static void Reached(Lane lane, Lsn reached, PolicyShortage shortage)
    {
        lane.Reached = reached;
        lane.Shortage = shortage;
    }

    private Lane LaneOf(WritePolicy policy)
    {
        foreach (Lane lane in _lanes)
        {
            if (lane.Policy == policy)
                return lane;
        }

        var added = new Lane(policy);
        _lanes = [.. _lanes, added];
        return added;
    }
}
