using Cluster.Commands.Notes;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>The pages that one record has written, and what its note says about fields that it may have left equal.</summary>
internal sealed class RecordPages
{
    private readonly ILookup<PageOwner, (uint Number, byte[] Bytes)> _pages;
    private readonly HashSet<byte[]> _notedFields = TouchedKeys.NewSet();
    private readonly HashSet<uint> _marks;
    private readonly bool _hidesWrites;

    public RecordPages(in RecordView record)
    {
        List<(PageKey Key, byte[] Bytes)> pages = [];
        for (var rest = record.Payload; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (!PageKey.Is(operation.Key)) continue;
            if (!RecordNote.IsKey(operation.Key)) pages.Add((PageKey.Read(operation.Key), operation.Value.ToArray()));
            else if (operation.Kind == KeyOperationKind.Put) ReadNote(operation.Value.ToArray());
            else _hidesWrites = true;
        }

        _pages = pages.ToLookup(page => page.Key.Owner, page => (page.Key.Number, page.Bytes));
        _marks = [.. Of(RecordNote.Owner).Select(page => page.Number)];
    }

    /// <summary>A deleted page is empty.</summary>
    public IEnumerable<(uint Number, byte[] Bytes)> Of(PageOwner owner) => _pages[owner];

    /// <summary>Whether the record may have set a field that is the same before and after it.</summary>
    public bool MayHaveRewritten(byte[] field) => _hidesWrites || _notedFields.Contains(field);

    /// <summary>Whether the record has given a key of that name a whole new value.</summary>
    public bool Replaces(ReadOnlySpan<byte> name) => _marks.Contains(RecordNote.MarkOf(name).Number);

    private void ReadNote(byte[] note)
    {
        var reader = new NoteReader(note.AsMemory(note[0] == RecordNote.VersionWithEdits ? 1 + PageOwner.Bytes : 1));
        for (List<ReadOnlyMemory<byte>> arguments = []; reader.TryNext(out var code, arguments); arguments.Clear())
            if (code == NoteCode.HSet) _notedFields.UnionWith(arguments.Chunk(2).Select(pair => pair[0].ToArray()));
    }
}
