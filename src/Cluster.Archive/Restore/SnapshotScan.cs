using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Lz4;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log.Segments;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;
using Cluster.Storage.Time;

namespace Cluster.Archive.Restore;

internal delegate void KeyChangeVisitor(KeyOperationKind kind, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt, byte tag);

/// <summary>Reads an archived snapshot's stream in the order in which a shard loads its files, without storing any. Blocks.</summary>
/// <param name="content">Its parts have been compared with their hashes.</param>
internal sealed class SnapshotScan(Stream content, ArchiveObject value)
{
    private byte[] _buffer = [];

    /// <summary>Gets the entries of the data files.</summary>
    public required KeyChangeVisitor Change { get; init; }

    /// <summary>Gets the records after those.</summary>
    public required ArchivedRecordVisitor Record { get; init; }

    /// <summary>Gets the last clock record before those, if there is one.</summary>
    public required Action<ClockRecord> Clock { get; init; }

    /// <exception cref="ArchiveException">The content does not match its metadata.</exception>
    public void Run()
    {
        try
        {
            var merged = Lsn.None;
            foreach (var file in SnapshotUnpacker.ReadManifest(content, value).Files)
            {
                if (file.Kind == SnapshotFileKind.ShardManifest)
                    merged = ReadMerged(file);
                else if (file.Kind == SnapshotFileKind.Segment)
                    ReadSegment(file, merged);
                else
                    ReadData(file);
            }
        }
        catch (Exception error) when (error is SnapshotException or StateFileException or Lz4Exception
            || error is AgeException { Problem: not AgeProblem.NoMatch })
        {
            throw new ArchiveException(value.Name, error.Message, error);
        }
    }

    private Lsn ReadMerged(SnapshotFile file)
    {
        var manifest = ShardManifestCodec.Decode(Next(checked((int)file.Length))[StateFile.HeaderBytes..].ToArray(), file.Name);
        if (manifest.Control(RecordKind.Clock) is { } clock)
            Clock(ClockRecord.Of(clock));
        return manifest.MergedThrough;
    }

    private void ReadSegment(SnapshotFile file, Lsn merged)
    {
        if (!SegmentName.TryParse(file.Name, out var name))
            throw Invalid(file);
        RangeScan.Read(content, file.Length, name.Last, value.ClusterId, offset: 0, value.Name, visitor: (in RecordView record) =>
        {
            if (record.Lsn > merged)
                Record(record);
        });
    }

    private void ReadData(SnapshotFile file)
    {
        Next(DataFileHeader.Bytes);
        for (var left = file.Length - DataFileHeader.Bytes - DataFileFooter.Bytes; left > 0;)
        {
            if (!DataSection.TryRead(Next(DataSection.Bytes), out var section) || section.Length > left)
                throw Invalid(file);
            var body = Next(section.Length - DataSection.Bytes);
            for (var index = body[..section.IndexBytes]; !index.IsEmpty;)
            {
                if (!DataEntry.TryRead(index, section, out var entry))
                    throw Invalid(file);
                index = index[entry.Length..];
                if (entry.Kind == DataEntryKind.Tombstone)
                    Change(KeyOperationKind.Delete, entry.Key, default, 0, 0);
                else if (KeyOperationView.TryParse(body.Slice(section.IndexBytes + entry.Offset, entry.OperationLength), out var put))
                    Change(put.Kind, put.Key, put.Value, put.ExpiresAt, put.Tag);
                else
                    throw Invalid(file);
            }

            left -= section.Length;
        }

        Next(DataFileFooter.Bytes);
    }

    /// <summary>Valid until the next call.</summary>
    private ReadOnlySpan<byte> Next(int count)
    {
        if (_buffer.Length < count)
            _buffer = new byte[count];
        SnapshotUnpacker.Fill(content, _buffer.AsSpan(0, count), value);
        return _buffer.AsSpan(0, count);
    }

    private ArchiveException Invalid(SnapshotFile file) => new(value.Name, $"its file {file.Name} is not valid");
}
