using Cluster.Commands.SortedSets;
using Cluster.Simulation.Checks;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

internal enum KeyWorkload : byte
{
    Register,
    Counter,

    /// <summary>A string that is appended to.</summary>
    List,

    // Collections. A queue and a stream keep the order of arrival, and the others that of the values.
    Queue,
    Stream,
    Hash,
    Set,
    SortedSet,
}

/// <summary>A key and all operations on it.</summary>
internal sealed class HistoryKey(int shard, int key, KeyWorkload workload)
{
    /// <summary>Each operation may add an expiry, and all of them must fit into the search.</summary>
    private const int OperationsMax = LinearizabilityChecker.OperationsMax / 2;
    private const int OpenMax = 10;

    public int Shard => shard;

    public int Key => key;

    public KeyWorkload Workload => workload;

    public bool IsCollection => workload >= KeyWorkload.Queue;

    public CollectionStates States => field ??= new CollectionStates(isSorted: workload >= KeyWorkload.Hash);

    /// <summary>A longer history, or one with more unknown outcomes, would take too long to check.</summary>
    public bool IsFull => Operations.Count >= OperationsMax || Open >= (IsCollection ? OpenMax / 2 : OpenMax);

    /// <summary>The time of an unsafe recovery. Later operations are not checked.</summary>
    public long CheckedUntil { get; set; } = long.MaxValue;

    /// <summary>Operations whose outcome is unknown.</summary>
    public int Open { get; set; }

    /// <summary>In the order of their calls.</summary>
    public List<Operation> Operations { get; } = [];

    public void Add(Operation operation)
    {
        Open++;
        Operations.Insert(Operations.FindLastIndex(other => other.InvokedAt <= operation.InvokedAt) + 1, operation);
    }

    public void Expired(long value, long appendedAt, long committedAt)
    {
        var operation = new Operation(0, OperationKind.Expire, this, 0, appendedAt) { Expected = value };
        Add(operation);
        operation.Complete(Outcome.Ok, 0, committedAt);
    }

    /// <summary>The keys of background writes have no history.</summary>
    public void Evicted(long appendedAt, long committedAt)
    {
        if (Operations.Count == 0)
            return;
        var operation = new Operation(0, OperationKind.Delete, this, 0, appendedAt);
        Add(operation);
        operation.Complete(Outcome.Ok, 1, committedAt);
    }

    public OperationKind DrawKind(SimulationRandom random) => (workload, random.Below(10)) switch
    {
        (_, < 3) => OperationKind.Get,
        (_, 9) when !IsCollection || random.Chance(0.3) => OperationKind.Delete,
        ( >= KeyWorkload.Queue, >= 8) => OperationKind.Pop,
        ( >= KeyWorkload.Queue, _) => OperationKind.Push,
        (KeyWorkload.Register, < 7) => OperationKind.Set,
        (KeyWorkload.Register, _) => OperationKind.SetIfAbsent,
        (KeyWorkload.Counter, _) => OperationKind.Increment,
        _ => OperationKind.Append,
    };
}
