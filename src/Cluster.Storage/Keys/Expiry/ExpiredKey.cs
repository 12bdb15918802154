using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Expiry;

/// <summary>A committed key that has expired. The key's bytes are stored with its value.</summary>
/// <param name="Hash">The key's identity within the open store.</param>
/// <param name="Location">The value's location at lookup time. A merge may move it.</param>
/// <param name="ExpiresAt">µs since 1970.</param>
internal readonly record struct ExpiredKey(KeyHash Hash, ValueLocation Location, long ExpiresAt);

/// <summary>A position in expiry order; the default is the start. Stays valid when keys are added or removed.</summary>
internal readonly record struct ExpiryCursor
{
    private readonly bool _started;
    private readonly ExpiryTime _from;

    internal ExpiryCursor(ExpiryTime from)
    {
        _from = from;
        _started = true;
    }

    /// <summary>Whether the next call starts with the earliest expiry.</summary>
    public bool IsAtStart => !_started && Space == 0;

    /// <summary>The spaces take turns.</summary>
    internal int Space { get; init; }

    internal ExpiryTime From => _started ? _from : ExpiryTime.Lowest;
}
