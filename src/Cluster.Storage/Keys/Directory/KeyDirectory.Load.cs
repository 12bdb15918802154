using System.Runtime.Intrinsics.X86;

namespace Cluster.Storage.Keys;

/// <summary>
/// Bulk loading. A group of changes prefetches its slots, then its pages, then the entries in them. It thus pays the memory latency per
/// group instead of three times per key.
/// </summary>
public sealed unsafe partial class KeyDirectory
{
    private const int Group = 32;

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
    internal void Apply(uint file, ReadOnlySpan<DirectoryOperation> operations)
    {
        while (!operations.IsEmpty)
        {
            var group = operations[..Math.Min(Group, operations.Length)];
            Prefetch(group);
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

    /// <summary>Only a hint to the processor: each change repeats the lookup.</summary>
    private void Prefetch(ReadOnlySpan<DirectoryOperation> group)
    {
        if (!Sse.IsSupported)
            return;
        var table = Table();
        var buckets = KeyTable.Buckets(table);
        var slots = stackalloc nint*[Group];
        for (var i = 0; i < group.Length; i++)
        {
            fixed (nint* slot = &KeyTable.Slot(table, LinearAddress.Bucket(group[i].Hash.Low, buckets)))
                slots[i] = slot;
            Sse.Prefetch0(slots[i]);
        }

        for (var i = 0; i < group.Length; i++)
        {
            if (*slots[i] == 0)
                continue;
            Sse.Prefetch0((byte*)*slots[i]);
            Sse.Prefetch0((byte*)*slots[i] + 63);
        }

        for (var i = 0; i < group.Length; i++)
        {
            if (*slots[i] != 0)
                KeyPage.PrefetchFor((KeyPage*)*slots[i], group[i].Hash);
        }
    }
}
