using static Cluster.Commands.DumpFormatException;

namespace Cluster.Commands;

/// <summary>Adds the elements of a payload to a collection. A member that it has already makes the payload invalid.</summary>
internal readonly struct DumpReader(Keyspace keys, Collection to)
{
    private const ulong PlainNode = 1, PackedNode = 2;

    private readonly ByteBuffer _pack = keys.RentBuffer();
    private readonly ByteBuffer _first = keys.RentBuffer();
    private readonly ByteBuffer _second = keys.RentBuffer();
    private readonly SortedSet _sorted = new(keys, to);

    public static KeyType KeyTypeOf(DumpType type) => type switch
    {
        DumpType.String => KeyType.String,
        DumpType.List or DumpType.ListInListpacks => KeyType.List,
        DumpType.Set or DumpType.SetOfIntegers or DumpType.SetInListpack => KeyType.Set,
        DumpType.Hash or DumpType.HashInListpack => KeyType.Hash,
        DumpType.SortedSet or DumpType.SortedSetInListpack => KeyType.SortedSet,
        DumpType.Stream or DumpType.StreamWithoutActiveTimes or DumpType.StreamWithoutCounters => KeyType.Stream,
        _ => throw new DumpFormatException(),
    };

    public void Read(DumpType type, ref DumpInput input)
    {
        if (to.Type == KeyType.Stream) new StreamDumpReader(keys, to, type).Read(ref input);
        else if (type == DumpType.SetOfIntegers) ReadIntegers(input.String(_pack));
        else if (type == DumpType.ListInListpacks) ReadNodes(ref input);
        else if (type > DumpType.SortedSet) ReadListpack(input.String(_pack));
        else ReadPlain(ref input);
        ThrowUnless(input.IsAtEnd && !to.IsEmpty);
    }

    private void ReadPlain(ref DumpInput input)
    {
        for (ulong left = input.Length(); left > 0; left--)
        {
            var element = input.String(_first);
            if (to.Type == KeyType.SortedSet) AddScored(element, BitConverter.Int64BitsToDouble(input.Integer(sizeof(double))));
            else Add(element, to.Type == KeyType.Hash ? input.String(_second) : default);
        }
    }

    private void ReadListpack(ReadOnlySpan<byte> bytes)
    {
        for (var pack = new ListpackReader(keys, bytes); !pack.IsAtEnd;)
        {
            var element = pack.String(_first);
            var value = to.Type is KeyType.Hash or KeyType.SortedSet ? pack.String(_second) : default;
            if (to.Type == KeyType.SortedSet) AddScored(element, DoubleText.TryParse(value, out double score) ? score : double.NaN);
            else Add(element, value);
        }
    }

    private void ReadNodes(ref DumpInput input)
    {
        for (ulong left = input.Length(); left > 0; left--)
        {
            ulong kind = input.Length();
            ThrowUnless(kind is PlainNode or PackedNode);
            if (kind == PlainNode) Add(input.String(_first), default);
            else ReadListpack(input.String(_pack));
        }
    }

    /// <summary>`u32 width, u32 count`, then the numbers.</summary>
    private void ReadIntegers(ReadOnlySpan<byte> bytes)
    {
        var set = new DumpInput(keys, bytes);
        long width = set.Integer(sizeof(uint)), count = set.Integer(sizeof(uint));
        ThrowUnless(width is 2 or 4 or 8);
        for (; count > 0; count--) Add(_first.AssignDigits(set.Integer((int)width)), default);
        ThrowUnless(set.IsAtEnd);
    }

    private void Add(ReadOnlySpan<byte> element, ReadOnlySpan<byte> value)
    {
        if (to.Type == KeyType.List) to.Tree.InsertAt(to.Tree.Count, element);
        else ThrowUnless(to.Table.Set(element, value));
    }

    private void AddScored(ReadOnlySpan<byte> member, double score) => ThrowUnless(!double.IsNaN(score) && _sorted.Add(member, score));
}
