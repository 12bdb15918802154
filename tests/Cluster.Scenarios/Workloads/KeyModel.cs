using System.Globalization;

namespace Cluster.Scenarios.Workloads;

/// <summary>The sequential model of one key. The state is its value, or null if it is absent.</summary>
internal static class KeyModel
{
    /// <summary>False if the command's reply is impossible in this state.</summary>
    public static bool TryStep(string? state, Operation operation, out string? next)
    {
        next = state;
        switch (operation.Kind)
        {
            case OperationKind.Get:
                return !operation.IsKnown || operation.Result == state;
            case OperationKind.Set:
                next = operation.Argument;
                return true;
            case OperationKind.SetIfAbsent:
                if (state is null) next = operation.Argument;
                return !operation.IsKnown || operation.Result is null == state is not null;
            case OperationKind.Delete:
                next = null;
                return !operation.IsKnown || operation.Result == (state is null ? "0" : "1");
            case OperationKind.Increment:
                next = ((state is null ? 0 : long.Parse(state, CultureInfo.InvariantCulture)) + 1).ToString(CultureInfo.InvariantCulture);
                return !operation.IsKnown || operation.Result == next;
            case OperationKind.Append:
                next = state + operation.Argument;
                return !operation.IsKnown || operation.Result == next.Length.ToString(CultureInfo.InvariantCulture);
            default:
                throw new ArgumentOutOfRangeException(nameof(operation), operation.Kind, null);
        }
    }
}
