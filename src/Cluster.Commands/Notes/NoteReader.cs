namespace Cluster.Commands.Notes;

/// <summary>Reads what a <see cref="NoteWriter"/> has written.</summary>
internal struct NoteReader(ReadOnlyMemory<byte> items)
{
    private int _at;

    /// <param name="arguments">Those of the item are added.</param>
    public bool TryNext(out NoteCode code, List<ReadOnlyMemory<byte>> arguments)
    {
        var bytes = items.Span;
        code = default;
        if (_at == bytes.Length) return false;
        code = (NoteCode)(Varint.Read(bytes, ref _at) / 2);
        while (_at < bytes.Length)
        {
            int start = _at;
            long token = Varint.Read(bytes, ref start);
            if (token % 2 == 1) break;
            arguments.Add(items.Slice(start, (int)(token / 2)));
            _at = start + (int)(token / 2);
        }

        return true;
    }
}
