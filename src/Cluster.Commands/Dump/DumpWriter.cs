namespace Cluster.Commands;

/// <summary>Receives a payload, which is valid only during the call.</summary>
public delegate void DumpPartHandler(ReadOnlySpan<byte> payload);

/// <summary>Writes a key as a payload of DUMP, in the plain encodings of Redis 7.2.</summary>
public sealed partial class DumpWriter
{
    private const int PartElementsMax = 2048;
    private const int PartBytesAim = 1 << 20;

    private readonly Keyspace _keys;
    private readonly DumpPartHandler? _earlierParts;
    private readonly ByteBuffer _payload;
    private readonly ByteBuffer _header;
    private DumpType _type;

    /// <summary>The elements in the payload, or the nodes of a stream.</summary>
    private long _count;

    private DumpWriter(Keyspace keys, DumpPartHandler? earlierParts) =>
        (_keys, _earlierParts, _payload, _header) = (keys, earlierParts, keys.RentBuffer(), keys.RentBuffer());

    /// <summary>The key must exist. The result is valid until the command ends.</summary>
    /// <param name="earlierParts">
    /// If given, a large collection is cut into parts for RESTORE with APPEND. It gets all but the last, which is the result.
    /// </param>
    public static ReadOnlySpan<byte> Write(Keyspace keys, scoped ReadOnlySpan<byte> key, DumpPartHandler? earlierParts = null)
    {
        var writer = new DumpWriter(keys, earlierParts);
        var type = keys.Find(key).Type;
        if (type == KeyType.String) writer._payload.AppendString(keys.ReadString(key).Span);
        else writer.WriteCollection(keys.Open(key, type)!);
        return writer.Finish();
    }

    private void WriteCollection(Collection collection)
    {
        switch (collection.Type)
        {
            case KeyType.List:
                _type = DumpType.List;
                foreach (var entry in collection.Tree) BeginElement(entry.Value);
                break;
            case KeyType.Set or KeyType.Hash:
                _type = collection.Type == KeyType.Set ? DumpType.Set : DumpType.Hash;
                foreach (var entry in collection.Table)
                {
                    BeginElement(entry.Key);
                    if (_type == DumpType.Hash) _payload.AppendString(entry.Value);
                }

                break;
            case KeyType.SortedSet:
                _type = DumpType.SortedSet;
                foreach (var element in new SortedSet(_keys, collection))
                {
                    BeginElement(element.Member);
                    _payload.AppendInteger(BitConverter.DoubleToInt64Bits(element.Score), sizeof(double));
                }

                break;
            default:
                _type = DumpType.Stream;
                WriteStream(new StoredStream(_keys, collection));
                break;
        }
    }

    private void BeginElement(ReadOnlySpan<byte> first)
    {
        if (IsPartFull(_count)) EndPart();
        _payload.AppendString(first);
        _count++;
    }

    private bool IsPartFull(long elements)
    {
        if (_earlierParts is null && _payload.Length > ReplyBuffer.BytesMax) throw ReplyBuffer.TooLarge();
        return _earlierParts is not null && (elements >= PartElementsMax || _payload.Length >= PartBytesAim);
    }

    private void EndPart()
    {
        _earlierParts!(Finish());
        _payload.Clear();
        _count = 0;
    }

    private ReadOnlySpan<byte> Finish()
    {
        _header.Assign([(byte)_type]);
        if (_type != DumpType.String) _header.AppendLength((ulong)_count);
        _payload.Splice(0, 0, _header.Span);
        DumpFormat.AppendFooter(_keys, _payload);
        return _payload.Span;
    }
}
