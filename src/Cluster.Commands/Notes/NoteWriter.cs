using Cluster.Commands.Streams;

namespace Cluster.Commands.Notes;

/// <summary>
/// Writes the items of a note: each is a code and its arguments. Beyond its limit it keeps nothing, so a write never fails for its note.
/// </summary>
internal sealed class NoteWriter(int bytesMax)
{
    /// <summary>An item of more bytes takes no further elements.</summary>
    private const int JoinedBytesMax = 16 << 10;

    private readonly ByteBuffer _bytes = new();
    private NoteCode _last;
    private int _lastAt;

    public Span<byte> Bytes => _bytes.Span;

    public bool HasOverflowed { get; private set; }

    /// <summary>Runs before each item, and may clear the writer.</summary>
    public Action? BeforeItem { get; set; }

    /// <summary>Continues the last item if that has the same code, and is a list of elements.</summary>
    public NoteWriter Begin(NoteCode code)
    {
        if (code == _last && IsListOfElements(code) && _bytes.Length - _lastAt < JoinedBytesMax) return this;
        BeforeItem?.Invoke();
        (_last, _lastAt) = (code, _bytes.Length);
        if (HasRoom(1)) _bytes.AppendVarint(2 * (int)code + 1);
        return this;
    }

    public NoteWriter Add(scoped ReadOnlySpan<byte> argument)
    {
        if (!HasRoom(argument.Length)) return this;
        _bytes.AppendVarint(2L * argument.Length);
        _bytes.Append(argument);
        return this;
    }

    public NoteWriter Add(long number)
    {
        Span<byte> text = stackalloc byte[StrictInteger.LengthMax];
        return Add(text[..StrictInteger.Format(number, text)]);
    }

    public NoteWriter Add(StreamId id) => Add(id.Format(stackalloc byte[StreamId.FormattedBytesMax]));

    public NoteWriter AddScore(double score)
    {
        Span<byte> text = stackalloc byte[DoubleText.LengthMax];
        return Add(text[..DoubleText.Format(score, text)]);
    }

    /// <summary>One argument: the database in a byte, and the name.</summary>
    public NoteWriter AddKey(int database, scoped ReadOnlySpan<byte> name)
    {
        if (!HasRoom(1 + name.Length)) return this;
        _bytes.AppendVarint(2L * (1 + name.Length));
        _bytes.Append((byte)database);
        _bytes.Append(name);
        return this;
    }

    /// <summary>Begins an item of that key.</summary>
    public NoteWriter Begin(NoteCode code, int database, scoped ReadOnlySpan<byte> name) =>
        Begin(NoteCode.Key).AddKey(database, name).Begin(code);

    public void AddItems(scoped ReadOnlySpan<byte> items)
    {
        _last = NoteCode.Key;
        if (HasRoom(items.Length)) _bytes.Append(items);
    }

    public void Overflow()
    {
        _bytes.Reset();
        HasOverflowed = true;
    }

    public void Clear()
    {
        _bytes.Reset();
        (_last, HasOverflowed) = (NoteCode.Key, false);
    }

    private static bool IsListOfElements(NoteCode code) => code is NoteCode.HSet or NoteCode.HDel or NoteCode.SAdd or NoteCode.SRem
        or NoteCode.ZAdd or NoteCode.ZRem or NoteCode.LPush or NoteCode.RPush or NoteCode.XDel;

    private bool HasRoom(int bytes)
    {
        if (bytes > bytesMax - _bytes.Length) Overflow();
        return !HasOverflowed;
    }
}
