using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Import;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Notifications;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;
using ClusterConnections;

namespace Cluster.Shards.Upkeep.Eviction;

/// <summary>
/// Keeps a shard within its share (docs/design/eviction.md). The leader appends a delete for each victim, a bounded number per turn.
/// It posts itself to get that turn. It lasts for one term.
/// </summary>
internal sealed class Evictor(
    ReplicaContext context, ShardDirectory directory, VictimPool pool, GrowthAlert growth, WatchedKeys watched, ShardEvents events,
    WriteThrottle throttle, Func<bool> mayAppend) : ReplicaPart, IShardEvent
{
    /// <summary>The growth of other shards lowers this one's share.</summary>
    private const long PauseMicros = 100_000;

    /// <summary>A shard that does not evict samples its keys this often, because they grow colder.</summary>
    private const long SampleMicros = 1_000_000;

    private const int KeysPerRound = 512;

    /// <summary>A round frees this part of the share beyond the need, up to the limit, so that few writes cause one.</summary>
    private const int SurplusDivisor = 512, SurplusBytesMax = 64 << 10;

    /// <summary>Writes wait once they are ahead of the evictions by this part of the bound (C63).</summary>
    private const int LeadDivisor = 32, LeadBytesMin = 256 << 10;

    private readonly ShardStore _store = context.Store;
    private readonly ShardShares _shares = directory.Shares;
    private readonly KeyMemory _ownNode = new(context.Store.Memory.Plan.KeyBytesMax, shard => directory[shard].HasLocalReplica);
    private readonly GradeTrust _trust = new();
    private readonly Dictionary<ValueLocation, SampledKey> _cold = [];
    private readonly byte[] _key = new byte[1024];
    private readonly byte[] _head = new byte[PageRange.HeadBytes];
    private DataLimit _limit = DataLimit.None;
    private ExpiryRead? _reading;
    private Lsn _reviewed;
    private Lsn _lastEviction;
    private long _nextAt;
    private bool _isPosted;

    /// <summary>The last round has evicted a key.</summary>
    private bool _advances;

    /// <summary>A lowered bound leaves a large excess. Writes go on while that falls.</summary>
    private long _lowestExcess;

    /// <summary>The least that the data of all shards has been above the bound, since the bound was set.</summary>
    private long _lowestOvershoot;

    private long _samplesAt;

    private long _excessBytes;
    private long _excessEntries;

    /// <summary>The tick only causes a turn, and so a <see cref="Review"/>.</summary>
    public override long DueAt => _limit.Policy.Evicts && _store.Count > 0 && mayAppend() ? _nextAt : long.MaxValue;

    private bool HasExcess => _excessBytes > 0 || _excessEntries > 0;

    public override void BeginLeading(Term term, long now) => AdoptLimit();

    /// <summary>At the end of each turn.</summary>
    public void Review(long now)
    {
        if (!mayAppend()) return;
        if (!ReferenceEquals(_limit, _shares.Limit)) AdoptLimit();
        if (!_limit.Policy.Evicts || context.Shard == ShardId.Meta || (now < _nextAt && _reviewed == _store.CommitLsn)) return;
        if (now >= _samplesAt && directory.Map.Serving.Length > 1) Sample(now);
        Measure();
        (_reviewed, _nextAt) = (_store.CommitLsn, now + (HasExcess || growth.IsOn(now) ? PauseMicros / 10 : PauseMicros));
        Pace();
        if (!HasExcess || _isPosted || _reading is not null) return;
        _isPosted = true;
        context.Mailbox.Post(this);
    }

    public void Run()
    {
        _isPosted = false;
        if (_reading is not null || !TryBeginRound()) return;
        pool.BeginRound();
        _cold.Clear();
        for (int i = 0; i < KeysPerRound && HasExcess; i++)
        {
            if (!pool.TryTake(_limit.Policy, out var victim) || _cold.ContainsKey(victim.Location)) break;
            if (TryReadFromMemory(victim.Location, out var key, out var head))
            {
                if (!TryEvict(victim, key, head)) return;
                continue;
            }

            _cold.Add(victim.Location, victim);
            Free(DataSize.Of(victim.Hash, victim.Location));
        }

        if (_cold.Count == 0) return;
        var read = new ExpiryRead(_store, [.. _cold.Keys], context.Mailbox);
        if (context.Workers.TryRun(read)) _reading = read;
    }

    /// <summary>The names that were not in memory. C62: both the need and the keys may have changed meanwhile.</summary>
    public void ReadDone(ExpiryRead read)
    {
        if (read != _reading) return;
        _reading = null;
        if (!TryBeginRound()) return;
        foreach (var (key, place, head) in read.Keys)
            if (!HasExcess || (pool.IsUnchanged(_cold[place]) && !TryEvict(_cold[place], key, head))) return;
    }

    private void AdoptLimit()
    {
        pool.Clear();
        _trust.Clear();
        (_lastEviction, _advances, _lowestOvershoot, _samplesAt) = (Lsn.None, false, long.MaxValue, 0);
        (_limit, _reading, _nextAt, _lowestExcess, throttle.AwaitsEviction) = (_shares.Limit, null, 0, long.MaxValue, false);
    }

    private bool TryBeginRound()
    {
        _advances = false;
        if (!mayAppend() || !ReferenceEquals(_limit, _shares.Limit)) return false;
        Measure();
        long share = _limit.Policy.EvictableBytesOf(context.Cell.Size) - _excessBytes;
        if (_excessBytes > 0) _excessBytes += Math.Min(share / SurplusDivisor, SurplusBytesMax);
        return HasExcess;
    }

    /// <summary>Only for the grades. By the time that victims are needed, other keys may be worse than these.</summary>
    private void Sample(long now)
    {
        pool.BeginRound();
        if (pool.TrySample(_limit.Policy)) _samplesAt = now + SampleMicros;
        pool.Clear();
    }

    private void Measure()
    {
        context.Cell.LocalSize = ShardSize.Of(_store, _store.Meter.Measure().Kept);
        long overshoot = _limit.Bytes > 0 ? _shares.LiveBytes - _limit.Bytes : 0;
        long slack = Math.Max(_limit.Bytes / LeadDivisor / 2, LeadBytesMin);
        growth.Note(overshoot, slack, context.Clock.Now);
        _lowestOvershoot = Math.Clamp(overshoot, 0, _lowestOvershoot);
        var bytes = _shares.ExcessBytes(context.Shard, _limit, _lowestOvershoot + slack);
        var entries = _shares.ExcessEntries(context.Shard, _limit.Policy, _ownNode);
        foreach (var node in _shares.Nodes) entries = Excess.Max(entries, _shares.ExcessEntries(context.Shard, _limit.Policy, node));
        bool isTrusted = _trust.Review(looksColder: !bytes.IsSure || !entries.IsSure, context.Clock.Now);
        (_excessBytes, _excessEntries) = isTrusted ? (bytes.Whole, entries.Whole) : (bytes.Sure, entries.Sure);
    }

    /// <summary>C63. Writes never wait for an eviction that finds no victims.</summary>
    private void Pace()
    {
        _lowestExcess = Math.Min(_lowestExcess, _excessBytes);
        var (budget, others) = (_store.Memory, context.Cell.OtherReplicas);
        long keyBytesMax = Math.Min(budget.Plan.KeyBytesMax, others?.KeyBytesMax ?? long.MaxValue);
        bool lacksKeyMemory = budget.KeyBytes > keyBytesMax / 100 * ShardShares.LagPercent;
        bool lags = _excessBytes - _lowestExcess > Math.Max(_limit.Bytes / LeadDivisor, LeadBytesMin)
            || (lacksKeyMemory && (_excessEntries > 0 || _store.MarkerCount > 0 || _store.CommitLsn < _lastEviction));
        bool wasAwaited = throttle.AwaitsEviction;
        throttle.AwaitsEviction = lags && (_advances || _reading is not null);
        if (wasAwaited && !throttle.AwaitsEviction) context.Mailbox.Post(Wake.Instance);
    }

    private bool TryReadFromMemory(ValueLocation place, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> head)
    {
        bool hasKey = _store.ReadKeyFromMemory(place, _key, out int length) == ValueReadOutcome.Copied && length <= _key.Length;
        key = hasKey ? _key.AsSpan(0, length) : default;
        head = KeyTags.HasPages(place.Tag) ? _head : default;
        return hasKey && (head.IsEmpty || _store.ReadFromMemory(place, key, _head) == ValueReadOutcome.Copied);
    }

    /// <summary>False if the round must end. A key with a reserved name stays.</summary>
    private bool TryEvict(in SampledKey victim, ReadOnlySpan<byte> key, ReadOnlySpan<byte> head)
    {
        if (ReservedNames.Contains(SpaceKeys.NameOf(key)))
        {
            pool.Spare(victim);
            return true;
        }

        var seal = ImportCommands.Seal;
        if (_store.Find(seal.Span).Found && !_store.AppendExpiry(context.Leadership.Term, context.Stamp(), seal.Span, default).Appended)
            return false;
        var result = _store.AppendExpiry(context.Leadership.Term, context.Stamp(), key, head);
        if (!result.Appended) return false;
        if (!watched.IsEmpty) watched.Changed(victim.Hash, result.Lsn);
        events.Notify(result.Lsn, KeyEvent.Evicted, "evicted"u8, key);
        events.Changed(result.Lsn, Guid.Empty, key);
        context.Cell.Traffic.Evicted++;
        Free(DataSize.Of(victim.Hash, victim.Location));
        if (!head.IsEmpty) Free(_store.Directory.Live!.PagesOf(PageRange.OfHead(head).Owner).Size);
        (_advances, _lastEviction) = (true, result.Lsn);
        // The next round follows at once, unless it would take the room in the log that clients need.
        _nextAt = _store.IsCongested ? context.Clock.Now + PauseMicros : 0;
        return true;
    }

    private void Free(in DataSize size) => (_excessBytes, _excessEntries) = (_excessBytes - size.Bytes, _excessEntries - size.Entries);
}
