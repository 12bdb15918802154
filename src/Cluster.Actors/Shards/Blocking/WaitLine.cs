using Cluster.Storage.Keys;

namespace Cluster.Actors.Shards;

/// <summary>Tells the lines of one key apart.</summary>
/// <param name="Interest">The hash of a group's name, or of the ID after which a stream is read.</param>
internal readonly record struct LineName(WaitKind Kind, KeyType Type, KeyHash Interest);

/// <summary>Waiters for the same thing, in order of arrival. If one of them finds nothing, so would the others (C23).</summary>
internal sealed class WaitLine(KeyHash key, LineName name, int replicas = 0)
{
    private const int TurnsMax = 128;

    public KeyHash Key => key;

    public LineName Name => name;

    /// <summary>For <see cref="WaitKind.Replicas"/>: how many are waited for.</summary>
    public int Replicas => replicas;

    public SortedSet<Waiter> Waiters { get; } = new(Waiter.ByArrival);

    /// <summary>The key has changed since a waiter last found nothing.</summary>
    public bool MayServe { get; set; }

    /// <summary>The waiters that were served since one last was not.</summary>
    public int Served { get; set; }

    /// <summary>How many may be woken at once. It grows with success, so that at most half as many wake in vain as were served.</summary>
    public int Turns => name.Kind == WaitKind.Read && Served > 0 ? int.MaxValue : Math.Min(1 + Served / 2, TurnsMax);
}

/// <summary>A blocked command as the leader knows it.</summary>
/// <param name="ticket">The cluster time of its arrival. For <see cref="WaitKind.Replicas"/> the LSN that it waits for.</param>
internal sealed class Waiter(WaitingNode node, long id, long ticket)
{
    public static readonly Comparer<Waiter> ByArrival = Comparer<Waiter>.Create(
        static (left, right) => (left.Ticket, left.Id, left.Node.Id).CompareTo((right.Ticket, right.Id, right.Node.Id)));

    public WaitingNode Node => node;

    public long Id => id;

    public long Ticket => ticket;

    public List<WaitLine> Lines { get; } = [];

    /// <summary>Its place in <see cref="WaitingNode.Woken"/>, from its wake-up until its next try.</summary>
    public LinkedListNode<Waiter>? Woken { get; set; }
}

/// <summary>The waiters of one node.</summary>
internal sealed class WaitingNode(Guid id, long epoch)
{
    public Guid Id => id;

    public long Epoch => epoch;

    public Dictionary<long, Waiter> Waiters { get; } = [];

    public LinkedList<Waiter> Woken { get; } = new();

    /// <summary>Since when the first of <see cref="Woken"/> has been the first, in monotonic µs.</summary>
    public long WokenAt { get; set; }

    /// <summary>Wake-ups of this turn.</summary>
    public List<long> Unsent { get; } = [];
}
