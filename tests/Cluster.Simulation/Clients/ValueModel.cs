namespace Cluster.Simulation.Clients;

/// <summary>The sequential specification of one key. A state is a number, and 0 means that the key is absent.</summary>
internal static class ValueModel
{
    private const int CountBits = 16;

    /// <summary>
    /// Get returns the state, Increment the new number and Pop the element. Append and the Push of a queue return the new length.
    /// Other writes return 1 if applied.
    /// </summary>
    public static (long State, long Result) Apply(Operation operation, long state) => operation.Kind switch
    {
        OperationKind.Get => (state, state),
        OperationKind.Set => (operation.Value, 1),
        OperationKind.Delete => (0, state != 0 ? 1 : 0),
        OperationKind.SetIfAbsent => state == 0 ? (operation.Value, 1) : (state, 0),
        OperationKind.CompareAndSet => state == operation.Expected ? (operation.Value, 1) : (state, 0),
        OperationKind.Expire when operation.History.IsCollection =>
            (operation.History.States.NumberOf([.. operation.History.States[state].Except([operation.Expected])]), 0),
        OperationKind.Expire => (state == operation.Expected ? 0 : state, 0),
        OperationKind.Increment => (state + 1, state + 1),
        OperationKind.Push => (
            operation.History.States.With(state, operation.Value),
            operation.History.Workload == KeyWorkload.Queue ? operation.History.States[state].Length + 1 : 1),
        OperationKind.Pop =>
            operation.History.States[state] is [var first, .. var rest] ? (operation.History.States.NumberOf(rest), first) : (0, 0),
        _ => (Append(state, operation.Value), CountOf(state) + 1),
    };

    /// <summary>The state of a list is a hash of its parts in order, and their count.</summary>
    public static long Append(long list, long part)
    {
        ulong hash = ((ulong)(list >> CountBits) * 0x9E3779B97F4A7C15) ^ ((ulong)part * 0xBF58476D1CE4E5B9);
        return ((long)(hash ^ (hash >> 29)) << CountBits) | (CountOf(list) + 1);
    }

    private static long CountOf(long list) => list & ((1L << CountBits) - 1);
}
