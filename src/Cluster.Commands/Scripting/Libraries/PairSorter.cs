using System.Runtime.InteropServices;

namespace Cluster.Commands.Scripting.Libraries;

/// <summary>
/// Sorts the encoded pairs of a table by their bytes. Lua 5.4 orders a table differently in each state, but scripts rely on equal tables
/// having equal encodings, for instance as members of a set.
/// </summary>
internal sealed class PairSorter
{
    private readonly List<(int Start, int End)> _pairs = [];
    private readonly Comparison<(int Start, int End)> _byBytes;
    private readonly ByteBuffer _buffer;

    public PairSorter(ByteBuffer buffer)
    {
        _buffer = buffer;
        _byBytes = (a, b) => buffer.Span[a.Start..a.End].SequenceCompareTo(buffer.Span[b.Start..b.End]);
    }

    /// <summary>The mark for a table that begins now.</summary>
    public int Mark => _pairs.Count;

    public void Clear()
    {
        _pairs.Clear();
        if (_pairs.Capacity > 1024) _pairs.Capacity = 0;
    }

    /// <summary>The bytes from there to the end of the buffer are one pair.</summary>
    public void Add(int start) => _pairs.Add((start, _buffer.Length));

    /// <summary>Sorts the pairs since the mark, which fill the end of the buffer.</summary>
    public void Sort(LuaStack lua, int mark)
    {
        var pairs = CollectionsMarshal.AsSpan(_pairs)[mark..];
        if (pairs.Length > 1)
        {
            int start = pairs[0].Start, end = _buffer.Length;
            lua.Spend((long)pairs.Length * int.Log2(pairs.Length) / 4 + (end - start) / 256);
            pairs.Sort(_byBytes);
            var sorted = _buffer.Reserve(end - start);
            foreach (var pair in pairs)
            {
                _buffer.Span[pair.Start..pair.End].CopyTo(sorted);
                sorted = sorted[(pair.End - pair.Start)..];
            }

            _buffer.Span[end..].CopyTo(_buffer.Span[start..]);
            _buffer.Truncate(end);
        }

        CollectionsMarshal.SetCount(_pairs, mark);
    }
}
