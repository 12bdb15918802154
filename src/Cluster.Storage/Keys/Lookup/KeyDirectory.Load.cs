using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Memory;

namespace Cluster.Storage.Keys;

/// <summary>
/// Bulk loading. A group of changes prefetches its slots, then its pages, then the entries in them. It thus pays the memory latency per
/// group instead of three times per key.
/// </summary>
public sealed unsafe partial class KeyDirectory
{
    internal const int PrefetchMax = 32;

    // Most pages of a table of the right size end with 28 to 36 entries.
    private const int FirstCapacityWhenExpected = 27;

    private bool _isExpecting;

    /// <summary>Presizes an empty directory for this many keys. Writer only.</summary>
    internal void Expect(long keys)
    {
        if (_count > 0 || keys <= KeyTable.Buckets(Table()) * EntriesPerBucket)
            return;
        var old = Table();
        Volatile.Write(ref _table, (nint)KeyTable.Allocate((keys + EntriesPerBucket - 1) / EntriesPerBucket));
        _reclaimer.Retire(old, KeyTable.Bytes(old));
        _isExpecting = true;
    }

    /// <summary>Ends the bulk load, so that new pages start small again. Writer only.</summary>
    internal void EndExpecting() => _isExpecting = false;

    /// <summary>Applies the changes in order. Writer only.</summary>
    /// <exception cref="InsufficientMemoryException">The kernel would soon end the process.</exception>
    internal void Apply(uint file, ReadOnlySpan<DirectoryOperation> operations)
    {
        var budget = MemoryBudget.OfProcess;
        if (!budget.Expect(2L * operations.Length * KeyPage.EntryBytes) && budget.UsedBytes > budget.Plan.Bytes / 100 * 96)
            throw new InsufficientMemoryException($"too little memory: its keys do not fit {budget.Plan.Bytes >> 20} MiB beside the "
                + "node's other work; restart the node with more (cluster.memory-limit)");
        Span<KeyHash> hashes = stackalloc KeyHash[PrefetchMax];
        while (!operations.IsEmpty)
        {
            var group = operations[..Math.Min(PrefetchMax, operations.Length)];
            for (var i = 0; i < group.Length; i++)
                hashes[i] = group[i].Hash;
            Prefetch(hashes[..group.Length]);
            foreach (ref readonly var operation in group)
            {
                switch (operation.Kind)
                {
                    case DirectoryOperationKind.Put:
                        Put(operation.Hash, operation.Location(file), operation.ExpiresAt);
                        break;
                    case DirectoryOperationKind.Remove:
                        Remove(operation.Hash);
                        break;
                    default:
                        Clear();
                        break;
                }
            }

            operations = operations[group.Length..];
        }
    }

    /// <summary>Like <see cref="Prefetch"/>. Any thread.</summary>
    internal void PrefetchAsReader(ReadOnlySpan<KeyHash> group)
    {
        using var guard = _epochs.Enter();
        Prefetch(group);
    }

    /// <summary>Only a hint to the processor, for up to <see cref="PrefetchMax"/> keys. Writer only.</summary>
    [SkipLocalsInit]
    internal void Prefetch(ReadOnlySpan<KeyHash> group)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(group.Length, PrefetchMax);
        if (!Sse.IsSupported)
            return;
        var slots = stackalloc nint*[PrefetchMax];
        for (var i = 0; i < group.Length; i++)
        {
            var table = (IsDelegated(group[i]) ? DirectoryOf(group[i]) ?? this : this).Table();
            fixed (nint* slot = &KeyTable.Slot(table, LinearAddress.Bucket(group[i].Low, KeyTable.Buckets(table))))
                slots[i] = slot;
            Sse.Prefetch0(slots[i]);
        }

        var pages = stackalloc KeyPage*[PrefetchMax];
        for (var i = 0; i < group.Length; i++)
        {
            pages[i] = (KeyPage*)Volatile.Read(ref *slots[i]);
            if (pages[i] == null)
                continue;
            Sse.Prefetch0(pages[i]);
            Sse.Prefetch0((byte*)pages[i] + 63);
        }

        for (var i = 0; i < group.Length; i++)
        {
            if (pages[i] != null)
                KeyPage.PrefetchFor(pages[i], group[i]);
        }
    }
}
