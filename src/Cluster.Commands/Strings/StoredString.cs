using Cluster.Commands.Collections;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Commands.Strings;

/// <summary>
/// A string, or a missing key as an empty one. A small string is its key's value. A large one lies in pages, so that a change of a part, of
/// its expiry or of its name does not write it again (C35). Changes are staged at once, and nothing else may change the key meanwhile.
/// Invariant: unless <see cref="Keyspace.PagesStrings"/>, every write leaves the whole value in the key.
/// </summary>
internal ref struct StoredString
{
    public const int DefaultPageBits = 11;

    /// <summary>A longer string gets pages when it is set. Most are never changed, and a head costs their readers a lookup.</summary>
    public const int SetPagesMax = 32;

    /// <summary>A longer string gets pages when it is changed.</summary>
    public const int ChangedPagesMax = 4;

    private readonly Keyspace _keys;
    private readonly ReadOnlySpan<byte> _key;
    private long _expiresAt;

    /// <summary>Without pages it has only a length.</summary>
    private StringHead _head;

    public StoredString(Keyspace keys, ReadOnlySpan<byte> key)
        : this(keys, key, keys.Find(key))
    {
    }

    public StoredString(Keyspace keys, ReadOnlySpan<byte> key, StoredKey stored)
    {
        _key = key;
        (_keys, _expiresAt, _head) = (keys, stored.ExpiresAt, new StringHead { Length = stored.Length });
        if (stored.Tag != StringHead.Tag) return;
        Span<byte> head = stackalloc byte[StringHead.Bytes];
        keys.Staged.ReadRange(key, 0, head);
        _head = StringHead.Read(head);
    }

    public readonly int Length => _head.Length;

    private readonly bool HasPages => !_head.Owner.IsNone;

    private readonly IStagedKeys Staged => _keys.Staged;

    /// <summary>System keys share no record with pages, and outlive a FLUSHALL.</summary>
    public static bool GetsPages(Keyspace keys, ReadOnlySpan<byte> key, int length, int pagesMax) =>
        length > pagesMax << keys.StringPageBits && !SystemKeys.Contains(key) && keys.PagesStrings;

    /// <summary>The key must have no pages. The value ends the record, where replicas expect one that was sent ahead.</summary>
    public static void Put(Keyspace keys, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt, int pagesMax)
    {
        if (!GetsPages(keys, key, value.Length, pagesMax))
        {
            keys.Staged.Put(key, value, tag: 0, expiresAt);
            return;
        }

        var head = NewHead(keys, value.Length);
        keys.Staged.Put(key, head.Write(stackalloc byte[StringHead.Bytes]), StringHead.Tag, expiresAt);
        keys.Staged.Put(head.Base.Span, value);
    }

    /// <summary>Bytes after the end read as zeros.</summary>
    public readonly void Read(int offset, scoped Span<byte> to)
    {
        int length = Math.Clamp(Length - offset, 0, to.Length);
        if (!HasPages)
        {
            if (length > 0) Staged.ReadRange(_key, offset, to[..length]);
            to[length..].Clear();
            return;
        }

        _head.ClearHoles(offset, to);
        foreach (var part in _head.PartsOf(offset, length, Staged, static (staged, page) => staged.Find(page).Length))
            Staged.ReadRange(part.Page.Span, part.Offset, to.Slice(part.At, part.Length));
    }

    /// <summary>Pads the string with zeros up to the offset.</summary>
    /// <param name="isRenewal">It gets another expiry time, and will probably get more.</param>
    public void Write(int offset, scoped ReadOnlySpan<byte> bytes, bool isRenewal = false)
    {
        int length = Math.Max(Length, offset + bytes.Length);
        bool onlyPads = bytes.IsEmpty && length > Length;
        ChooseForm(length, isRenewal);
        _head = _head with { Length = length };
        if (!HasPages)
        {
            bytes.CopyTo(Staged.Rewrite(_key, length, _expiresAt)[offset..]);
            return;
        }

        // A feed learns the new length from the last page.
        if (onlyPads && _keys.Note.HasEdits) Patch(length - 1, [0]);
        for (int done = 0; done < bytes.Length;) done += Patch(offset + done, bytes[done..]);
        if (_head.BaseBytes > 0 && _head.Covered << _head.PageBits >= _head.BaseBytes)
        {
            Staged.Delete(_head.Base.Span);
            _head = _head with { BaseBytes = 0, Covered = 0 };
        }

        Staged.Put(_key, _head.Write(stackalloc byte[StringHead.Bytes]), StringHead.Tag, _expiresAt);
    }

    public void SetExpiry(long at)
    {
        bool isRenewal = _expiresAt != 0 && at != 0;
        _expiresAt = at;
        Write(0, [], isRenewal);
        if (at == 0 && HasPages) _keys.Note.Begin(NoteCode.Persist, _key);
    }

    /// <summary>A range that exists, in the buffer of <see cref="IStagedKeys.Borrow"/>.</summary>
    public static ReadOnlySpan<byte> Borrow(Keyspace keys, scoped StoredString text, int offset, int length)
    {
        if (!text.HasPages) return keys.Staged.Borrow(text._key, offset, length);
        var bytes = keys.Staged.BorrowRoom(length);
        text.Read(offset, bytes);
        return bytes;
    }

    private static StringHead NewHead(Keyspace keys, int length) => new(keys.Staged.NewOwner(), keys.StringPageBits, length, length);

    /// <summary>Moves the value into a base or back into the key, before it gets that length.</summary>
    private void ChooseForm(int length, bool isRenewal)
    {
        // C38: from half a page on, a head costs less than writing the value again.
        bool isSplit = (isRenewal || HasPages) && 2L * length >= 1 << _keys.StringPageBits && _keys.SplitsRenewed();
        if (GetsPages(_keys, _key, length, isSplit ? 0 : ChangedPagesMax) == HasPages) return;
        if (HasPages)
        {
            Staged.Put(_key, []);
            Read(0, Staged.Rewrite(_key, length, _expiresAt));
            PageRange.OfHead(_head.Write(stackalloc byte[StringHead.Bytes])).Discard(Staged);
            _head = default;
            return;
        }

        var head = NewHead(_keys, Length);
        if (Length > 0) Read(0, Staged.Rewrite(head.Base.Span, Length, expiresAt: 0));
        _head = head;
    }

    /// <summary>Writes the bytes that fall into one page, and returns their number.</summary>
    private int Patch(int offset, scoped ReadOnlySpan<byte> bytes)
    {
        int number = offset >> _head.PageBits, start = number << _head.PageBits, length = Math.Min(1 << _head.PageBits, Length - start);
        var key = _head.Patch(number);
        int inBase = start >= _head.BaseBytes || Staged.Find(key).Exists ? 0 : Math.Min(length, _head.BaseBytes - start);
        _head = _head with { PatchesEnd = Math.Max(_head.PatchesEnd, number + 1), Covered = _head.Covered + Math.Sign(inBase) };
        bytes = bytes[..Math.Min(bytes.Length, start + length - offset)];
        if (bytes.Length == length)
        {
            Staged.Put(key, bytes);
            return length;
        }

        var page = Staged.Rewrite(key, length, expiresAt: 0);
        if (inBase > 0) Staged.ReadRange(_head.Base.Span, start, page[..inBase]);
        bytes.CopyTo(page[(offset - start)..]);
        return bytes.Length;
    }
}
