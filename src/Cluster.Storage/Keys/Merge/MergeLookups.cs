using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Hashes the keys of a merge's input ahead of their lookups, a group at a time, and lets the processor fetch their directory entries.
/// Waiting for them one by one would be half of a merge's time. The merge takes one hash for each operation or entry, in their order.
/// </summary>
internal sealed class MergeLookups(KeyState state)
{
    private readonly KeyHash[] _hashes = new KeyHash[DirectoryLoad.PrefetchMax];

    /// <summary>For each hash, the bytes of the batch or index from its key's operation or entry on.</summary>
    private readonly int[] _places = new int[DirectoryLoad.PrefetchMax];

    private int _count;
    private int _taken;

    /// <summary>The hash of the first operation.</summary>
    /// <param name="operations">The rest of a record's payload.</param>
    /// <param name="records">The later records of its batch.</param>
    public KeyHash Next(ReadOnlySpan<byte> operations, ReadOnlySpan<byte> records)
    {
        if (_taken < _count)
            return Take(operations.Length + records.Length);
        for (_count = 0; _count < _hashes.Length && !(operations.IsEmpty && records.IsEmpty);)
        {
            if (operations.IsEmpty)
            {
                var record = RecordView.FromTrusted(records[..RecordView.LengthAt(records)]);
                operations = record.Kind == RecordKind.Keys ? record.Payload : default;
                records = records[record.Length..];
                continue;
            }

            KeyOperationView.TryParse(operations, out var operation);
            _places[_count] = operations.Length + records.Length;
            _hashes[_count++] = state.Hash(operation.Key);
            operations = operations[operation.Length..];
        }

        return First();
    }

    /// <summary>The hash of the first entry in the rest of a section's index.</summary>
    public KeyHash Next(DataFileReader reader, ReadOnlySpan<byte> index)
    {
        if (_taken < _count)
            return Take(index.Length);
        for (_count = 0; _count < _hashes.Length && !index.IsEmpty;)
        {
            _places[_count] = index.Length;
            _hashes[_count++] = state.Hash(reader.Take(ref index).Key);
        }

        return First();
    }

    /// <summary>With the hash of another key, the merge would drop a live value.</summary>
    private KeyHash Take(int place)
    {
        Invariant.Check(_places[_taken] == place, "a merge takes the hashes in the order of their keys");
        return _hashes[_taken++];
    }

    private KeyHash First()
    {
        state.Directory.PrefetchAsReader(_hashes.AsSpan(0, _count));
        _taken = 1;
        return _hashes[0];
    }
}
