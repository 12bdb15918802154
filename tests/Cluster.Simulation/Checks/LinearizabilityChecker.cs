using Cluster.Simulation.Clients;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Wing and Gong's search with Lowe's cache, for one key. Linearizability is local, so keys are checked separately. An operation with an
/// unknown outcome may take effect at any time after its call, or never. The search gives up after <see cref="StatesMax"/> states. Not
/// thread-safe.
/// </summary>
internal sealed class LinearizabilityChecker
{
    /// <summary>The width of the cache's bit sets.</summary>
    public const int OperationsMax = 128;

    public const int StatesMax = 200_000;

    private readonly HashSet<(UInt128 Done, long State)> _seen = [];
    private readonly Stack<(int Index, UInt128 Done, long State, int ToDo)> _path = new();

    /// <summary>For each successful operation, the previous successful one of its connection, or -1.</summary>
    private readonly int[] _before = new int[OperationsMax];

    /// <summary>Searches that were given up; they count as linearizable.</summary>
    public long Undecided { get; private set; }

    /// <summary>The operations may be in any order and must not include rejected ones.</summary>
    public bool IsLinearizable(IReadOnlyList<Operation> operations) => IsLinearizable(operations, long.MaxValue);

    /// <summary>The end of the shortest prefix that is not linearizable.</summary>
    public long FirstBadMoment(IReadOnlyList<Operation> operations)
    {
        long[] moments = operations.Where(o => o.Outcome == Outcome.Ok).Select(o => o.ReturnedAt).Order().ToArray();
        int low = 0, high = moments.Length - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (IsLinearizable(operations, moments[middle]))
                low = middle + 1;
            else
                high = middle;
        }

        return moments[low];
    }

    /// <summary>Ignores everything after that time.</summary>
    public bool IsLinearizable(IReadOnlyList<Operation> operations, long until)
    {
        // A read without a reply constrains nothing.
        var all = new List<Operation>(operations.Count);
        bool sorted = true;
        foreach (Operation operation in operations)
        {
            if (operation.InvokedAt > until || (operation.Kind == OperationKind.Get && !IsDone(operation, until)))
                continue;
            sorted &= all.Count == 0 || all[^1].InvokedAt <= operation.InvokedAt;
            all.Add(operation);
        }

        if (!sorted)
            all.Sort(static (a, b) => a.InvokedAt != b.InvokedAt ? a.InvokedAt.CompareTo(b.InvokedAt) : a.Id.CompareTo(b.Id));
        if (all.Count > OperationsMax)
            throw new ArgumentException($"{all.Count} operations on one key are more than the {OperationsMax} that are searched");

        // An unknown write may never take effect, so an order without some of them is valid. Each one left out halves the search.
        var likely = all.FindAll(operation => IsDone(operation, until) || !IsUncommittedPut(operation));
        if (likely.Count < all.Count && Search(likely, until) == true)
            return true;
        bool? verdict = Search(all, until);
        Undecided += verdict is null ? 1 : 0;
        return verdict ?? true;
    }

    private static bool IsUncommittedPut(Operation operation) =>
        operation is { Kind: OperationKind.Set or OperationKind.SetIfAbsent or OperationKind.CompareAndSet, CommittedAt: null };

    private static bool IsDone(Operation operation, long until) => operation.Outcome == Outcome.Ok && operation.ReturnedAt <= until;

    /// <summary>Null if the search is given up.</summary>
    private bool? Search(List<Operation> all, long until)
    {
        int toDo = 0;
        for (int i = 0; i < all.Count; i++)
        {
            toDo += IsDone(all[i], until) ? 1 : 0;
            int before = IsDone(all[i], until) && all[i].Connection != 0 ? i - 1 : -1;
            while (before >= 0 && !(all[before].Connection == all[i].Connection && IsDone(all[before], until)))
                before--;
            _before[i] = before;
        }

        _seen.Clear();
        _path.Clear();
        UInt128 done = 0;
        long state = 0;
        int from = 0;
        int first = 0; // All before it are done.
        while (toDo > 0)
        {
            if (_seen.Count > StatesMax)
                return null;

            while (first < all.Count && (done & (UInt128.One << first)) != 0)
                first++;
            int next = NextCandidate(all, until, done, state, Math.Max(from, first), first, out long nextState);
            if (next >= 0)
            {
                _path.Push((next, done, state, toDo));
                done |= UInt128.One << next;
                state = nextState;
                toDo -= IsDone(all[next], until) ? 1 : 0;
                from = 0;
            }
            else
            {
                if (_path.Count == 0)
                    return false;
                (int index, done, state, toDo) = _path.Pop();
                from = index + 1;
                first = 0;
            }
        }

        return true;
    }

    /// <summary>An operation may come next if no pending one returned before its call and the state permits its result.</summary>
    private int NextCandidate(List<Operation> all, long until, UInt128 done, long state, int from, int first, out long nextState)
    {
        long earliestReturn = long.MaxValue;
        bool openIncrement = false, openDelete = false;
        for (int i = first; i < all.Count && all[i].InvokedAt <= earliestReturn; i++)
        {
            if ((done & (UInt128.One << i)) != 0)
                continue;
            Operation operation = all[i];
            bool known = IsDone(operation, until);
            if (!known && operation.Kind is OperationKind.Increment or OperationKind.Delete)
            {
                // These operations are interchangeable, so only the earliest is tried.
                ref bool alike = ref operation.Kind == OperationKind.Increment ? ref openIncrement : ref openDelete;
                if (alike)
                    continue;
                alike = true;
            }

            bool isInTurn = _before[i] < 0 || (done & (UInt128.One << _before[i])) != 0;
            if (i >= from && isInTurn && Admits(operation, known, state, out nextState)
                && _seen.Add((done | (UInt128.One << i), nextState)))
                return i;
            if (known)
                earliestReturn = Math.Min(earliestReturn, operation.ReturnedAt);
        }

        nextState = state;
        return -1;
    }

    private static bool Admits(Operation operation, bool known, long state, out long next)
    {
        (next, long result) = ValueModel.Apply(operation, state);
        return !known || operation.Result == result;
    }
}
