using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Log.Recovery;

namespace Cluster.Storage.Keys.Hints;

/// <summary>A validated hint in memory with its keys hashed, ready to apply to the directory.</summary>
internal sealed class LoadedHint(HintHeader header)
{
    private const int ChunkLength = 4096;

    private readonly List<DirectoryOperation[]> _chunks = [];
    private int _lastLength;

    public HintHeader Header { get; } = header;

    public List<TermStart> Terms { get; } = [];

    public List<BatchPlace> Places { get; } = [];

    public List<ControlRecord> Controls { get; } = [];

    /// <summary>See <see cref="HintStamps"/>.</summary>
    public List<(Lsn Base, byte[] Bytes)> Stamps { get; } = [];

    public int Chunks => _chunks.Count;

    public ReadOnlySpan<DirectoryOperation> Chunk(int index) =>
        _chunks[index].AsSpan(0, index == _chunks.Count - 1 ? _lastLength : _chunks[index].Length);

    public void Add(in DirectoryOperation operation)
    {
        if (_chunks.Count == 0 || _lastLength == _chunks[^1].Length)
        {
            // Allocate no more than a small hint needs: a node may open a thousand shards at once.
            var expected = Header.Entries - ((long)_chunks.Count * ChunkLength);
            _chunks.Add(new DirectoryOperation[expected is > 0 and < ChunkLength ? expected : ChunkLength]);
            _lastLength = 0;
        }

        _chunks[^1][_lastLength++] = operation;
    }

    /// <summary>Reads all blocks; null if the hint is damaged. Without <paramref name="keys"/> only the log's metadata is kept.</summary>
    public static LoadedHint? Read(HintReader reader, KeyHasher hasher, bool keys)
    {
        var hint = new LoadedHint(reader.Header);
        long count = 0;
        while (reader.ReadBlock(out var entries))
        {
            for (; !entries.IsEmpty; count++)
            {
                if (!HintEntry.TryRead(entries, reader.Header, out var entry))
                    return null;
                hint.Add(entry, hasher, keys);
                entries = entries[entry.Length..];
            }
        }

        return reader.AtEnd && count == reader.Header.Entries ? hint : null;
    }

    /// <summary>Frees the applied operations and keeps the metadata.</summary>
    public void ForgetOperations()
    {
        _chunks.Clear();
    }

    public void Add(in HintEntry entry, KeyHasher hasher, bool keys)
    {
        switch (entry.Kind)
        {
            case < HintKind.TermStart when !keys:
                break;
            case HintKind.Put or HintKind.PutWithExpiry:
                Add(DirectoryOperation.Put(hasher.Hash(entry.Key), entry.Offset, (int)entry.OperationLength,
                    entry.Kind == HintKind.PutWithExpiry, entry.ExpiresAt, entry.Tag));
                break;
            case HintKind.Delete:
                Add(DirectoryOperation.Remove(hasher.Hash(entry.Key)));
                break;
            case HintKind.FlushKeys:
                Add(DirectoryOperation.Clear());
                break;
            case HintKind.Control:
                Controls.Add(new ControlRecord(entry.RecordKind, entry.Lsn, new Term(entry.Number(0)), entry.Number(1),
                    entry.Extra[16..].ToArray()));
                break;
            case HintKind.TermStart:
                Terms.Add(new TermStart(new Term(entry.Number(0)), entry.Lsn));
                break;
            case HintKind.BatchPlace:
                Places.Add(new BatchPlace(entry.Lsn, entry.Number(0), (ulong)entry.Number(1)));
                break;
            case HintKind.Stamps when keys:
                Stamps.Add((entry.Lsn, entry.Extra.ToArray()));
                break;
        }
    }
}
