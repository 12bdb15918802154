using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Names;

/// <summary>
/// Reads names into a <see cref="NameTable"/> ahead of a scan, in the order of the files. The keys of one page lie far apart there, so it
/// takes a larger *window* of the scan order, and reads neighbours together. Any thread.
/// </summary>
/// <remarks>
/// Only speed depends on it: a scan reads each name that it still misses. It takes committed locations, which never name other bytes (S25).
/// A window is paid for by the names that were read since the last one began. So a single SCAN reads little that it does not need.
/// </remarks>
internal sealed class NameSweep(NameTable table)
{
    private const int WindowKeysMin = 1024, KeysPerNameRead = 32;

    /// <summary>Reading and verifying this many bytes more costs about as much as another read from the page cache.</summary>
    private const int GapBytesMax = 8 << 10;

    /// <summary>With the blocks at its ends, a run of this size takes one read.</summary>
    private const int RunBytesMax = 56 << 10;

    /// <summary>Fewer keys are left to the scan, which may never need them.</summary>
    private const int RunKeysMin = 3;

    private readonly Lock _gate = new();
    private volatile Window _window = new(0, 0, []);
    private long _namesRead;

    private static long WindowKeysMax => Math.Max(WindowKeysMin, MemoryBudget.Scale(8L << 20) / 64);

    private int NextWindowKeys => (int)Math.Min(WindowKeysMax, Volatile.Read(ref _namesRead) * KeysPerNameRead);

    /// <summary>A scan has read one name by itself.</summary>
    public void NameRead() => Interlocked.Increment(ref _namesRead);

    /// <summary>Whether a scan that misses the name at that position should call <see cref="Read"/>.</summary>
    public bool IsDue(uint position, int pageKeys) => NameTable.HasRoom
        && (_window is var window && window.Contains(position) ? window.HasKeys : NextWindowKeys >= Math.Max(WindowKeysMin, pageKeys));

    /// <summary>Continues the window of that position, or begins one there. Returns how many names it has read. Blocks.</summary>
    /// <param name="directory">That of the table's space.</param>
    /// <param name="bytes">It stops after reading about so many.</param>
    public int Read(KeyDirectory directory, ValueFiles files, uint position, long bytes)
    {
        if (!_gate.TryEnter())
            return 0;
        try
        {
            if (!_window.Contains(position))
            {
                _window = WindowAt(directory, position);
                Volatile.Write(ref _namesRead, 0);
            }

            var names = new FoundNames();
            ReadRuns(files, _window, bytes, names);
            names.AddTo(table);
            Interlocked.Add(ref _namesRead, names.Count);
            return names.Count;
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>Frees the keys of a window that no scan has finished.</summary>
    public void Forget() => _window = new Window(0, 0, []);

    private static void ReadRuns(ValueFiles files, Window window, long bytes, FoundNames names)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(RunBytesMax);
        while (bytes > 0 && window.HasKeys)
        {
            var run = window.TakeRun();
            if (run.Length < RunKeysMin)
                continue;
            var start = run[0].Location.Offset;
            var read = buffer.AsSpan(0, (int)(EndOfName(run[^1].Location) - start));
            bytes -= read.Length;
            if (!TryRead(files, run[0].Location, read))
                continue;
            foreach (ref readonly var key in run)
                names.Add(key, read[(int)(key.Location.Offset - start)..(int)(EndOfName(key.Location) - start)]);
        }

        ArrayPool<byte>.Shared.Return(buffer);
    }

    private static bool TryRead(ValueFiles files, ValueLocation first, Span<byte> bytes)
    {
        using var pin = files.TryPin(first);
        try
        {
            return pin is not null && pin.TryReadFile(first.Offset, bytes);
        }
        catch (StorageException error) when (error.Notice is not null)
        {
            // The damage is listed for repair, and may lie between the names. The scan meets it only if it needs those bytes.
            return false;
        }
    }

    /// <summary>The offset after the longest name that the table would take.</summary>
    private static long EndOfName(ValueLocation location) =>
        (long)location.Offset + Math.Min(location.Length, KeyOperationFormat.HeaderBytes(location.HasExpiry) + NameWalk.KeyBytesMax);

    private Window WindowAt(KeyDirectory directory, uint from)
    {
        List<ScannedKey> keys = [];
        var end = ScannedKey.EndPosition;
        try
        {
            end = directory.ScanPositions(from, NextWindowKeys, step: 1, pending: null, keys);
        }
        catch (ObjectDisposedException)
        {
            // The store has closed. The scan's own pins still serve its page.
            keys.Clear();
        }

        var all = CollectionsMarshal.AsSpan(keys);
        Sort(all, static key => NameWalk.PlaceOf(key.Hash));
        var (walk, missing) = (new NameWalk(table, from, hasAllKeys: false), 0);
        foreach (var key in all)
        {
            if (!walk.TryFind(key.Hash, out _))
                all[missing++] = key;
        }

        Sort(all[..missing], static key => ((ulong)key.Location.File << 32) | key.Location.Offset);
        return new Window(from, end, all[..missing].ToArray());
    }

    private static void Sort<T>(Span<T> items, Func<T, ulong> order)
    {
        var ranks = new ulong[items.Length];
        for (var i = 0; i < items.Length; i++)
            ranks[i] = order(items[i]);
        ranks.AsSpan().Sort(items);
    }

    /// <summary>An interval of the scan order, and its keys that are still to be read, in the order of the files.</summary>
    private sealed class Window(long from, long end, ScannedKey[] keys)
    {
        private ScannedKey[] _keys = keys;
        private int _next;

        public bool HasKeys => _keys.Length > 0;

        public bool Contains(uint position) => position >= from && position < end;

        /// <summary>The next keys that lie close together in one file.</summary>
        public ReadOnlySpan<ScannedKey> TakeRun()
        {
            var rest = _keys.AsSpan(_next);
            var count = 1;
            while (count < rest.Length && Continues(rest[0].Location, rest[count - 1].Location, rest[count].Location))
                count++;
            _next += count;
            if (count == rest.Length)
                _keys = [];
            return rest[..count];
        }

        private static bool Continues(ValueLocation first, ValueLocation last, ValueLocation next) =>
            next.File == first.File && next.Offset - EndOfName(last) <= GapBytesMax && EndOfName(next) - first.Offset <= RunBytesMax;
    }

    private sealed class FoundNames
    {
        private readonly List<(KeyHash Hash, int Offset, int Length)> _names = [];
        private readonly ArrayBufferWriter<byte> _bytes = new();

        public int Count => _names.Count;

        /// <param name="operation">The start of the key's operation. A longer name is left out.</param>
        public void Add(in ScannedKey key, ReadOnlySpan<byte> operation)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(operation[KeyOperationFormat.KeyLengthOffset..]);
            var rest = operation[KeyOperationFormat.HeaderBytes(key.Location.HasExpiry)..];
            if (length > rest.Length)
                return;
            _names.Add((key.Hash, _bytes.WrittenCount, (int)length));
            _bytes.Write(rest[..(int)length]);
        }

        public void AddTo(NameTable table)
        {
            if (Count == 0)
                return;
            var names = CollectionsMarshal.AsSpan(_names);
            Sort(names, static name => NameWalk.PlaceOf(name.Hash));
            var walk = new NameWalk(table, ScannedKey.PositionOf(names[0].Hash), hasAllKeys: false);
            foreach (var (hash, offset, length) in names)
            {
                if (!walk.TryFind(hash, out _))
                    walk.Add(hash, _bytes.WrittenSpan.Slice(offset, length));
            }

            walk.End(ScannedKey.PositionOf(names[^1].Hash) + 1);
        }
    }
}
