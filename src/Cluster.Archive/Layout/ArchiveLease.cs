using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Layout;

internal enum LeaseOutcome
{
    /// <summary>This process holds the lease for <see cref="ArchiveLease.Duration"/> from the start of the call.</summary>
    Held,

    /// <summary>Another process holds the lease and is renewing it.</summary>
    Others,

    /// <summary>Another process holds the lease. It can be taken once it has gone unrenewed for its full duration.</summary>
    Waiting,

    /// <summary>The store has no conditional replace, so there is no lease to exclude a second archiver.</summary>
    NotPossible,
}

/// <summary>
/// Ensures that only one process archives for a node id (docs/formats/archive.md). One owner, one call at a time.
/// Invariants:
/// L1 Every change is a compare-and-swap, so only one of two contenders succeeds.
/// L2 Clocks are never compared. A contender takes the lease only after seeing it unchanged for its full duration. The holder measures that
///   duration from the start of its renewal call, so it stops before any takeover.
/// L3 <see cref="IsHeld"/> is checked before every upload. An upload in flight may still arrive late. It lands in its own term's folder,
///   and is either the same history or a fork that verification reports. The lease makes that rare; the layout makes it harmless.
/// After a crash the node's next process waits for one duration, unless it knows that the holder has exited (<c>ended</c>).
/// </summary>
internal sealed class ArchiveLease(
    IObjectStore store, string root, Guid node, Guid process, TimeProvider time, IReadOnlyList<Guid>? ended = null)
{
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(30);

    private const int BytesMax = 1 << 20;

    /// <summary>Only a lease shows that a term ended in a rest. Without it the rest counts as downtime.</summary>
    private const int RestsPerBranch = 4;

    private readonly string _name = root + ArchiveNames.Lease(node);
    private string? _tag;
    private long _renewal;
    private long? _heldSince;
    private string? _seenTag;
    private long _seenSince;
    private IReadOnlyList<ArchiveHead> _found = [];
    private IReadOnlyList<ArchiveRest> _rests = [];

    public bool IsHeld => _heldSince is { } since && time.GetElapsedTime(since) < Duration;

    /// <summary>It learns what the node's earlier process has stored, and every renewal stores it.</summary>
    internal CheckHistory? Checks { get; init; }

    /// <summary>Acquires or renews the lease with these heads. An <see cref="ObjectStoreException"/> leaves its expiry unchanged.</summary>
    public async Task<LeaseOutcome> RenewAsync(IReadOnlyList<ArchiveHead> heads, CancellationToken cancellation = default)
    {
        if (!store.Protections.Creates || !store.Protections.Replaces)
            return LeaseOutcome.NotPossible;
        var began = time.GetTimestamp();
        if (_tag is null)
        {
            var outcome = await LookAsync(cancellation).ConfigureAwait(false);
            if (outcome != LeaseOutcome.Held)
                return outcome;
        }

        var put = await store.PutAsync(_name, ObjectContent.FromBytes(Document(process, heads).Encode()),
            _tag is null ? PutCondition.IfAbsent : PutCondition.IfTag(_tag), cancellation).ConfigureAwait(false);
        if (!put.Written)
        {
            // Another process won, or an earlier attempt of ours arrived late. Reread the lease next time.
            _tag = null;
            _heldSince = null;
            return LeaseOutcome.Others;
        }

        _tag = put.Tag;
        _heldSince = began;
        return LeaseOutcome.Held;
    }

    /// <summary>Releases the lease on a clean shutdown, so that the next process need not wait. Keeps the heads.</summary>
    public async Task ReleaseAsync(IReadOnlyList<ArchiveHead> heads, CancellationToken cancellation = default)
    {
        if (!IsHeld || _tag is null)
            return;
        _heldSince = null;
        await store.PutAsync(_name, ObjectContent.FromBytes(Document(Guid.Empty, heads).Encode()), PutCondition.IfTag(_tag), cancellation)
            .ConfigureAwait(false);
        _tag = null;
    }

    /// <summary>Later renewals store these too. A rest replaces an earlier one of its term.</summary>
    internal void Keep(IEnumerable<ArchiveRest> rests) => _rests =
    [
        .. _rests.Concat(rests).GroupBy(static rest => (rest.Shard, rest.Branch)).OrderBy(static branch => branch.Key)
            .SelectMany(static branch => branch.OrderByDescending(static rest => (rest.Last, rest.Through))
                .DistinctBy(static rest => rest.Term).Take(RestsPerBranch)),
    ];

    /// <summary>Checks whether the lease can be taken now, and stores the tag to replace (null if there is no lease).</summary>
    private async Task<LeaseOutcome> LookAsync(CancellationToken cancellation)
    {
        if (await store.FindAsync(_name, cancellation).ConfigureAwait(false) is not { Tag: { } tag })
            return LeaseOutcome.Held;
        var bytes = await ObjectTransfer.ReadAsync(store, _name, BytesMax, new RetryPolicy { Time = time }, cancellation)
            .ConfigureAwait(false);
        ArchiveLeaseDocument? found;
        try
        {
            found = ArchiveLeaseDocument.Decode(bytes, ArchiveNames.Lease(node));
        }
        catch (ArchiveException)
        {
            // The holder is unknown and may be alive.
            found = null;
        }

        _renewal = Math.Max(_renewal, found?.Renewal ?? 0);
        _found = found?.Heads ?? [];
        Keep(found?.Rests ?? []);
        Checks?.Learn(found?.Checks);
        if (found is not null && (found.Process == process || found.Process == Guid.Empty || ended?.Contains(found.Process) == true))
        {
            _tag = tag;
            return LeaseOutcome.Held;
        }

        if (_seenTag != tag)
        {
            var first = _seenTag is null;
            (_seenTag, _seenSince) = (tag, time.GetTimestamp());
            return first ? LeaseOutcome.Waiting : LeaseOutcome.Others;
        }

        var duration = TimeSpan.FromMilliseconds(Math.Max(found?.DurationMs ?? 0, Duration.TotalMilliseconds));
        if (time.GetElapsedTime(_seenSince) < duration)
            return LeaseOutcome.Waiting;
        _tag = tag;
        return LeaseOutcome.Held;
    }

    private ArchiveLeaseDocument Document(Guid holder, IReadOnlyList<ArchiveHead> heads) => new()
    {
        Node = node,
        Process = holder,
        Renewal = ++_renewal,
        DurationMs = (long)Duration.TotalMilliseconds,
        RenewedAt = time.GetUtcNow().ToUnixTimeMilliseconds() * 1000,
        Rests = _rests,
        Checks = Checks?.ToNotes(),

        // Keep the heads of shards that other nodes now lead: those records must remain in the archive.
        Heads = [.. heads.Concat(_found.Where(found => !heads.Any(head => head.Shard == found.Shard))).OrderBy(static head => head.Shard)],
    };
}
