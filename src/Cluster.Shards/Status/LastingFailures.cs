using System.Collections.Concurrent;

namespace Cluster.Shards.Status;

/// <summary>The background work whose last attempt has failed. Each entry is an alarm until that work succeeds. Thread-safe.</summary>
internal sealed class LastingFailures
{
    private readonly ConcurrentDictionary<string, string> _causes = new(StringComparer.Ordinal);

    public IEnumerable<string> All => _causes.Select(static failure => $"{failure.Key}: {failure.Value}");

    /// <param name="what">Says what does not work, in the same words each time.</param>
    /// <param name="cause">Null after a success.</param>
    public void Note(string what, string? cause)
    {
        if (cause is null) _causes.TryRemove(what, out _);
        else _causes[what] = cause;
    }

    public void Clear() => _causes.Clear();
}
