namespace Cluster.Commands.Sets;

/// <summary>Counts and limits that the commands of sets and sorted sets read alike.</summary>
internal static class CountArguments
{
    public static bool TryKeyCount(ref CommandCall call, int index, out long count) =>
        TryAtLeast(ref call, index, 1, out count, "ERR numkeys should be greater than 0"u8);

    public static bool TryPopCount(ref CommandCall call, int index, out long count) =>
        TryAtLeast(ref call, index, 0, out count, "ERR value is out of range, must be positive"u8);

    /// <summary>Reads `[LIMIT limit]` from that argument to the end. No limit is 0.</summary>
    public static bool TryLimit(ref CommandCall call, int first, out long limit)
    {
        limit = 0;
        for (int i = first; i < call.Count; i += 2)
        {
            if (i + 1 == call.Count || !call.Is(i, "LIMIT"u8)) return call.FailSyntax();
            if (!TryAtLeast(ref call, i + 1, 0, out limit, "ERR LIMIT can't be negative"u8)) return false;
        }

        return true;
    }

    public static bool TryAtLeast(ref CommandCall call, int index, long least, out long value, scoped ReadOnlySpan<byte> error) =>
        (StrictInteger.TryParse(call[index], out value) && value >= least) || call.Fail(error);
}
