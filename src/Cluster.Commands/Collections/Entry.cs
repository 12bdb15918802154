using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Cluster.Commands.Collections;

/// <summary>
/// A key and its value in a page. A large value has a page of its own, so that a change of its neighbours does not write it again.
/// </summary>
internal readonly ref struct Entry
{
    internal const int InlineValueBytesMax = 200;

    private readonly PageSet _pages;
    private readonly ReadOnlySpan<byte> _stored;
    private readonly int _valueField;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal Entry(PageSet pages, ReadOnlySpan<byte> page, int offset)
    {
        _pages = pages;
        int keyLength = (int)Varint.Read(page, ref offset);
        _valueField = (int)Varint.Read(page, ref offset);
        Key = page.Slice(offset, keyLength);
        _stored = page.Slice(offset + keyLength, HasOwnPage ? sizeof(uint) : ValueLength);
        End = offset + keyLength + _stored.Length;
    }

    public ReadOnlySpan<byte> Key { get; }

    /// <summary>May read a page. <see cref="ValueLength"/> does not.</summary>
    public ReadOnlySpan<byte> Value => HasOwnPage ? OwnPage() : _stored;

    public int ValueLength => _valueField >> 1;

    /// <summary>The offset of the next entry.</summary>
    internal int End { get; }

    /// <summary>The page that a branch's entry, or a large value, refers to.</summary>
    internal uint PageNumber => BinaryPrimitives.ReadUInt32LittleEndian(_stored);

    internal bool HasOwnPage => (_valueField & 1) != 0;

    /// <summary>The bytes of a new entry, valid until the next one is encoded.</summary>
    internal static ReadOnlySpan<byte> Encode(Keyspace keys, PageSet pages, scoped ReadOnlySpan<byte> key, scoped ReadOnlySpan<byte> value)
    {
        var to = keys.Scratch;
        bool hasOwnPage = value.Length > InlineValueBytesMax;
        keys.NoteEntry(key.Length + value.Length);
        to.Clear();
        to.AppendVarint(key.Length);
        to.AppendVarint(2L * value.Length + (hasOwnPage ? 1 : 0));
        to.Append(key);
        if (hasOwnPage)
        {
            var page = pages.Allocate();
            page.Append(value);
            BinaryPrimitives.WriteUInt32LittleEndian(to.Reserve(sizeof(uint)), page.Number);
        }
        else
        {
            to.Append(value);
        }

        return to.Span;
    }

    /// <summary>The offset of the entry that lies that many entries after the one at <paramref name="offset"/>.</summary>
    internal static int Skip(ReadOnlySpan<byte> page, int offset, int entries)
    {
        for (; entries > 0; entries--) offset = EntrySearch.Next(page, offset, out _, out _);
        return offset;
    }

    internal static int CountIn(ReadOnlySpan<byte> page)
    {
        int count = 0;
        for (int offset = 0; offset < page.Length; count++) offset = Skip(page, offset, 1);
        return count;
    }

    /// <summary>Must precede the removal or replacement of the entry.</summary>
    internal void FreeValue()
    {
        if (HasOwnPage) _pages.Free(PageNumber);
    }

    private ReadOnlySpan<byte> OwnPage()
    {
        _pages.ReadsValues = true;
        return _pages.Get(PageNumber).Span;
    }
}
