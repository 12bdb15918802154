using Cluster.Commands.Execution;
using Cluster.Commands.SortedSets;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Shards.Execution.Blocking;

/// <summary>Tells the lines of one key apart.</summary>
/// <param name="Interest">The hash of a group's name, or of the ID after which a stream is read.</param>
/// <param name="MinIdle">Set for a line of consumers that claim a group's pending entries once they are idle for that many ms.</param>
internal readonly record struct LineName(WaitKind Kind, KeyType Type, KeyHash Interest, long? MinIdle = null);

/// <summary>Waiters for the same thing, in order of arrival. If one of them finds nothing, so would the others (C23).</summary>
internal sealed class WaitLine(KeyHash key, LineName name, int replicas = 0)
{
    private const int TurnsMax = 128;

    public KeyHash Key => key;

    public LineName Name => name;

    /// <summary>For <see cref="WaitKind.Replicas"/>: how many are waited for.</summary>
    public int Replicas => replicas;

    public SortedSet<Waiter> Waiters { get; } = new(Waiter.ByArrival);

    /// <summary>For <see cref="WaitKind.Replicas"/>: those that no review has woken. So none walks through the others again.</summary>
    public SortedSet<Waiter>? Asleep { get; } = name.Kind == WaitKind.Replicas ? new(Waiter.ByArrival) : null;

    /// <summary>The sum of their counts.</summary>
    public long Demand { get; set; }

    /// <summary>Other lines that have reached a waiter who prefers this one.</summary>
    public HashSet<WaitLine>? Stalled { get; set; }

    /// <summary>The key has changed since a waiter last found nothing.</summary>
    public bool MayServe { get; set; }

    /// <summary>Each of its waiters has a wake-up. So one that leaves causes no walk through the rest.</summary>
    public bool HasWokenAll { get; set; }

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

    /// <summary>The most elements that it takes from one key.</summary>
    public int Count { get; init; }

    public List<WaitLine> Lines { get; } = [];

    /// <summary>The first line in which its last pop has let others go first.</summary>
    public WaitLine? Preferred { get; set; }

    /// <summary>The lines of its keys after that one. They do not wake it while <see cref="Preferred"/> may serve (C23).</summary>
    public HashSet<WaitLine>? Later { get; set; }

    /// <summary>Its place in <see cref="WaitingNode.Woken"/>, from its wake-up until its next try.</summary>
    public LinkedListNode<Waiter>? Woken { get; set; }

    /// <summary>The caller must review or exhaust all its lines, because they may be stalled.</summary>
    public void ClearPreference()
    {
        if (Later is not null) Preferred!.Stalled?.ExceptWith(Later);
        (Preferred, Later) = (null, null);
    }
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
