using System.Buffers;
using System.Buffers.Binary;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;

namespace Cluster.Storage.Keys.Names;

/// <summary>
/// Goes through a <see cref="NameTable"/> beside keys of an interval of the scan order. If they are all, it drops the other names.
/// An entry of a block is `u64 place, u64 upper half of the hash, u16 length, stored key`. Places ascend.
/// </summary>
internal sealed class NameWalk
{
    /// <summary>A longer key is read by each scan.</summary>
    public const int KeyBytesMax = 1024;

    private const int HighAt = 8, LengthAt = 16, HeaderBytes = 18;

    private readonly NameTable _table;
    private readonly bool _hasAllKeys;
    private int _index;
    private byte[] _block;

    /// <summary>The offset of the first entry that no key has passed.</summary>
    private int _at;

    /// <summary>The next version of the block, made from the entries before <see cref="_copied"/>.</summary>
    private ArrayBufferWriter<byte>? _next;

    private int _copied;
    private bool _isChanged;

    public NameWalk(NameTable table, uint from, bool hasAllKeys)
    {
        var place = (ulong)from << 32;
        _table = table;
        _hasAllKeys = hasAllKeys;
        _index = table.IndexOf(place);
        _block = table.BlockAt(_index);
        while (_at < _block.Length && Place < place)
            _at = EntryEnd;
    }

    private ulong Place => BinaryPrimitives.ReadUInt64LittleEndian(_block.AsSpan(_at));

    private int EntryEnd => _at + HeaderBytes + BinaryPrimitives.ReadUInt16LittleEndian(_block.AsSpan(_at + LengthAt));

    public static ulong PlaceOf(in KeyHash hash) => DirectoryScan.Reverse(hash.Low);

    /// <summary>Call it for each key, in the order of their places.</summary>
    public bool TryFind(scoped in KeyHash hash, out ReadOnlySpan<byte> key)
    {
        var place = PlaceOf(hash);
        DropBefore(place);
        key = default;
        if (_at == _block.Length || Place != place || BinaryPrimitives.ReadUInt64LittleEndian(_block.AsSpan(_at + HighAt)) != hash.High)
            return false;
        var end = EntryEnd;
        key = _block.AsSpan((_at + HeaderBytes)..end);
        _at = end;
        return true;
    }

    /// <summary>For the key that <see cref="TryFind"/> has just missed.</summary>
    public void Add(in KeyHash hash, ReadOnlySpan<byte> key)
    {
        if (key.Length > KeyBytesMax || !NameTable.HasRoom)
            return;
        Span<byte> header = stackalloc byte[HeaderBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(header, PlaceOf(hash));
        BinaryPrimitives.WriteUInt64LittleEndian(header[HighAt..], hash.High);
        BinaryPrimitives.WriteUInt16LittleEndian(header[LengthAt..], (ushort)key.Length);
        var next = CopyPassed();
        next.Write(header);
        next.Write(key);
    }

    /// <param name="end">The position after the interval; 0 for the end of the order.</param>
    public void End(uint end)
    {
        DropBefore(end == 0 ? ulong.MaxValue : (ulong)end << 32);
        Publish();
    }

    private void DropBefore(ulong place)
    {
        while (true)
        {
            while (_at < _block.Length && Place < place)
            {
                if (_hasAllKeys)
                {
                    CopyPassed();
                    _copied = EntryEnd;
                }

                _at = EntryEnd;
            }

            if (_index >= _table.IndexOf(place))
                return;
            Publish();
            _block = _table.BlockAt(++_index);
            _copied = _at = 0;
        }
    }

    private ArrayBufferWriter<byte> CopyPassed()
    {
        _next ??= new ArrayBufferWriter<byte>();
        _next.Write(_block.AsSpan(_copied.._at));
        _copied = _at;
        _isChanged = true;
        return _next;
    }

    private void Publish()
    {
        if (!_isChanged)
            return;
        _next!.Write(_block.AsSpan(_copied));
        _table.Publish(_index, _next!.WrittenSpan);
        _next.ResetWrittenCount();
        _isChanged = false;
    }
}
