using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Store;

namespace Cluster.Storage.Keys.Merge;

/// <summary>
/// Writes the data files of one merge. Starts a new file at the target size, between two records. Never creates an empty file.
/// </summary>
internal sealed class MergeOutput(ShardStoreOptions options, Lsn first, Lsn cleanThrough)
{
    private readonly List<WrittenDataFile> _finished = [];
    private DataFileWriter? _writer;
    private Lsn _first = first;
    private Lsn _last;
    private long _bytes;

    /// <summary>Total bytes written.</summary>
    public long Written => _bytes + (_writer?.Written ?? 0);

    public long Unsynced => _writer?.Unsynced ?? 0;

    public void AddPut(Lsn lsn, in KeyOperationView operation, ReadOnlySpan<byte> bytes) => For(lsn).AddPut(lsn, operation, bytes);

    public void AddTombstone(Lsn lsn, ReadOnlySpan<byte> key) => For(lsn).AddTombstone(lsn, key);

    public void Sync() => _writer?.Sync();

    /// <summary>Completes, syncs and renames all files, and syncs the folder.</summary>
    public IReadOnlyList<WrittenDataFile> Finish(Lsn last)
    {
        End(last);
        if (_finished.Count > 0)
            options.Log.Environment.Files.SyncFolder(options.Log.Folder);
        options.Log.Environment.CrashPoints.Reached("merge.data-durable");
        return _finished;
    }

    /// <summary>Deletes the output. If that fails, recovery deletes it.</summary>
    public void Abandon()
    {
        _writer?.Abandon();
        _writer = null;
        foreach (var file in _finished)
        {
            try
            {
                options.Log.Environment.Files.Delete(Path.Combine(options.Log.Folder, file.Info.Name));
            }
            catch (StorageFailedException)
            {
                // The file is in no manifest, so recovery deletes it.
            }
        }

        _finished.Clear();
    }

    private DataFileWriter For(Lsn lsn)
    {
        if (_writer is not null && _writer.Length >= options.Merge.FileBytes && lsn > _last)
            End(_last);
        _last = lsn;
        return _writer ??= new DataFileWriter(
            options.Log.Environment,
            options.Log.Folder,
            new DataFileHeader(options.Log.Shard, options.Log.Environment.RandomId(), _first, options.Log.ClusterId));
    }

    private void End(Lsn last)
    {
        if (_writer is null)
            return;
        var file = _writer.Finish(last, cleanThrough);
        _writer = null;
        _bytes += file.Info.Bytes;
        _finished.Add(file);
        _first = last.Next;
    }
}
