using System.Collections.Concurrent;
using System.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Platform.Memory;
using Cluster.Shards.Clocks;
using Cluster.Shards.PubSub;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// A node's cache of the first shard's keys for scripts and functions (docs/design/scripts.md#one-copy). Thread-safe; a hit neither locks
/// nor allocates.
/// Invariant: a call sees every change that was answered before the call arrived. A read serves only the calls that arrive within a
/// <see cref="Lease"/> from its start, and a change is answered more than a lease after its commit. No crash can leave two versions.
/// </summary>
internal sealed class SharedCode(ShardRouter router, TimeProvider time)
{
    public static readonly TimeSpan Lease = TimeSpan.FromMicroseconds(LeaseMicros);

    private const long LeaseMicros = 200_000;
    private const int EntriesMax = 16 * 1024;

    private readonly MonotonicClock _clock = new(time);

    private readonly ConcurrentDictionary<byte[], Entry>.AlternateLookup<ReadOnlySpan<byte>> _entries =
        new ConcurrentDictionary<byte[], Entry>(NameComparer.Instance).GetAlternateLookup<ReadOnlySpan<byte>>();

    private long _bytes;

    /// <summary>A read under way still wakes its callers, which then read again.</summary>
    public void Clear()
    {
        _entries.Dictionary.Clear();
        Volatile.Write(ref _bytes, 0);
    }

    /// <summary>Returns false if the caller has to ask again after <paramref name="arrived"/> was called.</summary>
    /// <param name="arrival">When the call has reached this node, in monotonic µs.</param>
    /// <param name="isImmutable">The key is a hash of its value, so a value needs no lease.</param>
    /// <exception cref="CommandLimitException">The first shard has not answered.</exception>
    public bool TryRead(ReadOnlySpan<byte> key, long arrival, bool isImmutable, Action arrived, out byte[]? value)
    {
        if (!_entries.TryGetValue(key, out var entry))
        {
            if (_entries.Dictionary.Count >= EntriesMax || Volatile.Read(ref _bytes) > MemoryBudget.Scale(48L << 20)) Clear();
            entry = _entries.Dictionary.GetOrAdd(key.ToArray(), new Entry(this));
        }

        var known = entry.Known;
        value = known?.Value;
        if (value is not null && isImmutable) return true;
        if (arrival - known?.ReadAt is { } age && age <= (value is null ? 0 : LeaseMicros))
        {
            // Ahead of the lease's end, so that a function in steady use never waits.
            if (age > LeaseMicros / 2 && !entry.IsReading) Read(key, entry, arrived: null);
            return true;
        }

        if (entry.Failure is { } failure && failure.At >= arrival)
            throw new CommandLimitException($"TRYAGAIN the first shard has the scripts and functions, and does not serve: {failure.Cause}");
        Read(key, entry, arrived);
        return false;
    }

    private void Read(ReadOnlySpan<byte> key, Entry entry, Action? arrived)
    {
        if (!entry.TryBegin(arrived)) return;
        var batch = CommandBatch.Rent();
        batch.Owner = entry;
        batch.Add(CommandKind.Get, key);
        if (!router.QueueOf(router.Map.First).Submit(batch)) batch.Reject(ShardQueue.FullError);
    }

    /// <param name="ReadAt">When its read began.</param>
    private sealed record Known(byte[]? Value, long ReadAt);

    private sealed record Failure(string Cause, long At);

    private sealed class Entry(SharedCode cache) : IBatchOwner
    {
        public volatile Known? Known;
        public volatile Failure? Failure;
        public volatile bool IsReading;

        private readonly HashSet<Action> _waiting = [];
        private long _beganAt;

        /// <summary>False if a read is under way.</summary>
        public bool TryBegin(Action? arrived)
        {
            lock (_waiting)
            {
                if (arrived is not null) _waiting.Add(arrived);
                if (IsReading) return false;
                _beganAt = cache._clock.Now;
                return IsReading = true;
            }
        }

        public void Completed(CommandBatch batch)
        {
            if (batch.ReplyTo(0).Kind is ReplyKind.Bulk or ReplyKind.Nil)
            {
                byte[]? value = batch.ReplyTo(0).Kind == ReplyKind.Bulk ? batch.ReplyBytes(0).ToArray() : null;
                Interlocked.Add(ref cache._bytes, (value?.Length ?? 0) - (Known?.Value?.Length ?? 0));
                Known = new Known(value, _beganAt);
            }
            else
            {
                Failure = new Failure(Encoding.UTF8.GetString(batch.ReplyBytes(0)), cache._clock.Now);
            }

            batch.Release();
            Action[] waiting;
            lock (_waiting)
            {
                (waiting, IsReading) = ([.. _waiting], false);
                _waiting.Clear();
            }

            foreach (var arrived in waiting) arrived();
        }
    }
}
