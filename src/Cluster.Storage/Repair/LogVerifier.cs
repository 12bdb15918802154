using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.Log.Truncation;
using Cluster.Storage.State;

namespace Cluster.Storage.Repair;

/// <summary>
/// Verifies a shard folder that no process has open, without changing it. Damage is reported in the result. Throws only if the folder
/// cannot be examined: <see cref="StorageFailedException"/>, <see cref="ShardFolderException"/>, or <see cref="InvalidRecordException"/>
/// for records of a newer version.
/// </summary>
internal sealed class LogVerifier
{
    private readonly IFileLayer _files;
    private readonly string _folder;
    private readonly Action<long, long>? _progress;
    private readonly CancellationToken _cancellation;
    private readonly List<VerifiedSegment> _segments = [];
    private SegmentHeader? _identity;
    private ShardManifest? _manifest;
    private SharedReplay _shared = SharedReplay.None;
    private bool _isOfPlugin;
    private bool _joins = true;
    private Lsn _last;
    private Lsn _commit;
    private Term _term;
    private ulong _digest;
    private long _bytesDone;
    private long _bytesTotal;

    private LogVerifier(IFileLayer files, string folder, Action<long, long>? progress, CancellationToken cancellation)
    {
        _files = files;
        _folder = folder;
        _progress = progress;
        _cancellation = cancellation;
    }

    /// <param name="progress">Periodically receives the bytes read and the total.</param>
    public static LogVerification Verify(
        IFileLayer files, string folder, Action<long, long>? progress = null, CancellationToken cancellation = default) =>
        new LogVerifier(files, folder, progress, cancellation).Run();

    /// <summary>Verifies the log of a persistence plugin, whose records a shard would reject.</summary>
    public static LogVerification VerifyPluginLog(
        IFileLayer files, string folder, Action<long, long>? progress, CancellationToken cancellation) =>
        new LogVerifier(files, folder, progress, cancellation) { _isOfPlugin = true }.Run();

    private LogVerification Run()
    {
        ShardFolderState? state = null;
        string? stateDamage = null;
        if (!_files.FileExists(Path.Combine(_folder, ShardStateFile.FileName)))
        {
            stateDamage = $"{ShardStateFile.FileName} is missing";
        }
        else
        {
            try
            {
                state = ShardStateFile.Peek(_files, _folder);
                _shared = SharedReplay.Find(_files, _folder, state.Value);
            }
            catch (StateFileException error)
            {
                stateDamage = error.Message;
            }
        }

        var truncationUnfinished = _files.FileExists(Path.Combine(_folder, TruncationIntent.FileName));
        stateDamage ??= Unreadable(() => TruncationIntent.Exists(_files, _folder));
        var merged = new MergedVerifier(_files, _folder, ReadOfDataFile, _cancellation);
        merged.ReadManifest();
        _manifest = merged.Manifest;
        _commit = Lsn.Max(state?.Commit ?? Lsn.None, _manifest?.RegardedCommit ?? Lsn.None);
        var synced = Lsn.Max(state?.Synced ?? Lsn.None, _manifest?.RegardedCommit ?? Lsn.None);
        _last = _manifest?.MergedThrough ?? Lsn.None;
        foreach (var file in _manifest?.Files ?? [])
            _bytesTotal += file.Bytes;
        merged.ReadFiles();
        var damage = ScanAll(SegmentListing.Read(_files, _folder), synced);
        if (damage is null && synced > _last)
            damage = new LogDamage(_folder, 0, _last.Next, "records are missing", SyncedEvidence.Stored(synced), synced);
        return new LogVerification
        {
            Folder = _folder,
            Shard = state?.Shard ?? _identity?.Shard ?? 0,
            ClusterId = state?.ClusterId ?? _identity?.ClusterId ?? Guid.Empty,
            Segments = _segments,
            Last = _last,
            Commit = Lsn.Min(_commit, _last),
            Synced = state?.Synced,
            StateDamage = stateDamage,
            IsDoubtful = state?.Doubtful ?? true,
            SharedWalDamage = _shared.Damage,
            TruncationUnfinished = truncationUnfinished,
            Damage = damage,
            Manifest = _manifest,
            DataFiles = merged.Files,
            ManifestDamage = merged.Damage ?? MergedGap(),
            Leftovers = Leftovers(),
        };
    }

    private static string? Unreadable<T>(Func<T> read)
    {
        try
        {
            read();
            return null;
        }
        catch (StateFileException error)
        {
            return error.Message;
        }
    }

    private void ReadOfDataFile(long bytes)
    {
        _bytesDone += bytes;
        _progress?.Invoke(_bytesDone, _bytesTotal);
    }

    /// <summary>Describes why the manifest and the log do not form one history, or returns null.</summary>
    private string? MergedGap()
    {
        var first = _segments is [var oldest, ..] ? oldest.First : _last.Next;
        if (_manifest is null)
            return first > Lsn.First && _files.ListFiles(_folder).Any(DataFileInfo.IsName)
                ? $"{ShardManifestFile.FileName} is missing, although the log begins with LSN {first}"
                : null;
        if (first > _manifest.MergedThrough.Next)
            return $"the log begins with LSN {first}, although only records up to LSN {_manifest.MergedThrough} were merged";
        return _joins ? null : $"at LSN {_manifest.MergedThrough} the log's digest or term does not match {ShardManifestFile.FileName}";
    }

    private List<string> Leftovers()
    {
        var names = new List<string>();
        foreach (var name in _files.ListFiles(_folder))
        {
            var isLive = name is ShardStateFile.FileName or ShardManifestFile.FileName or DivergenceMark.FileName
                || _manifest?.Files.Any(file => file.Name == name) == true;
            if (!isLive && !SegmentName.TryParse(name, out _)
                && Path.GetExtension(name) is not (SegmentName.HintSuffix or SumsFile.Suffix))
                names.Add(name);
        }

        names.Sort(StringComparer.Ordinal);
        return names;
    }

    private LogDamage? ScanAll(List<SegmentName> names, Lsn synced)
    {
        foreach (var name in names)
        {
            using var file = _shared.Open(_files, _folder, name);
            _bytesTotal += file.Length;
        }

        for (var i = 0; i < names.Count; i++)
        {
            using var file = _shared.Open(_files, _folder, names[i]);
            if (i > 0 && names[i].First != _last.Next)
                return Damaged(names, i, file, null, _last.Next, 0,
                    $"a segment begins with LSN {names[i].First}, expected {_last.Next}", synced);
            if (ReadHeader(file, names[i], i == 0, out var header) is { } reason)
                return Damaged(names, i, file, null, names[i].First, 0, reason, synced);
            if (ScanOne(names, i, file, header, synced) is { } damage)
                return damage;
        }

        return null;
    }

    private string? ReadHeader(IDataFile file, SegmentName name, bool isFirst, out SegmentHeader header)
    {
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        if (file.Read(0, bytes) < bytes.Length || !SegmentHeader.TryRead(bytes, out header))
        {
            header = default;
            return "the segment's header is not valid";
        }

        if (header.First != name.First)
            return $"the segment's header says that it begins with LSN {header.First}";
        if (isFirst)
        {
            _identity = header;
            _last = header.First - 1;
            _term = header.TermBefore;
            _digest = header.DigestBefore;
            NoteJoin();
            return null;
        }

        return header.Shard != _identity!.Value.Shard
            || header.ClusterId != _identity.Value.ClusterId ? "the segment belongs to another shard"
            : header.DigestBefore != _digest || header.TermBefore != _term ? "the segment does not continue the previous one"
            : null;
    }

    private LogDamage? ScanOne(List<SegmentName> names, int index, IDataFile file, in SegmentHeader header, Lsn synced)
    {
        using var scanner = new BatchScanner(file, header);
        long batches = 0;
        while (scanner.TryNext(out var batchHeader, out var batch))
        {
            _cancellation.ThrowIfCancellationRequested();
            for (var at = BatchHeader.Bytes; at < batch.Length;)
            {
                var record = RecordView.FromTrusted(batch[at..][..RecordView.LengthAt(batch[at..])]);
                if (!_isOfPlugin || record.Kind != RecordKind.Persistence)
                    RecordRules.Check(record);
                at += record.Length;
            }

            batches++;
            _last = batchHeader.Last;
            _commit = Lsn.Max(_commit, batchHeader.Commit);
            _progress?.Invoke(_bytesDone + scanner.Offset, _bytesTotal);
        }

        _bytesDone += file.Length;
        _term = scanner.Term;
        _digest = scanner.Digest;
        NoteJoin();
        _segments.Add(new VerifiedSegment(names[index], header.First, _last, batches, scanner.Offset));
        var reason = scanner.Damage;
        if (reason is null && names[index].IsSealed && names[index].Last != _last)
            reason = $"the sealed segment ends with LSN {_last}";
        return reason is null ? null : Damaged(names, index, file, header, _last.Next, scanner.Offset, reason, synced);
    }

    private void NoteJoin()
    {
        if (_manifest is not null && _last == _manifest.MergedThrough && (_digest != _manifest.Digest || _term != _manifest.LastTerm))
            _joins = false;
    }

    private LogDamage Damaged(
        List<SegmentName> names, int index, IDataFile file, SegmentHeader? header, Lsn lsn, long offset, string reason, Lsn synced)
    {
        // A gap lies before this segment; any other damage lies inside it.
        var later = names.Skip(header is null && names[index].First != lsn ? index : index + 1);
        var evidence = SyncedEvidence.Find(_files, _folder, lsn, synced, file, offset, header, later);
        var lastKnown = synced;
        foreach (var name in names.Skip(index))
            lastKnown = Lsn.Max(lastKnown, name.IsSealed ? name.Last : LastOf(name));
        if (header is { } known)
        {
            BatchSearch.First(file, offset + 1, known.SegmentId, found =>
            {
                lastKnown = Lsn.Max(lastKnown, found.Last);
                return false;
            });
        }

        return new LogDamage(file.Path, offset, lsn, reason, evidence, lastKnown);
    }

    /// <summary>Finds the last LSN of a segment whose name does not include it.</summary>
    private Lsn LastOf(SegmentName name)
    {
        using var file = _shared.Open(_files, _folder, name);
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        if (file.Read(0, bytes) < bytes.Length || !SegmentHeader.TryRead(bytes, out var header))
            return Lsn.None;
        using var scanner = new BatchScanner(file, header);
        while (scanner.TryNext(out _, out _))
        {
        }

        return scanner.NextLsn - 1;
    }
}
