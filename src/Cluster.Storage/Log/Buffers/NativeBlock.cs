using System.Collections.Concurrent;
using System.Numerics;
using System.Runtime.InteropServices;
using Cluster.Platform.Memory;

namespace Cluster.Storage.Log.Buffers;

/// <summary>Page-aligned unmanaged memory, pooled by size. The finalizer frees a leaked block.</summary>
internal sealed unsafe class NativeBlock
{
    public const int SmallestBytes = 64 << 10;
    public const int LargestPooledBytes = 1 << 20;

    /// <summary>The limit on pooled free memory, shared by all shards.</summary>
    private const long PooledBytesMax = 64L << 20;

    private static readonly ConcurrentBag<NativeBlock>[] Pool = [.. Enumerable.Range(0, 5).Select(_ => new ConcurrentBag<NativeBlock>())];
    private static long _pooledBytes;

    private byte* _address;
    private int _leasedBytes;

    private NativeBlock(int capacity)
    {
        Capacity = capacity;
        MemoryBudget.OfProcess.Expect(capacity);
        _address = (byte*)NativeMemory.AlignedAlloc((nuint)capacity, 4096);
    }

    ~NativeBlock() => FreeMemory();

    public int Capacity { get; }

    public byte* Address => _address;

    /// <summary>A block of at least that size; a power of two from 64 KiB to 1 MiB, above that whole MiB.</summary>
    public static NativeBlock Rent(int bytes)
    {
        if (bytes > LargestPooledBytes)
        {
            var large = LargeBlocks.TryTake(bytes) ?? new NativeBlock(LargeBlocks.CapacityFor(bytes));
            MemoryBudget.OfProcess.ChargeLeased(large._leasedBytes = large.Capacity);
            return large;
        }

        var capacity = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(bytes, SmallestBytes));
        if (!Pool[Class(capacity)].TryTake(out var block))
            return new NativeBlock(capacity);
        Interlocked.Add(ref _pooledBytes, -capacity);
        return block;
    }

    public void Return()
    {
        EndLease();
        if (Capacity <= LargestPooledBytes && Interlocked.Add(ref _pooledBytes, Capacity) <= MemoryBudget.Scale(PooledBytesMax))
        {
            Pool[Class(Capacity)].Add(this);
            return;
        }

        if (Capacity <= LargestPooledBytes)
            Interlocked.Add(ref _pooledBytes, -Capacity);
        else if (LargeBlocks.TryKeep(this))
            return;
        Free();
    }

    public void Free()
    {
        FreeMemory();
        GC.SuppressFinalize(this);
    }

    private static int Class(int capacity) => BitOperations.Log2((uint)capacity) - BitOperations.Log2(SmallestBytes);

    private void EndLease()
    {
        if (_leasedBytes > 0)
            MemoryBudget.OfProcess.ChargeLeased(-_leasedBytes);
        _leasedBytes = 0;
    }

    private void FreeMemory()
    {
        EndLease();
        if (_address == null)
            return;
        NativeMemory.AlignedFree(_address);
        _address = null;
    }
}
