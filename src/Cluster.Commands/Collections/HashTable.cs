using System.Buffers.Binary;
using System.Numerics;
using Cluster.Storage.Keys;

namespace Cluster.Commands;

/// <summary>
/// An unordered map of a collection. A small one lies in the head, in the order of insertion. A larger one uses linear hashing with a
/// page per bucket, so a change writes one bucket and growth never rewrites the table. Its hash has a secret seed.
/// </summary>
public sealed class HashTable
{
    private const int InlineBytesMax = 1024;

    /// <summary>The average size above which a bucket is added. One is removed below a quarter of it.</summary>
    private const int BucketBytes = 192;

    private const int LookAheadKeys = 16;

    private const long PositionsEnd = 1L << 32;

    private readonly Keyspace _keys;
    private readonly PageSet _pages;
    private readonly Page _inline = new();
    private long _bytes;
    private ulong _seed;

    internal HashTable(Keyspace keys, PageSet pages) => (_keys, _pages) = (keys, pages);

    public long Count { get; private set; }

    /// <summary>Its entries lie in the head.</summary>
    public bool IsInline => _pages.Buckets == 0;

    public bool Contains(scoped ReadOnlySpan<byte> key) => TryFind(key, out _);

    public bool TryFind(scoped ReadOnlySpan<byte> key, out Entry entry) => Locate(key, out _, out _, out entry);

    /// <summary>
    /// For a loop over the arguments from <paramref name="first"/> on, with a key at every <paramref name="stride"/>: call it before each.
    /// Now and then it lets the processor fetch the buckets of the next ones.
    /// </summary>
    public void LookAhead(CommandArguments arguments, int index, int first, int stride = 1)
    {
        if (IsInline || index + stride >= arguments.Count || (index - first) % (LookAheadKeys * stride) != 0) return;
        for (int i = index; i < Math.Min(arguments.Count, index + LookAheadKeys * stride); i += stride)
            _pages.Expect(BucketOf(HashOf(arguments[i]), out _) | PageRange.BucketFlag);
        _keys.Staged.Prefetch();
    }

    /// <summary>Returns true if the key is new.</summary>
    public bool Set(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        bool found = Locate(key, out var bucket, out int offset, out var old);
        var encoded = Entry.Encode(_keys, _pages, key, value);
        if (found) old.FreeValue();
        else Count++;
        Replace(bucket, offset, found ? old.End - offset : 0, encoded);
        return !found;
    }

    /// <summary>Returns false, and changes nothing, if the key exists.</summary>
    public bool Add(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        if (Locate(key, out var bucket, out int offset, out _)) return false;
        Count++;
        Replace(bucket, offset, 0, Entry.Encode(_keys, _pages, key, value));
        return true;
    }

    /// <summary>Returns false if there is no such key.</summary>
    public bool Remove(scoped ReadOnlySpan<byte> key)
    {
        if (!Locate(key, out var bucket, out int offset, out var old)) return false;
        old.FreeValue();
        Count--;
        Replace(bucket, offset, old.End - offset, default);
        return true;
    }

    /// <summary>Any entry, with nearly equal chances. The table must not be empty.</summary>
    public Entry PickRandom()
    {
        // A bucket is accepted in proportion to its entries. Few have more than this.
        int usualMax = IsInline ? 0 : (int)(3 * Count / _pages.Buckets) + 3;
        while (true)
        {
            _pages.Trim();
            var bucket = (IsInline ? _inline : Bucket((uint)_keys.Random.Next((int)_pages.Buckets))).Span;
            int count = Entry.CountIn(bucket);
            _keys.Spend(1 + count / 16);
            int index = _keys.Random.Next(Math.Max(count, usualMax));
            if (index < count) return new Entry(_pages, bucket, Entry.Skip(bucket, 0, index));
        }
    }

    /// <summary>All entries. The table must not change meanwhile.</summary>
    public Enumerator GetEnumerator() => new(this, 0, long.MaxValue);

    /// <summary>
    /// About <paramref name="count"/> entries from a cursor on; 0 begins. A scan returns every entry that exists throughout, on any
    /// replica. A table in the head is returned whole.
    /// </summary>
    public Enumerator Scan(ulong cursor, long count) => new(this, (long)Math.Min(cursor, PositionsEnd), count);

    internal static uint HashOf(ulong seed, ReadOnlySpan<byte> key) => (uint)SipHash.Low(seed, ~seed, key);

    /// <param name="bits">How many low bits of the hash select that bucket.</param>
    internal static uint BucketOf(uint hash, uint buckets, out int bits)
    {
        bits = BitOperations.Log2(buckets);
        uint low = hash & ((1u << bits) - 1);
        return low + (1u << bits) < buckets ? hash & ((1u << ++bits) - 1) : low;
    }

    internal void Load(ReadOnlySpan<byte> head, ref int at)
    {
        Count = Varint.Read(head, ref at);
        _bytes = Varint.Read(head, ref at);
        if (IsInline) _inline.Assign(head.Slice(at, (int)_bytes));
        else _seed = BinaryPrimitives.ReadUInt64LittleEndian(head[at..]);
        at += IsInline ? (int)_bytes : sizeof(ulong);
    }

    internal void Save(ByteBuffer head)
    {
        head.AppendVarint(Count);
        head.AppendVarint(_bytes);
        if (IsInline) head.Append(_inline.Span);
        else BinaryPrimitives.WriteUInt64LittleEndian(head.Reserve(sizeof(ulong)), _seed);
    }

    internal void Reset()
    {
        Count = _bytes = 0;
        _inline.Reset();
    }

    private static uint Reverse(uint bits)
    {
        bits = ((bits & 0x55555555) << 1) | ((bits >> 1) & 0x55555555);
        bits = ((bits & 0x33333333) << 2) | ((bits >> 2) & 0x33333333);
        return BinaryPrimitives.ReverseEndianness(((bits & 0x0f0f0f0f) << 4) | ((bits >> 4) & 0x0f0f0f0f));
    }

    /// <summary>The bucket whose split created this one.</summary>
    private static uint ParentOf(uint bucket) => bucket - (1u << BitOperations.Log2(bucket));

    private uint HashOf(ReadOnlySpan<byte> key) => HashOf(_seed, key);

    private uint BucketOf(uint hash, out int bits) => BucketOf(hash, _pages.Buckets, out bits);

    private Page Bucket(uint number) => _pages.GetOrEmpty(number | PageRange.BucketFlag);

    /// <summary>If the key is missing, the offset is the end of its bucket.</summary>
    private bool Locate(scoped ReadOnlySpan<byte> key, out Page bucket, out int offset, out Entry entry)
    {
        _pages.Trim();
        bucket = IsInline ? _inline : Bucket(BucketOf(HashOf(key), out _));
        var bytes = bucket.Span;
        _keys.Spend(1 + (bytes.Length > InlineBytesMax ? 8 : bytes.Length / 128) + key.Length / 128);
        offset = EntrySearch.Find(bytes, key);
        entry = offset < bytes.Length ? new Entry(_pages, bytes, offset) : default;
        return offset < bytes.Length;
    }

    private void Replace(Page bucket, int offset, int removed, scoped ReadOnlySpan<byte> inserted)
    {
        bucket.Splice(offset, removed, inserted);
        _pages.Changed(IsInline ? null : bucket);
        _bytes += inserted.Length - removed;
        if (IsInline)
        {
            if (_bytes <= InlineBytesMax || Count < 2) return;
            (_seed, _pages.Buckets) = ((ulong)_keys.Random.NextInt64(), 1);
            Move(_inline, Bucket(0));
        }

        // The limits by count keep a few huge keys from creating many empty buckets. Each change does a bounded share of the work.
        for (int i = 0; i < 8 && _bytes > (long)_pages.Buckets * BucketBytes && _pages.Buckets < Count; i++) Split();
        for (int i = 0; i < 8 && !IsInline && (_bytes < (long)_pages.Buckets * BucketBytes / 4 || _pages.Buckets > 2 * Count); i++)
        {
            uint last = --_pages.Buckets;
            Move(Bucket(last), last == 0 ? _inline : Bucket(ParentOf(last)));
        }
    }

    private void Split()
    {
        uint added = _pages.Buckets++;
        var (from, to) = (Bucket(ParentOf(added)), Bucket(added));
        var bytes = from.Span;
        _keys.Spend(bytes.Length / 128);
        int kept = 0;
        for (int offset = 0, end; offset < bytes.Length; offset = end)
        {
            var entry = new Entry(_pages, bytes, offset);
            end = entry.End;
            if (BucketOf(HashOf(entry.Key), out _) == added)
            {
                to.Append(bytes[offset..end]);
                continue;
            }

            bytes[offset..end].CopyTo(bytes[kept..]);
            kept += end - offset;
        }

        if (to.Length == 0) return;
        from.Truncate(kept);
        _pages.Changed(from);
        _pages.Changed(to);
    }

    private void Move(Page from, Page to)
    {
        if (from.Length == 0) return;
        to.Append(from.Span);
        from.Clear();
        _pages.Changed(from == _inline ? null : from);
        _pages.Changed(to == _inline ? null : to);
    }

    /// <summary>Visits the buckets in the order of their reversed bits, which splits and merges preserve.</summary>
    public ref struct Enumerator
    {
        private readonly HashTable _table;
        private ReadOnlySpan<byte> _bucket;
        private int _offset;
        private long _position;
        private long _wanted;

        internal Enumerator(HashTable table, long position, long wanted)
        {
            _table = table;
            (_position, _wanted) = (table.IsInline ? PositionsEnd : position, wanted);
            if (table.IsInline) _bucket = table._inline.Span;
        }

        public Entry Current { get; private set; }

        /// <summary>Where the scan continues once <see cref="MoveNext"/> has returned false; 0 at the end.</summary>
        public readonly ulong Cursor => (ulong)(_position % PositionsEnd);

        public bool MoveNext()
        {
            while (_offset == _bucket.Length)
            {
                if (_position == PositionsEnd || _wanted <= 0) return false;
                _table._pages.Trim();
                _bucket = _table.Bucket(_table.BucketOf(Reverse((uint)_position), out int bits)).Span;
                _offset = 0;
                _position = (_position | ((PositionsEnd >> bits) - 1)) + 1;
            }

            _table._keys.Spend();
            Current = new Entry(_table._pages, _bucket, _offset);
            _offset = Current.End;
            _wanted--;
            return true;
        }
    }
}
