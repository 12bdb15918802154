using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using Cluster.Commands.Hashes;
using Cluster.Commands.SortedSets;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Commands.Collections;

/// <summary>
/// An unordered map of a collection. A small one lies in the head, in the order of insertion. A larger one uses linear hashing with a
/// page per bucket, so a change writes one bucket and growth never rewrites the table. Its hash has a secret seed.
/// It shows no field that <see cref="FieldExpiries"/> hides, and no member that is in the <see cref="Trash"/>.
/// </summary>
internal sealed class HashTable
{
    private const int InlineBytesMax = 1024;

    /// <summary>The average size above which a bucket is added. One is removed below a quarter of it.</summary>
    private const int BucketBytes = 192;

    internal const long PositionsEnd = 1L << 32;

    private readonly Keyspace _keys;
    private readonly PageSet _pages;
    private readonly Page _inline = new();
    private readonly FieldExpiries _expiries;
    private readonly Collection _collection;
    private long _stored;
    private long _bytes;
    private ulong _seed;

    internal HashTable(Keyspace keys, Collection of) => (_keys, _pages, _expiries, _collection) = (keys, of.Pages, of.Expiries, of);

    public long Count => _collection.Trash.HidesMembers ? _collection.Tree.Count : _stored - _expiries.Hidden;

    /// <summary>Its entries lie in the head.</summary>
    public bool IsInline => _pages.Buckets == 0;

    internal ReadOnlySpan<byte> Inline => _inline.Span;

    /// <summary>Its entries take at least this much, without the values that have pages of their own.</summary>
    internal long BytesMin => Count == _stored ? _bytes : 0;

    public bool Contains(scoped ReadOnlySpan<byte> key) => TryFind(key, out _);

    public bool TryFind(scoped ReadOnlySpan<byte> key, out Entry entry) => TryFindStored(key, out entry) && !Hides(entry);

    /// <summary>Returns true if the key is new. Otherwise it keeps its expiry time.</summary>
    public bool Set(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        if (_expiries.Hides(key)) Remove(key);
        _collection.Notes.Setting(key, value);
        bool found = Locate(key, out var bucket, out int offset, out var old);

        // A large value gets a new page, so its entry changes anyway.
        if (found && !old.HasOwnPage && old.Value.SequenceEqual(value)) _keys.Note.HasRewrittenField = true;
        var encoded = Entry.Encode(_keys, _pages, key, value);
        if (found) old.FreeValue();
        else _stored++;
        Replace(bucket, offset, found ? old.End - offset : 0, encoded);
        return !found;
    }

    /// <summary>Returns false, and changes nothing, if the key exists.</summary>
    public bool Add(scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        if (_expiries.Hides(key)) Remove(key);
        if (Locate(key, out var bucket, out int offset, out _)) return false;
        _collection.Notes.Setting(key, value);
        _stored++;
        Replace(bucket, offset, 0, Entry.Encode(_keys, _pages, key, value));
        return true;
    }

    /// <summary>Returns false if there is no such key.</summary>
    public bool Remove(scoped ReadOnlySpan<byte> key)
    {
        bool wasHidden = _expiries.Forget(key);
        if (!Locate(key, out var bucket, out int offset, out var old)) return false;
        _collection.Notes.Removing(key);
        old.FreeValue();
        _stored--;
        Replace(bucket, offset, old.End - offset, default);
        return !wasHidden;
    }

    /// <summary>Any entry, with nearly equal chances. The table must not be empty.</summary>
    public Entry PickRandom()
    {
        if (_collection.Trash.HidesMembers) return MemberAt(_keys.Random.NextInt64(Count));
        // A bucket is accepted in proportion to its entries. Few have more than this.
        int usualMax = IsInline ? 0 : (int)(3 * _stored / _pages.Buckets) + 3;
        while (true)
        {
            _pages.Trim();
            var bucket = (IsInline ? _inline : Bucket((uint)_keys.Random.Next((int)_pages.Buckets))).Span;
            int count = Entry.CountIn(bucket);
            _keys.Spend(1 + count / 16);
            int index = _keys.Random.Next(Math.Max(count, usualMax));
            if (index >= count) continue;
            var entry = new Entry(_pages, bucket, Entry.Skip(bucket, 0, index));
            if (!_expiries.Hides(entry.Key)) return entry;
        }
    }

    /// <summary>All entries. The table must not change meanwhile.</summary>
    public Enumerator GetEnumerator() => new(this, 0, long.MaxValue) { NextRank = _collection.Trash.HidesMembers ? 0 : null };

    /// <summary>
    /// About <paramref name="count"/> entries from a cursor on; 0 begins. A scan returns every entry that exists throughout, on any
    /// replica. A table in the head is returned whole.
    /// </summary>
    public Enumerator Scan(ulong cursor, long count) => new(this, (long)Math.Min(cursor, PositionsEnd), count);

    /// <summary>Also finds a hidden entry.</summary>
    internal bool TryFindStored(scoped ReadOnlySpan<byte> key, out Entry entry) => Locate(key, out _, out _, out entry);

    /// <summary>About how many buckets hold that many entries.</summary>
    internal long BucketsFor(long entries) => Math.Min(entries, _stored) * _pages.Buckets / Math.Max(1, _stored) + 1;

    /// <summary>The bucket at a position of a scan. The position moves past it.</summary>
    internal uint NextBucket(ref long position)
    {
        uint number = BucketOf(Reverse((uint)position), out int bits);
        position = (position | ((PositionsEnd >> bits) - 1)) + 1;
        return number;
    }

    internal void Load(ReadOnlySpan<byte> head, ref int at)
    {
        _stored = Varint.Read(head, ref at);
        _bytes = Varint.Read(head, ref at);
        if (IsInline) _inline.Assign(head.Slice(at, (int)_bytes));
        else _seed = BinaryPrimitives.ReadUInt64LittleEndian(head[at..]);
        at += IsInline ? (int)_bytes : sizeof(ulong);
    }

    /// <summary>
    /// Fills the empty table bucket by bucket, which spares a large one its splits and most cache misses. Returns false if a key repeats.
    /// </summary>
    /// <param name="entries">From <see cref="Entry.Encode"/>.</param>
    internal bool TryFill(ReadOnlySpan<byte> entries)
    {
        int count = Entry.CountIn(entries);
        (_stored, _bytes) = (count, entries.Length);
        if (_bytes > InlineBytesMax && count > 1)
            (_seed, _pages.Buckets) = ((ulong)_keys.Random.NextInt64(), (uint)Math.Min(count, _bytes / BucketBytes + 1));
        _keys.NoteEntry(_bytes + (long)count * sizeof(long));
        // Each holds an entry's bucket above its offset.
        var places = MemoryMarshal.Cast<byte, long>(_keys.RentBuffer().Reserve(count * sizeof(long)));
        for (int i = 0, offset = 0; i < count; i++)
        {
            _keys.Spend(2);
            var entry = new Entry(_pages, entries, offset);
            (places[i], offset) = ((IsInline ? 0 : (long)BucketOf(HashOf(entry.Key), out _) << 32) + offset, entry.End);
        }

        places.Sort();
        foreach (long place in places)
        {
            var bucket = IsInline ? _inline : Bucket((uint)(place >> 32));
            var entry = new Entry(_pages, entries, (int)place);
            if (EntrySearch.Find(bucket.Span, entry.Key) < bucket.Length) return false;
            if (bucket.Length == 0) bucket.GetSpan(BucketBytes);
            bucket.Append(entries[(int)place..entry.End]);
            _pages.Changed(IsInline ? null : bucket);
        }

        return true;
    }

    internal void Save(ByteBuffer head)
    {
        head.AppendVarint(_stored);
        head.AppendVarint(_bytes);
        if (IsInline) head.Append(_inline.Span);
        else BinaryPrimitives.WriteUInt64LittleEndian(head.Reserve(sizeof(ulong)), _seed);
    }

    internal void Reset()
    {
        _stored = _bytes = 0;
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

    private bool Hides(scoped Entry entry) => _expiries.Hides(entry.Key) || _collection.Trash.Hides(entry);

    /// <summary>For a sorted set with trash, whose table may have far more hidden entries than others.</summary>
    private Entry MemberAt(long rank) => TryFindStored(new SortedSet.Element(_collection.Tree.At(rank).Key).Member, out var entry)
        ? entry
        : throw new InvalidDataException("a member of a sorted set has no score");

    private uint HashOf(ReadOnlySpan<byte> key) => (uint)SipHash.Low(_seed, ~_seed, key);

    /// <param name="bits">How many low bits of the hash select that bucket.</param>
    private uint BucketOf(uint hash, out int bits)
    {
        bits = BitOperations.Log2(_pages.Buckets);
        uint low = hash & ((1u << bits) - 1);
        return low + (1u << bits) < _pages.Buckets ? hash & ((1u << ++bits) - 1) : low;
    }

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
            if (_bytes <= InlineBytesMax || _stored < 2) return;
            (_seed, _pages.Buckets) = ((ulong)_keys.Random.NextInt64(), 1);
            Move(_inline, Bucket(0));
        }

        // The limits by count keep a few huge keys from creating many empty buckets. Each change does a bounded share of the work.
        for (int i = 0; i < 8 && _bytes > (long)_pages.Buckets * BucketBytes && _pages.Buckets < _stored; i++) Split();
        for (int i = 0; i < 8 && !IsInline && (_bytes < (long)_pages.Buckets * BucketBytes / 4 || _pages.Buckets > 2 * _stored); i++)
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
            table._keys.Ahead.Note(table, table._pages, position, wanted);
        }

        public Entry Current { get; private set; }

        /// <summary>Set if it goes by <see cref="MemberAt"/> instead.</summary>
        internal long? NextRank { get; set; }

        /// <summary>Where the scan continues once <see cref="MoveNext"/> has returned false; 0 at the end.</summary>
        public readonly ulong Cursor => (ulong)(_position % PositionsEnd);

        public bool MoveNext()
        {
            if (NextRank++ is { } rank)
            {
                if (rank < _table.Count) Current = _table.MemberAt(rank);
                return rank < _table.Count;
            }

            while (MoveToStored())
                if (!_table.Hides(Current)) return true;
            return false;
        }

        private bool MoveToStored()
        {
            while (_offset == _bucket.Length)
            {
                if (_position == PositionsEnd || _wanted <= 0) return false;
                _table._pages.Trim();
                _table._keys.Ahead.Note(_table, _table._pages, _position, _wanted);
                _bucket = _table.Bucket(_table.NextBucket(ref _position)).Span;
                _offset = 0;
            }

            _table._keys.Spend();
            Current = new Entry(_table._pages, _bucket, _offset);
            _offset = Current.End;
            _wanted--;
            return true;
        }
    }
}
