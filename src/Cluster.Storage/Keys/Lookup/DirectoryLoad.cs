using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics.X86;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// Changes and looks up many keys at once. A group prefetches its slots, then its pages, then the entries in them. It thus pays the memory
/// latency per group instead of three times per key.
/// </summary>
internal static unsafe class DirectoryLoad
{
    public const int PrefetchMax = 32;

    /// <summary>Applies the changes in order. Writer only.</summary>
    /// <exception cref="InsufficientMemoryException">The kernel would soon end the process.</exception>
    public static void Apply(this KeyDirectory directory, uint file, ReadOnlySpan<DirectoryOperation> operations)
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
            directory.Prefetch(hashes[..group.Length]);
            foreach (ref readonly var operation in group)
            {
                switch (operation.Kind)
                {
                    case DirectoryOperationKind.Put:
                        directory.Put(operation.Hash, operation.Location(file), operation.ExpiresAt);
                        break;
                    case DirectoryOperationKind.Remove:
                        directory.Remove(operation.Hash);
                        break;
                    default:
                        directory.Clear();
                        break;
                }
            }

            operations = operations[group.Length..];
        }
    }

    /// <summary>Like <see cref="Prefetch"/>. Any thread.</summary>
    public static void PrefetchAsReader(this KeyDirectory directory, ReadOnlySpan<KeyHash> group)
    {
        using var guard = directory.Epochs.Enter();
        directory.Prefetch(group);
    }

    /// <summary>Only a hint to the processor, for up to <see cref="PrefetchMax"/> keys. Writer only.</summary>
    [SkipLocalsInit]
    public static void Prefetch(this KeyDirectory directory, ReadOnlySpan<KeyHash> group)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(group.Length, PrefetchMax);
        if (!Sse.IsSupported)
            return;
        var slots = stackalloc nint*[PrefetchMax];
        for (var i = 0; i < group.Length; i++)
        {
            var table = directory.TableOf(group[i]);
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
