using System.Numerics;
using Cluster.Platform.Memory;

namespace Cluster.Storage.Keys.Names;

/// <summary>
/// The names that scans have read in one space, in blocks of the scan order. A published block never changes. Any thread.
/// S42: it only translates a whole hash into a name, so it is never outdated, and writes need not know of it.
/// </summary>
/// <param name="keys">Those of the space when the table is made.</param>
internal sealed class NameTable(long keys)
{
    private const int KeysPerBlockMin = 128, BitsMax = 20;

    /// <summary>A table serves until its space has this many times more or fewer keys.</summary>
    private const int GrowthMax = 4;

    private static readonly Lock Gate = new();

    /// <summary>The tables of the process that have blocks.</summary>
    private static readonly HashSet<NameTable> Filled = [];

    private static long _allBytes;

    private readonly int _bits = BitsFor(keys);
    private readonly byte[]?[] _blocks = new byte[1 << BitsFor(keys)][];
    private NameSweep? _sweep;
    private long _bytes;
    private bool _isClosed;

    /// <summary>Of all tables of the process.</summary>
    public static long AllBytes => Volatile.Read(ref _allBytes);

    public NameSweep Sweep => _sweep ?? Interlocked.CompareExchange(ref _sweep, new NameSweep(this), null) ?? _sweep;

    /// <summary>When full, the tables keep what they have. If they dropped their oldest names, each scan would miss all.</summary>
    public static bool HasRoom => AllBytes < MemoryBudget.OfProcess.Plan.NameBytesMax;

    /// <summary>For a process that is short of memory.</summary>
    public static void EmptyAll()
    {
        lock (Gate)
        {
            foreach (var table in Filled.ToArray())
                table.Empty();
        }
    }

    public bool Suits(long keysNow) => keysNow >= keys / GrowthMax && keysNow <= GrowthMax * Math.Max(keys, KeysPerBlockMin);

    /// <param name="place">A position of the scan order in the upper half.</param>
    public int IndexOf(ulong place) => (int)(place >> 32 >> (32 - _bits));

    public byte[] BlockAt(int index) => Volatile.Read(ref _blocks[index]) ?? [];

    /// <summary>Of two scans that change a block at once, the later wins. That costs the next one some reads.</summary>
    public void Publish(int index, ReadOnlySpan<byte> block)
    {
        if (!MemoryBudget.OfProcess.Expect(block.Length))
            return;
        var copy = block.ToArray();
        lock (Gate)
        {
            if (_isClosed)
                return;
            Charge(copy.Length - BlockAt(index).Length);
            Volatile.Write(ref _blocks[index], copy);
            Filled.Add(this);
        }
    }

    public void Close()
    {
        lock (Gate)
        {
            _isClosed = true;
            Empty();
        }
    }

    private static int BitsFor(long keys) => Math.Min(BitsMax, BitOperations.Log2((ulong)(keys / KeysPerBlockMin)));

    private void Empty()
    {
        Array.Clear(_blocks);
        _sweep?.Forget();
        Charge(-_bytes);
        Filled.Remove(this);
    }

    private void Charge(long bytes)
    {
        _bytes += bytes;
        Volatile.Write(ref _allBytes, _allBytes + bytes);
    }
}
