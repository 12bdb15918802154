namespace Cluster.Scenarios.Workloads;

/// <summary>A key that is set once and, after that was acknowledged, deleted at most once.</summary>
internal sealed record KeyWrites(TimedWrite Set, TimedWrite? Delete = null);

/// <summary>A full SCAN returns every key that existed throughout, and no key that was absent throughout.</summary>
internal static class ScanChecker
{
    /// <summary>Returns the violation, or null.</summary>
    /// <param name="begin">Before the call with cursor 0 was sent.</param>
    /// <param name="end">After the last reply was read.</param>
    public static string? Check(IReadOnlyDictionary<string, KeyWrites> model, long begin, long end, IReadOnlySet<string> returned)
    {
        foreach (string name in returned)
        {
            if (!model.TryGetValue(name, out var key) || key.Set.IsRefused || key.Set.Begin > end)
                return $"SCAN returned {name}, which was not written";
            if (key.Delete?.End < begin) return $"SCAN returned {name}, which was deleted before it began";
        }

        foreach (var (name, key) in model)
        {
            bool mayBeDeleted = key.Delete is { IsRefused: false } delete && delete.Begin <= end;
            if (key.Set.End < begin && !mayBeDeleted && !returned.Contains(name)) return $"SCAN missed {name}, which existed throughout";
        }

        return null;
    }
}
