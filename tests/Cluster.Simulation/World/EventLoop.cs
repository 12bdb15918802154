using Cluster.Commands.Collections;

namespace Cluster.Simulation.World;

/// <summary>Something that happens at a moment of virtual time.</summary>
internal abstract class SimulationEvent
{
    public abstract void Run();
}

/// <summary>
/// Runs events in order of virtual time, and in order of scheduling at equal times. The queue is a 4-ary heap of plain numbers, so an
/// entry needs one comparison and no write barrier.
/// </summary>
internal sealed class EventLoop(long eventsMax = 5_000_000)
{
    private struct Entry
    {
        /// <summary>The time, with the scheduling order in the low <see cref="_orderBits"/>.</summary>
        public long Key;

        /// <summary>The index of the event.</summary>
        public int Slot;
    }

    private sealed class Callback(Action action) : SimulationEvent
    {
        public override void Run() => action();
    }

    /// <summary>Holds three times the most events. By default the remaining bits hold six days.</summary>
    private readonly int _orderBits = (int)long.Log2(3 * eventsMax) + 1;

    private Entry[] _heap = new Entry[1024];
    private SimulationEvent?[] _events = new SimulationEvent?[1024];
    private int[] _freeSlots = new int[1024];
    private int _freeCount;
    private int _count;
    private long _order;

    public long Now { get; private set; }

    public long Executed { get; private set; }

    public void After(long delay, SimulationEvent what)
    {
        if (_count == _heap.Length)
            Grow();
        if (_order >> _orderBits != 0)
            throw new InvalidOperationException($"more than {_order} events were planned: something goes round in circles");
        // Without a free slot, exactly the first _count slots are in use.
        int slot = _freeCount > 0 ? _freeSlots[--_freeCount] : _count;
        _events[slot] = what;
        long key = (Now + Math.Max(0, delay)) << _orderBits | _order++;
        Entry[] heap = _heap;
        int at = _count++;
        while (at > 0)
        {
            int parent = (at - 1) >> 2;
            if (key > heap[parent].Key)
                break;
            heap[at] = heap[parent];
            at = parent;
        }

        heap[at] = new Entry { Key = key, Slot = slot };
    }

    public void After(long delay, Action action) => After(delay, new Callback(action));

    public bool RunNext(long until)
    {
        if (Executed > eventsMax)
            throw new InvalidOperationException($"more than {eventsMax} events: something goes round in circles");
        if (_count == 0 || _heap[0].Key >> _orderBits > until)
        {
            Now = Math.Max(Now, until);
            return false;
        }

        Entry first = _heap[0];
        RemoveFirst();
        SimulationEvent what = _events[first.Slot]!;
        _events[first.Slot] = null;
        _freeSlots[_freeCount++] = first.Slot;
        Now = first.Key >> _orderBits;
        Executed++;
        what.Run();
        return true;
    }

    private void Grow()
    {
        Array.Resize(ref _heap, _count * 2);
        Array.Resize(ref _events, _count * 2);
        Array.Resize(ref _freeSlots, _count * 2);
    }

    private void RemoveFirst()
    {
        Entry[] heap = _heap;
        int count = --_count;
        Entry moved = heap[count];
        int at = 0;
        while (true)
        {
            int child = (at << 2) + 1;
            if (child >= count)
                break;
            int least = child;
            long key = heap[child].Key;
            int end = Math.Min(child + 4, count);
            for (int i = child + 1; i < end; i++)
            {
                if (heap[i].Key < key)
                    (least, key) = (i, heap[i].Key);
            }

            if (key > moved.Key)
                break;
            heap[at] = heap[least];
            at = least;
        }

        heap[at] = moved;
    }
}
