using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Client;

namespace Cluster.Server.Sqlite;

/// <summary>
/// Carries <see cref="SeenKeys"/> over to later writers, in blocks (docs/design/server-rules.md#generated-keys). Thread-safe.
/// Invariant: a reply shows a key only if the log has a commit or a reservation that covers it.
/// </summary>
/// <param name="inherited">What the log had when the lease began.</param>
internal sealed class ReservedKeys(PageLogWriter lease, IReadOnlyDictionary<long, long> inherited) : IDisposable
{
    /// <summary>So many keys of a table cost one write to the log, and a writer that crashes leaves at most so many unused.</summary>
    public const int BlockKeys = 100;

    private readonly SemaphoreSlim _gate = new(1);
    private volatile IReadOnlyDictionary<long, long> _stored = inherited;

    public SeenKeys Seen { get; } = new(inherited);

    /// <summary>Call before a reply with keys that may not be committed, and before its sync.</summary>
    public async Task CoverAsync(CancellationToken cancellation)
    {
        var seen = Seen.Highest;
        if (Covers(seen)) return;
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (Covers(seen)) return;
            var limits = _stored.ToDictionary();
            foreach (var (table, key) in seen)
                limits[table] = Math.Max(limits.GetValueOrDefault(table), Math.Min(key, long.MaxValue - BlockKeys) + BlockKeys);
            await lease.ReserveKeysAsync(limits).ConfigureAwait(false);
            _stored = limits;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Spares the next writer the gap. Call when the log has every commit, and no write can follow.</summary>
    public async Task ReturnUnusedAsync()
    {
        await _gate.WaitAsync().ConfigureAwait(false);
        try
        {
            var seen = Seen.Highest;
            if (_stored.All(table => table.Value <= seen.GetValueOrDefault(table.Key))) return;
            await lease.ReserveKeysAsync(seen).ConfigureAwait(false);
            _stored = seen;
        }
        finally
        {
            _gate.Release();
        }
    }

    public void Dispose() => _gate.Dispose();

    private bool Covers(IReadOnlyDictionary<long, long> seen) => seen.All(table => table.Value <= _stored.GetValueOrDefault(table.Key));
}
