namespace Cluster.Storage.Snapshots;

/// <summary>
/// Receives a snapshot next to the shard folder, chunk by chunk in order (S16), while the old replica keeps serving. To resume after a lost
/// connection or a restart, request <see cref="Position"/> of <see cref="Snapshot"/>. A restart loses only unsynced data. Once
/// <see cref="Accept"/> has thrown, open a new receiver. One thread at a time. Blocks.
/// </summary>
internal sealed class SnapshotReceiver : IDisposable
{
    private readonly SnapshotReceiveOptions _options;
    private readonly IFileLayer _files;
    private readonly string _incoming;

    /// <summary>Whole and synced files of an earlier snapshot. A name and a length determine the records or values in one.</summary>
    private readonly HashSet<SnapshotFile> _kept = [];

    private byte[] _manifestBytes = [];
    private Guid? _snapshot;
    private SnapshotPosition _position;
    private IDataFile? _file;
    private long _bytesUnsynced;
    private bool _namesUnsynced;
    private bool _failed;

    private SnapshotReceiver(SnapshotReceiveOptions options)
    {
        _options = options;
        _files = options.Environment.Files;
        _incoming = options.Incoming;
    }

    /// <summary>The id of the incoming snapshot; null before its first chunk.</summary>
    public Guid? Snapshot => _snapshot;

    /// <summary>Null until the manifest is complete.</summary>
    public SnapshotManifest? Manifest { get; private set; }

    /// <summary>The first byte that is missing.</summary>
    public SnapshotPosition Position => _position;

    /// <summary>Everything is here and durable; it can be verified and installed.</summary>
    public bool IsComplete => Manifest is { } manifest && _position.File > manifest.Files.Count;

    /// <summary>Reaches <see cref="BytesTotal"/> when the snapshot is complete.</summary>
    public long BytesReceived { get; private set; }

    /// <summary>The size of the stream; 0 until the manifest is complete.</summary>
    public long BytesTotal { get; private set; }

    /// <summary>The last chunk has moved <see cref="Position"/> past files that are here already.</summary>
    internal bool HasSkipped { get; private set; }

    /// <summary>
    /// Resumes an earlier transfer or starts a new one. A partial copy that cannot be resumed (no manifest, corrupt, another shard's) is
    /// discarded. Throws <see cref="SnapshotException"/> (InstallPending) or <see cref="StorageFailedException"/>.
    /// </summary>
    public static SnapshotReceiver OpenOrBegin(SnapshotReceiveOptions options)
    {
        if (options.Environment.Files.FileExists(SnapshotFolder.Intent(options.Folder)))
            throw new SnapshotException(SnapshotProblem.InstallPending, SnapshotFolder.Intent(options.Folder), 0,
                "an earlier snapshot is being installed"); // S19
        var receiver = new SnapshotReceiver(options);
        if (!receiver.TryResume())
            receiver.Reset();
        return receiver;
    }

    /// <summary>
    /// Accepts one chunk. The first chunk of another snapshot discards the current one. Throws <see cref="SnapshotException"/> if the
    /// complete manifest is rejected (Damaged, Unsupported, Foreign, NotNewer, NoSpace), and <see cref="StorageFailedException"/> if the
    /// disk fails.
    /// </summary>
    public SnapshotAcceptance Accept(ReadOnlySpan<byte> chunk)
    {
        Invariant.Check(!_failed, "a failed receiver accepts no more chunks");
        HasSkipped = false;
        if (!SnapshotChunk.TryRead(chunk, out var parsed))
            return SnapshotAcceptance.Damaged;
        _failed = true;
        var result = Take(parsed);
        _failed = false;
        return result;
    }

    /// <summary>Makes the received data durable now. Optional: the receiver also syncs periodically.</summary>
    public void Sync()
    {
        if (Manifest is not null && !_failed)
            Save();
    }

    /// <summary>Abandons the snapshot and deletes the received data.</summary>
    public void Cancel()
    {
        CloseFile();
        Discard();
        Forget();
    }

    /// <summary>Expects another snapshot, which takes over the whole files that it shares with this one.</summary>
    internal void StartOver()
    {
        CloseFile();
        _kept.UnionWith(Manifest?.Files.Take(_position.File - 1).Where(static file => file.Kind != SnapshotFileKind.ShardManifest) ?? []);
        Forget();
    }

    /// <summary>Closes the files. The transfer can be resumed from the last sync.</summary>
    public void Dispose() => CloseFile();

    private bool TryResume()
    {
        if (!_files.FolderExists(_incoming))
            return false;
        try
        {
            if (ReceiveState.LoadManifest(_files, _incoming, out var length) is not { } manifest)
                return false;
            Refuse(manifest);
            _position = ReceiveState.LoadPosition(_files, _incoming, manifest);
            _snapshot = manifest.Id;
            SetManifest(manifest, length);
        }
        catch (StorageException error) when (error is StateFileException or SnapshotException)
        {
            return false;
        }

        for (var i = 0; i < _position.File - 1; i++)
            BytesReceived += Manifest!.Files[i].Length;
        BytesReceived += _position.Offset;
        if (_position.File <= Manifest!.Files.Count)
            OpenFile();
        return true;
    }

    private SnapshotAcceptance Take(in SnapshotChunk chunk)
    {
        if (chunk.Snapshot != _snapshot)
        {
            if (chunk.Position != SnapshotPosition.Start)
                return SnapshotAcceptance.Other;
            if (_snapshot is not null)
                Reset();
            _snapshot = chunk.Snapshot;
        }

        if (chunk.Position.File != _position.File || chunk.Position.Offset > _position.Offset)
            return chunk.Position < _position ? SnapshotAcceptance.Duplicate : SnapshotAcceptance.Gap;
        var known = _position.Offset - chunk.Position.Offset;
        if (known >= chunk.Content.Length)
            return SnapshotAcceptance.Duplicate;
        var content = chunk.Content[(int)known..];
        return _position.File == 0 ? TakeManifest(content) : TakeContent(content);
    }

    private SnapshotAcceptance TakeManifest(ReadOnlySpan<byte> content)
    {
        var have = (int)_position.Offset;
        if (have + content.Length > SnapshotManifestCodec.BytesMax)
            return SnapshotAcceptance.Damaged;
        if (_manifestBytes.Length < have + content.Length)
            Array.Resize(ref _manifestBytes, Math.Max(have + content.Length, 2 * _manifestBytes.Length));
        content.CopyTo(_manifestBytes.AsSpan(have));
        have += content.Length;
        if (have < SnapshotManifestCodec.PrefixBytes)
            return Advance(content.Length);
        var length = SnapshotManifestCodec.LengthOf(_manifestBytes);
        if (length == 0 || have > length)
            throw new SnapshotException(SnapshotProblem.Damaged, SnapshotFolder.ManifestName, 0, "not a snapshot manifest");
        return have < length ? Advance(content.Length) : Begin(length);
    }

    /// <summary>Handles the complete manifest. From here on the transfer survives a restart.</summary>
    private SnapshotAcceptance Begin(int length)
    {
        var manifest = SnapshotManifest.Decode(_manifestBytes.AsSpan(0, length));
        if (manifest.Id != _snapshot)
            throw new SnapshotException(SnapshotProblem.Damaged, SnapshotFolder.ManifestName, 24, "it is the manifest of another snapshot");
        Refuse(manifest);
        _kept.IntersectWith(manifest.Files);
        if (_files.FolderExists(_incoming))
            DiscardUnkept();
        var (free, needed) = (_files.FreeBytes(_options.Parent), manifest.FileBytes - _kept.Sum(static file => file.Length));
        if (free - _options.FreeBytesMin < needed)
            throw new SnapshotException(SnapshotProblem.NoSpace, _options.Parent, 0,
                $"it needs {needed} bytes, but only {free} are free and {_options.FreeBytesMin} must remain free");

        _files.CreateFolder(_incoming);
        _files.SyncFolder(_options.Parent);
        _options.Environment.CrashPoints.Reached("receive.folder-created");
        ReceiveState.SaveManifest(_files, _incoming, _manifestBytes.AsSpan(0, length), _options.Environment.CrashPoints);
        _manifestBytes = [];
        SetManifest(manifest, length);
        NextFile(manifest);
        return Settle();
    }

    private void Refuse(SnapshotManifest manifest)
    {
        if (manifest.ClusterId != _options.ClusterId || manifest.Shard != _options.Shard
            || manifest.RecoveryGeneration != _options.RecoveryGeneration)
            throw new SnapshotException(SnapshotProblem.Foreign, SnapshotFolder.ManifestName, 20,
                $"it belongs to shard {manifest.Shard}, cluster {manifest.ClusterId}, recovery generation {manifest.RecoveryGeneration}");
        if (manifest.Last <= _options.OwnCommit)
            throw new SnapshotException(SnapshotProblem.NotNewer, SnapshotFolder.ManifestName, 64,
                $"it ends at LSN {manifest.Last}, but this replica has already committed {_options.OwnCommit}"); // S18
    }

    private SnapshotAcceptance TakeContent(ReadOnlySpan<byte> content)
    {
        var manifest = Manifest!;
        if (_position.File > manifest.Files.Count)
            return SnapshotAcceptance.Damaged;
        var length = manifest.Files[_position.File - 1].Length;
        if (content.Length > length - _position.Offset)
            return SnapshotAcceptance.Damaged;
        _file!.Write(_position.Offset, content);
        Advance(content.Length);
        _bytesUnsynced += content.Length;
        if (_position.Offset == length)
            EndFile(manifest);
        return Settle();
    }

    private SnapshotAcceptance Settle()
    {
        if (!IsComplete && _bytesUnsynced < _options.SyncBytes)
            return SnapshotAcceptance.Taken;
        Save();
        return IsComplete ? SnapshotAcceptance.Complete : SnapshotAcceptance.Taken;
    }

    private SnapshotAcceptance Advance(int bytes)
    {
        _position = _position with { Offset = _position.Offset + bytes };
        if (_position.File > 0)
            BytesReceived += bytes;
        return SnapshotAcceptance.Taken;
    }

    private void EndFile(SnapshotManifest manifest)
    {
        _file!.Sync();
        _options.Environment.CrashPoints.Reached("receive.file-synced");
        CloseFile();
        NextFile(manifest);
    }

    private void NextFile(SnapshotManifest manifest)
    {
        var done = _position.File;
        for (; done < manifest.Files.Count && _kept.Contains(manifest.Files[done]); done++)
            (BytesReceived, HasSkipped) = (BytesReceived + manifest.Files[done].Length, true);
        _position = new SnapshotPosition(done + 1, 0);
        if (_position.File <= manifest.Files.Count)
            OpenFile();
    }

    /// <summary>
    /// Opens the file at the current position. Anything that an earlier receiver wrote beyond it was never reported durable.
    /// </summary>
    private void OpenFile()
    {
        var path = Path.Combine(_incoming, Manifest!.Files[_position.File - 1].Name);
        if (_position.Offset == 0)
        {
            _file = _files.Open(path, FileOpening.Replace);
            _namesUnsynced = true;
            return;
        }

        _file = _files.Open(path, FileOpening.Write);
        _file.Truncate(_position.Offset);
    }

    /// <summary>Syncs in this order: file content, file names, position (S16).</summary>
    private void Save()
    {
        _file?.Sync();
        if (_namesUnsynced)
            _files.SyncFolder(_incoming);
        _namesUnsynced = false;
        _options.Environment.CrashPoints.Reached("receive.synced");
        ReceiveState.SavePosition(_files, _incoming, _snapshot!.Value, _position, _options.Environment.CrashPoints);
        _bytesUnsynced = 0;
    }

    private void SetManifest(SnapshotManifest manifest, int length)
    {
        Manifest = manifest;
        BytesTotal = length + manifest.FileBytes;
        BytesReceived = length;
    }

    private void Reset()
    {
        CloseFile();
        if (_files.FolderExists(_incoming))
            Discard();
        Forget();
    }

    private void Forget()
    {
        _snapshot = null;
        Manifest = null;
        _position = SnapshotPosition.Start;
        _manifestBytes = [];
        BytesReceived = 0;
        BytesTotal = 0;
        _bytesUnsynced = 0;
        _namesUnsynced = false;
    }

    private void Discard()
    {
        _kept.Clear();
        if (_files.FolderExists(_incoming))
        {
            DiscardManifest();
            _files.DeleteFolder(_incoming);
        }

        _files.SyncFolder(_options.Parent);
    }

    private void DiscardUnkept()
    {
        DiscardManifest();
        foreach (var name in _files.ListFiles(_incoming).Except(_kept.Select(static file => file.Name)))
            _files.Delete(Path.Combine(_incoming, name));
        _files.SyncFolder(_incoming);
    }

    /// <summary>It goes first, so that a partly deleted folder does not look resumable.</summary>
    private void DiscardManifest()
    {
        _files.Delete(Path.Combine(_incoming, SnapshotFolder.ManifestName));
        _files.SyncFolder(_incoming);
        _options.Environment.CrashPoints.Reached("receive.discarded");
    }

    private void CloseFile()
    {
        _file?.Dispose();
        _file = null;
    }
}
