using Cluster.Storage.Keys.DataFiles;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Keys.Names;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Pending;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;
using Cluster.Storage.State;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Storage.Keys;

/// <summary>
/// The state derived from a shard's records: committed keys, pending keys, newest configuration and topology. Receives every record once,
/// on replay or append. One owner; any thread may look up committed keys.
/// </summary>
internal sealed class KeyState(ShardStoreOptions options) : IRecordReplay, IDisposable
{
    private ShardManifest? _manifest;
    private long _commit;
    private Lsn _promised;
    private long _committing;
    private bool _hintMissing;
    private long _cachedPageChanges;

    /// <summary>The bytes by which this store's writes have grown the cache.</summary>
    private long _cacheGrowth;

    private WrittenStrings? _written;

    public KeyDirectory Directory { get; } = new(options.Epochs) { Usage = new FileUsage(), Live = new LiveData(options.Epochs) };

    public NameCache Names { get; } = new();

    public DataFileTable DataFiles { get; } = new();

    public CollectionCache? Cache { get; } = options.Log.Environment.Cache;

    public uint NumberInCache { get; } = options.Log.Environment.Cache?.NewStore() ?? 0;

    /// <summary>Never 0. It grows with each change of pages that the cache has not seen (S26). Owner only.</summary>
    public long CacheGeneration => 1 + Overlay.PageChanges - _cachedPageChanges;

    /// <summary>Null if nothing has been merged. Replaced by each merge. Any thread.</summary>
    public ShardManifest? Manifest
    {
        get => Volatile.Read(ref _manifest);
        set => Volatile.Write(ref _manifest, value);
    }

    public PendingOverlay Overlay { get; } = new(options.PendingOperationsMax, options.PendingBytesMax);

    public ControlHistory Configurations { get; } = new(RecordKind.Configuration);

    public ControlHistory Topologies { get; } = new(RecordKind.Topology);

    public ControlHistory Clocks { get; } = new(RecordKind.Clock);

    /// <summary>
    /// The offset of the newest clock record, committed or not. Session ages include it, so a clock leap evicts no session.
    /// </summary>
    public long ExpiryOffset => ClockRecord.Of(Clocks.Last).ExpiryOffset;

    /// <summary>Which writes of client sessions were applied (R11). Owner only.</summary>
    public ShardSessions Sessions { get; private set; } = new(new SessionTable());

    /// <summary>Set while the log opens. Any thread may read its floor.</summary>
    public ReplicationSlotHistory Slots { get; private set; } = new(ReplicationSlotTable.Empty);

    /// <summary>Records that do not justify logging a slot advance. Owner only.</summary>
    public QuietRecords Quiet { get; } = new();

    /// <summary>
    /// Copies of deleted strings stay until reads displace them, so writes alone must not grow the cache far past the live data. A split
    /// leaves its rings half full.
    /// </summary>
    private long CacheGrowthLeft => 2 * Directory.Usage!.AllLiveBytes - _cacheGrowth;

    /// <summary>Any thread.</summary>
    public Lsn CommitLsn => new(Volatile.Read(ref _commit));

    /// <summary>At or above every record that is visible in the directory. Any thread.</summary>
    public Lsn Committing => new(Volatile.Read(ref _committing));
    public KeyHasher Hasher => options.Hasher;

    /// <summary>Only while the log opens.</summary>
    public HintSource? HintSource { get; set; }

    /// <summary>Lets committed records bypass the overlay. Set only while the log opens.</summary>
    public DirectoryFeeder? Feeder { get; set; }

    /// <summary>Every segment up to this LSN was restored from its hint.</summary>
    public Lsn HintedThrough { get; private set; }

    public KeyHash Hash(ReadOnlySpan<byte> key) => options.Hasher.Hash(key);

    /// <summary>
    /// Follows the put in the overlay. Heads and small pages are soon read again, so only they displace others. A large string enters the
    /// cache when it is read, because its copy costs more than the system call that it might save.
    /// </summary>
    public void CachePut(in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (hash.IsPage)
            _cachedPageChanges++;
        if (Cache is null)
            return;
        var bytes = key.Length + value.Length;
        if (bytes > CollectionCache.EntryBytesMax)
        {
            if (hash.IsPage)
                _cacheGrowth += Cache.PutIfRoom(NumberInCache, hash, location, key, value, CacheGeneration, CacheGrowthLeft > 0);
        }
        else if (hash.IsPage || location.Tag != 0)
        {
            Cache.Put(NumberInCache, hash, location, key, value, CacheGeneration);
        }
        else if (!hash.IsHidden)
        {
            _written ??= new WrittenStrings(Cache, NumberInCache);
            if (!_written.HasRoom(bytes))
                CacheWrittenStrings();
            _written.Add(hash, location, key, value);
        }
    }

    /// <summary>Follows the delete in the overlay.</summary>
    public void CacheDelete(in KeyHash hash, ReadOnlySpan<byte> key)
    {
        if (!hash.IsPage)
            return;
        _cachedPageChanges++;
        Cache?.Remove(NumberInCache, hash, key);
    }

    /// <summary>Points a key, and its copy in the cache, at the place to which a merge has copied its value.</summary>
    public void Move(in KeyHash hash, MergeSources sources, ValueLocation to)
    {
        if (Directory.Move(hash, sources, to, out var from))
            Cache?.Move(NumberInCache, hash, from, to);
    }

    public KeyLookup Find(in KeyHash hash)
    {
        if (Overlay.TryFind(hash, out var pending))
            return pending;
        return Directory.TryFindAsWriter(hash, out var location, out var expiresAt)
            ? new KeyLookup(true, Lsn.None, location, expiresAt)
            : default;
    }

    public KeyLookup FindCommitted(in KeyHash hash) =>
        Directory.TryFind(hash, out var location, out var expiresAt) ? new KeyLookup(true, Lsn.None, location, expiresAt) : default;

    public void NextExpired(long now, int max, ref ExpiryCursor cursor, List<ExpiredKey> found)
    {
        var kept = found.Count;
        foreach (var space in Directory.Spaces)
        {
            if (space.Number < cursor.Space)
                continue;
            space.NextExpired(now, max - (found.Count - kept), ref cursor, found);
            if (cursor.IsAtStart)
                continue;
            cursor = cursor with { Space = space.Number };
            break;
        }

        for (var i = kept; i < found.Count; i++)
        {
            if (!Overlay.TryFind(found[i].Hash, out _))
                found[kept++] = found[i];
        }

        found.RemoveRange(kept, found.Count - kept);
    }

    public void OnRecord(in RecordView record, RecordLocation location)
    {
        RecordRules.Check(record);
        if (record.HasStamp)
            Sessions.Appended(record.Lsn, record.Timestamp + ExpiryOffset, record.Stamp);
        // Earlier pending operations must reach the directory first.
        if (Feeder is { } feeder && record.Lsn <= _promised && Overlay.Operations == 0
            && (record.Kind is RecordKind.Keys or RecordKind.FlushKeys))
        {
            Feed(feeder, record, location);
            return;
        }

        switch (record.Kind)
        {
            case RecordKind.Keys:
                AddOperations(record, location);
                break;
            case RecordKind.FlushKeys:
                Overlay.AddFlushKeys(record.Lsn, record.Length);
                break;
            case RecordKind.Configuration:
                Configurations.Add(record);
                break;
            case RecordKind.Topology:
                Topologies.Add(record);
                break;
            case RecordKind.ReplicationSlots:
                AddSlots(record.Lsn, record.Timestamp, record.Payload);
                break;
            case RecordKind.Clock:
                Clocks.Add(record);
                break;
            case RecordKind.Time:
                Quiet.Add(record.Lsn);
                break;
        }
    }

    /// <summary>Applies a validated slot record.</summary>
    public void AddSlots(Lsn lsn, long timestamp, ReadOnlySpan<byte> payload)
    {
        Slots.Appended(lsn, timestamp, payload);
        if (SlotRecordCodec.OnlyAdvances(payload))
            Quiet.Add(lsn);
    }

    /// <summary>Applies a control record from a hint or manifest.</summary>
    public void AddControl(ControlRecord record)
    {
        if (record.Kind == RecordKind.ReplicationSlots)
            Slots.Appended(record.Lsn, record.Timestamp, record.Payload.Span);
        else if (record.Kind == RecordKind.Clock)
            Clocks.Add(record);
        else
            (record.Kind == RecordKind.Configuration ? Configurations : Topologies).Add(record);
    }

    public void OnCommitPromised(Lsn commit) => _promised = commit;

    public void OnCommitKnown(Lsn commit)
    {
        if (commit > CommitLsn)
            CommitThrough(commit);
    }

    public LogFloor? Begin(IOpeningProgress progress)
    {
        if (DataFileRestore.Run(this, options, progress) is not { } manifest)
        {
            Directory.Expect(HintSource?.ExpectedKeys(elsewhere: 0) ?? 0);
            return null;
        }

        Manifest = manifest;
        var path = Path.Combine(options.Log.Folder, ShardManifestFile.FileName);
        if (manifest.SessionTable(path) is { } table)
            Sessions = new ShardSessions(table);
        Slots = new ReplicationSlotHistory(manifest.SlotTable(path));
        foreach (var control in manifest.Controls)
            AddControl(control);
        CommitThrough(manifest.MergedThrough);
        return new LogFloor
        {
            Through = manifest.MergedThrough,
            Synced = manifest.RegardedCommit,
            Digest = manifest.Digest,
            LastTerm = manifest.LastTerm,
            LastTimestamp = manifest.LastTimestamp,
            Terms = manifest.Timeline(),
        };
    }

    public SegmentSummary? TryRestore(in SealedSegment segment)
    {
        var merged = Manifest?.MergedThrough ?? Lsn.None;
        if (HintSource is not { } source || (segment.Name.First <= merged && merged < segment.Name.Last))
        {
            _hintMissing = true;
            return null;
        }

        Feeder?.Flush();
        source.KeysAfter = merged;
        var summary =
            HintRestore.Run(this, source, options.Log.Environment.Files, options.Log.Folder, segment, keys: segment.Name.Last > merged);
        if (summary is null)
            _hintMissing = true;
        else if (!_hintMissing)
            HintedThrough = segment.Name.Last;
        return summary;
    }

    /// <summary>The location of the operation that starts <paramref name="offset"/> bytes into its record.</summary>
    public static ValueLocation Locate(RecordLocation record, int offset, int length, bool hasExpiry, byte tag) =>
        new(checked((uint)record.Segment), checked((uint)(record.Offset + offset)), length, hasExpiry, tag);

    public void CommitThrough(Lsn commit)
    {
        CacheWrittenStrings();
        // Published first: a reader that sees a directory change must find its record at or below this LSN.
        Volatile.Write(ref _committing, commit.Value);
        if (Overlay.Operations > 0)
            Feeder?.Flush();
        Overlay.CommitThrough(commit, Directory);
        Sessions.CommitThrough(commit);
        Configurations.CommitThrough(commit);
        Topologies.CommitThrough(commit);
        Clocks.CommitThrough(commit);
        Slots.CommitThrough(commit);
        // Published last: a reader that sees the new commit LSN must find its records in the directory.
        Volatile.Write(ref _commit, commit.Value);
    }

    public void TruncateAfter(Lsn keep)
    {
        Overlay.TruncateAfter(keep);
        Sessions.TruncateAfter(keep);
        Configurations.TruncateAfter(keep);
        Topologies.TruncateAfter(keep);
        Clocks.TruncateAfter(keep);
        Slots.TruncateAfter(keep);
        Quiet.TruncateAfter(keep);
    }

    public void Dispose()
    {
        Names.Close();
        Directory.Dispose();
        DataFiles.Close();
    }

    private void CacheWrittenStrings() => _cacheGrowth += _written?.MoveToCache(CacheGrowthLeft) ?? 0;

    private void Feed(DirectoryFeeder feeder, in RecordView record, RecordLocation location)
    {
        var file = checked((uint)location.Segment);
        if (record.Kind == RecordKind.FlushKeys)
        {
            feeder.Add(file, DirectoryOperation.Clear());
            return;
        }

        for (var offset = 0; offset < record.Payload.Length;)
        {
            KeyOperationView.TryParse(record.Payload[offset..], out var operation);
            var hash = Hash(operation.Key);
            if (operation.Kind == KeyOperationKind.Put)
            {
                var place = checked((uint)(location.Offset + record.PayloadOffset + offset));
                feeder.Add(
                    file, DirectoryOperation.Put(hash, place, operation.Length, operation.HasExpiry, operation.ExpiresAt, operation.Tag));
            }
            else
            {
                feeder.Add(file, DirectoryOperation.Remove(hash));
            }

            offset += operation.Length;
        }
    }

    private void AddOperations(in RecordView record, RecordLocation location)
    {
        var payload = record.Payload;
        var recordBytes = record.Length;
        for (var offset = 0; offset < payload.Length;)
        {
            KeyOperationView.TryParse(payload[offset..], out var operation);
            var hash = Hash(operation.Key);
            if (operation.Kind == KeyOperationKind.Put)
            {
                var place = Locate(location, record.PayloadOffset + offset, operation.Length, operation.HasExpiry, operation.Tag);
                Overlay.AddPut(hash, record.Lsn, place, recordBytes, operation.ExpiresAt);
            }
            else
            {
                Overlay.AddDelete(hash, record.Lsn, recordBytes);
            }

            recordBytes = 0;
            offset += operation.Length;
        }
    }
}
