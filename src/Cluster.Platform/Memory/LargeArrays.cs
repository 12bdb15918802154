using System.Buffers;
using System.Runtime.InteropServices;

// Its released namespace.
namespace Cluster.Platform.Memory;

/// <summary>
/// A pool of arrays larger than a frame. Touching fresh memory costs 100 times as much as copying into it (250 ms for 64 MiB on some
/// virtual machines), and the shared pool caches per thread. Idle arrays are released. Thread-safe.
/// </summary>
internal static class LargeArrays
{
    /// <summary>Arrays of at least this length belong here; smaller ones to the shared pool.</summary>
    public const int BytesMin = 1 << 20;

    /// <summary>Larger than any unsplit frame item. Such a payload arrives in its own array, which the receiver may take over.</summary>
    private const int AloneBytesMin = 1280 << 10;

    private const int SmallBytesMax = 64 << 10;
    private const int Step = 1 << 20;
    private const long KeptBytesMax = 384L << 20;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(30);

    private static readonly Lock Gate = new();
    private static readonly List<(byte[] Array, long ReturnedAt)> Free = [];
    private static readonly Timer Trimming = new(static _ => Trim(Rest / 2));
    private static long s_keptBytes;

    /// <summary>The shared pool keeps some 30 MiB of these for each core, and cannot be told to give them up.</summary>
    private static ArrayPool<byte> Medium => field ??= MemoryBudget.OfProcess.Plan.Share == 1
        ? ArrayPool<byte>.Shared
        : ArrayPool<byte>.Create(BytesMin / 2, maxArraysPerBucket: MemoryBudget.Scale(128));

    /// <summary>Returns an uninitialized array of at least that length. Small ones come from the shared pool.</summary>
    public static byte[] Rent(int bytes)
    {
        if (bytes <= SmallBytesMax) return ArrayPool<byte>.Shared.Rent(bytes);
        // That pool rounds up to a power of two. An array of BytesMin from there would be returned here and never used again.
        if (bytes <= BytesMin / 2)
        {
            MemoryBudget.OfProcess.Expect(bytes);
            return Medium.Rent(bytes);
        }

        lock (Gate)
        {
            int best = -1;
            for (int i = 0; i < Free.Count; i++)
                if (Free[i].Array.Length >= bytes && Free[i].Array.Length / 2 <= bytes
                    && (best < 0 || Free[i].Array.Length < Free[best].Array.Length))
                    best = i;
            if (best >= 0)
            {
                byte[] kept = Free[best].Array;
                RemoveAt(best);
                return kept;
            }
        }

        MemoryBudget.OfProcess.Expect(bytes);
        return GC.AllocateUninitializedArray<byte>((int)Math.Min(Array.MaxLength, ((long)bytes + Step - 1) / Step * Step));
    }

    /// <summary>For background work that must go on. It blocks while other work has the memory, but not beyond a turn's patience.</summary>
    internal static byte[] RentInTurn(int bytes)
    {
        using var turn = new MemoryTurn(MemoryBudget.OfProcess);
        if (MemoryBudget.OfProcess.Resident is not null) turn.CoverAsync(bytes, MemoryTurn.Patience, default).GetAwaiter().GetResult();
        return Rent(bytes);
    }

    /// <summary>The caller must own the array exclusively. It need not come from this pool.</summary>
    public static void Return(byte[] array)
    {
        if (array.Length < BytesMin)
        {
            (array.Length <= SmallBytesMax ? ArrayPool<byte>.Shared : Medium).Return(array);
            return;
        }

        lock (Gate)
        {
            long keptBytesMax = MemoryBudget.Scale(KeptBytesMax);
            if (array.Length > keptBytesMax) return;
            while (s_keptBytes + array.Length > keptBytesMax) RemoveAt(0);
            if (Free.Count == 0) Trimming.Change(Rest, Timeout.InfiniteTimeSpan);
            Free.Add((array, Environment.TickCount64));
            s_keptBytes += array.Length;
        }
    }

    /// <summary>Whether a received payload has its array to itself, so that the receiver may keep it and return it here.</summary>
    public static bool AreAlone(ReadOnlyMemory<byte> received, out ArraySegment<byte> segment) =>
        MemoryMarshal.TryGetArray(received, out segment) && received.Length >= AloneBytesMin;

    internal static void Trim(TimeSpan idle)
    {
        lock (Gate)
        {
            long now = Environment.TickCount64;
            for (int i = Free.Count - 1; i >= 0; i--)
                if (now - Free[i].ReturnedAt >= idle.TotalMilliseconds) RemoveAt(i);
            if (Free.Count > 0) Trimming.Change(Rest / 2, Timeout.InfiniteTimeSpan);
        }
    }

    private static void RemoveAt(int index)
    {
        s_keptBytes -= Free[index].Array.Length;
        Free.RemoveAt(index);
    }
}
