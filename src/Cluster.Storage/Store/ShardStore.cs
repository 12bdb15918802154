using System.Buffers;
using Cluster.Platform.Memory;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Integrity.Scrubbing;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Hints;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Pending;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Log;
using Cluster.Storage.Log.Recovery;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;
using Cluster.Storage.Snapshots;
using Cluster.Storage.State;
using Cluster.Storage.Threading;
using Cluster.Storage.Time;

namespace Cluster.Storage.Store;

/// <summary>
/// One shard on disk: its log, the directory of committed keys and the overlay of uncommitted records. One owner (the shard's actor)
/// appends, commits and truncates. Any thread may read committed data.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Every record up to <see cref="LastLsn"/> has been applied to the key state exactly once, in LSN order. The directory holds those up
///   to <see cref="CommitLsn"/>, the overlay the rest.
/// I2 The commit LSN never decreases while the store is open, and no truncation goes below it: clients have seen those records.
/// I3 A location points into a log segment or, once a merge has moved the value, into a data file.
/// After a crash the directory is rebuilt up to the commit LSN that the log proves. Later records are pending again.
/// </remarks>
internal sealed class ShardStore : IDisposable
{
    /// <summary>
    /// A follower accepts this multiple of the limits on pending records. A new leader can commit its inherited tail only together with the
    /// no-op that follows it, so a follower needs room for the whole tail. That tail may exceed the plain limit: after a restart, records
    /// whose commit the log had not yet stored are pending again.
    /// </summary>
    public const int FollowerShare = 8;

    // A commit must stay cheap: about 50 µs of work with a cold directory.
    private const int RelocationsPerCommit = 256;

    private const int RelocationsPerCall = 2048;

    private readonly ShardStoreOptions _options;
    private readonly KeyState _state;
    private readonly ValueFiles _files;
    private readonly HintBuilder? _hints;
    private readonly MergeWorker? _merge;
    private readonly KeyCharge _keyCharge;
    private readonly LogRest _rest;
    private readonly ShardScrubber? _scrubber;
    private readonly CloseOnce _closing = new();
    private volatile bool _truncating;
    private Lsn _keep;
    private long _checksumBytes;
    private bool _disposed;

    internal ShardStore(ShardStoreOptions options, ShardLog log, KeyState state)
    {
        _options = options;
        Log = log;
        _state = state;
        Databases = new DatabaseTable(state);
        Databases.Retired.DropAllKeys();
        Settled = new SettledKeys(state);
        _keyCharge = new KeyCharge(options.Memory);
        ChargeFiles();
        _files = new ValueFiles(log, state.DataFiles);
        _rest = new LogRest(options.Log.Environment.Time);
        _merge = options.Merge.Enabled ? new MergeWorker(options, log, state, _rest) : null;
        _hints = options.Hints ? new HintBuilder(options, log, state.Directory, _merge, state.HintedThrough) : null;
        if (options.Log.Environment.Scrub is { } scrub)
            _scrubber = new ShardScrubber(options.Log, scrub, new(log, state, _hints, _merge));
        Meter = new DataMeter(state, Databases);
        Repair = new StoreRepair(options.Log, log, state);
        Appender = new RecordAppender(this, options, log, state, _keyCharge);
        _hints?.Offer(state.CommitLsn);
        _merge?.Offer(state.CommitLsn);
    }

    public ShardLog Log { get; }

    internal RecordAppender Appender { get; }

    internal bool IsTruncating => _truncating;

    internal StoreRepair Repair { get; }

    internal KeyDirectory Directory => _state.Directory;

    internal DataMeter Meter { get; }

    internal DatabaseTable Databases { get; }

    internal SettledKeys Settled { get; }

    internal PendingOverlay Pending => _state.Overlay;

    /// <inheritdoc cref="PendingOverlay.ReadSets"/>
    internal List<ReadSet> ReadSets => _state.Overlay.ReadSets;

    public LogRecoveryResult Recovery => Log.Recovery;

    public Lsn FirstLsn => Log.FirstLsn;

    public Lsn LastLsn => Log.LastLsn;

    public Term LastTerm => Log.LastTerm;

    public Lsn FlushedLsn => Log.FlushedLsn;

    public ulong Digest => Log.Digest;

    public TermTable Terms => Log.Terms;

    /// <summary>Everything up to here is in the key directory and visible to committed reads. Any thread.</summary>
    public Lsn CommitLsn => _state.CommitLsn;

    /// <inheritdoc cref="KeyState.Committing"/>
    internal Lsn Committing => _state.Committing;

    /// <summary>The number of committed keys in all spaces. Any thread.</summary>
    public long Count => _state.Directory.Count + _state.Directory.SumOfSpaces(static space => space.Count);

    /// <summary>The number of committed keys with an expiry time. Any thread.</summary>
    public long ExpiringCount => _state.Directory.ExpiringCount + _state.Directory.SumOfSpaces(static space => space.ExpiringCount);

    /// <summary>When the first committed key expires, in µs since 1970; null if none does. Owner only.</summary>
    public long? EarliestExpiry => _state.Directory.Spaces.ToArray().Min(static space => space.EarliestExpiry);

    /// <summary>The committed keys of each space that ever had one. Any thread.</summary>
    internal ReadOnlySpan<KeyDirectory> Spaces => _state.Directory.Spaces;

    /// <summary>The newest pending record that changes keys, none if all such records are committed. Owner only.</summary>
    public Lsn LastPendingLsn => _state.Overlay.LastLsn;

    /// <summary>The size of the pending records that change keys. Owner only.</summary>
    public long PendingBytes => _state.Overlay.Bytes;

    /// <summary>Changes whenever a record that changes keys is appended. Owner only.</summary>
    public long KeysVersion => _state.Overlay.Version;

    /// <summary>The number of committed pages (<see cref="PageKey"/>). Any thread.</summary>
    public long PageCount => _state.Directory.PageCount;

    /// <summary>False if there is no page, committed or pending. Owner only.</summary>
    public bool MayHavePages => _state.Overlay.HasHadPages || PageCount > 0;

    /// <summary>The number of committed garbage markers (<see cref="PageKey.MarkerOf"/>). Any thread.</summary>
    public long MarkerCount => _state.Directory.Markers?.Count ?? 0;

    /// <summary>Unmanaged memory of the key directory, in bytes. Owner only.</summary>
    public long DirectoryBytes => _state.Directory.AllocatedBytes;

    internal MemoryBudget Memory => _options.Memory;

    /// <summary>What the committed keys and the checksums of the files take of <see cref="Memory"/>. Any thread.</summary>
    public long KeyBytes => _keyCharge.Bytes;

    /// <summary>The newest configuration in the log, committed or not (R9); null if there is none. Owner only.</summary>
    public ControlRecord? LastConfiguration => _state.Configurations.Last;

    public ControlRecord? CommittedConfiguration => _state.Configurations.Committed;

    /// <summary>The newest topology in the log, committed or not; null if there is none. Owner only.</summary>
    public ControlRecord? LastTopology => _state.Topologies.Last;

    public ControlRecord? CommittedTopology => _state.Topologies.Committed;

    /// <summary>Whether a committed page has an expiry time.</summary>
    internal bool HasTimers => _state.Directory.Pages?.ExpiringCount > 0;

    /// <summary>
    /// Identifies the scan order. Each process hashes with its own secret, so a cursor from another epoch is meaningless and its scan
    /// restarts. The scan may then return a key twice, but it never misses a key that exists throughout. Any thread.
    /// </summary>
    public ulong ScanEpoch => _state.Hash("the order of scans"u8).High;

    /// <summary>
    /// The committed session table and its pending changes. A leader consults it before appending; only the store changes it.
    /// </summary>
    public ShardSessions Sessions => _state.Sessions;

    /// <summary>The commit or flush backlog of a healthy log is near its limit, so writes may soon be rejected. Owner only.</summary>
    public bool IsCongested => (_state.Overlay.IsNearlyFull || Log.IsNearlyFull) && Log is { Failure: null, Stall: null };

    /// <summary>The newest clock record in the log, committed or not; null if there is none.</summary>
    public ClockRecord? LastClock => _state.Clocks.Last is { } last ? ClockRecord.Of(last) : null;

    /// <summary>The offset in µs that makes a timestamp at the end of the log comparable with expiry times.</summary>
    public long ExpiryOffset => _state.ExpiryOffset;

    /// <summary>The committed and pending slot tables. Owner only, except for the committed table and the floor.</summary>
    public ReplicationSlotHistory ReplicationSlots => _state.Slots;

    /// <summary>Describes the merged prefix of the log; null if nothing has been merged. Any thread.</summary>
    public ShardManifest? Manifest => _state.Manifest;

    /// <summary>Any thread. The cost is linear in the number of files.</summary>
    public MergeStatus MergeStatus => _merge?.Status() ?? default;

    /// <summary>Only a new segment lets a merge free the garbage at the end of the log, and space is short or the log rests.</summary>
    internal bool NeedsNewSegment => !_truncating && Log.Stall is null && _merge?.HasGarbageAtEnd == true;

    /// <summary>The end of the newest damaged segment, if slots retain it.</summary>
    internal Lsn? RetainedDamage => _merge?.RetainedDamage;

    /// <summary>Recovers or creates the shard. Blocks on the disk, so never call it on a dispatcher.</summary>
    public static ShardStore Open(ShardStoreOptions options) => StoreRecovery.Open(options);

    /// <summary>The number of committed keys in one space. Any thread.</summary>
    internal long CountIn(int space) => _state.Directory.Space(space)?.Count ?? 0;

    /// <summary>
    /// The key count including pending records; depends on <see cref="LastPendingLsn"/>. Visits every pending operation. Owner only.
    /// </summary>
    public long CountWithPending(int space = 0) => _state.Overlay.CountWith(_state.Directory, space);

    /// <summary>A key's identity inside this store. Any thread.</summary>
    public KeyHash HashOf(ReadOnlySpan<byte> key) => _state.Hash(key);

    /// <summary>The newest state of a key, pending records included. Owner only; never touches the disk.</summary>
    public KeyLookup Find(ReadOnlySpan<byte> key) => _state.Find(HashOf(key));

    /// <inheritdoc cref="Find(ReadOnlySpan{byte})"/>
    public KeyLookup Find(in KeyHash hash) => _state.Find(hash);

    internal void SetPendingHeat(in KeyHash hash, KeyHeat heat) => _state.Overlay.SetMark(hash, Directory.Access.MarkOf(heat));

    /// <summary>The committed state of a key. Any thread; never touches the disk.</summary>
    public KeyLookup FindCommitted(ReadOnlySpan<byte> key) => _state.FindCommitted(HashOf(key));

    /// <inheritdoc cref="FindCommitted(ReadOnlySpan{byte})"/>
    public KeyLookup FindCommitted(in KeyHash hash) => _state.FindCommitted(hash);

    /// <summary>
    /// Adds committed keys that have expired at <paramref name="now"/> (µs since 1970) to <paramref name="found"/>, earliest first. Skips
    /// keys that a pending record changes or deletes. Visits up to <paramref name="max"/> keys and advances the cursor, which wraps around
    /// at the end. The leader appends a delete for each key that <see cref="Find(ReadOnlySpan{byte})"/> still reports as expired: the clock
    /// alone deletes nothing (S11). Owner only; no disk access.
    /// </summary>
    public void NextExpired(long now, int max, ref ExpiryCursor cursor, List<ExpiredKey> found) =>
        _state.NextExpired(now, max, ref cursor, found);

    /// <summary>Adds the committed pages whose time has come, earliest first. Owner only.</summary>
    internal void NextTimers(long now, int max, ref ExpiryCursor cursor, List<ExpiredKey> found) =>
        _state.Directory.Pages?.NextExpired(now, max, ref cursor, found);

    /// <summary>
    /// Copies as much of the value as fits in <paramref name="value"/>, if it is still in memory. Checks expiry if <paramref name="now"/>
    /// (µs since 1970) is given. Never blocks. Any thread.
    /// </summary>
    public ValueReadOutcome ReadFromMemory(ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long now = 0) =>
        ValueReader.Read(_files, location, key, value, now, mayBlock: false);

    /// <summary>
    /// Like <see cref="ReadFromMemory"/>, but falls back to the file. With a <paramref name="pin"/> the value is gone only if it was
    /// uncommitted and has been truncated. Blocks. Any thread.
    /// </summary>
    public ValueReadOutcome ReadFromDisk(
        ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long now = 0, ValuePin? pin = null) =>
        ValueReader.Read(_files, location, key, value, now, mayBlock: true, pin);

    /// <summary>
    /// Pins the file that holds a value, so that the value stays readable even if the key changes. Returns null if the location is gone,
    /// which cannot happen directly after a lookup by the owner. Never blocks. Any thread.
    /// </summary>
    public ValuePin? Pin(ValueLocation location) => _files.TryPin(location);

    /// <inheritdoc cref="ValuePin.Prefetch"/>
    internal void Prefetch(ValueLocation location)
    {
        using var pin = Pin(location);
        pin?.Prefetch(location);
    }

    /// <summary>
    /// Copies as much of the value as fits, starting at <paramref name="offset"/>, without reading the rest. The outcomes are those of
    /// <see cref="ReadFromMemory"/>. Never blocks. Any thread.
    /// </summary>
    public ValueReadOutcome ReadRangeFromMemory(
        ValueLocation location, ReadOnlySpan<byte> key, int offset, Span<byte> part, out int copied, long now = 0) =>
        ValueReader.ReadRange(_files, location, key, offset, part, out copied, now, mayBlock: false);

    /// <summary>
    /// Like <see cref="ReadRangeFromMemory"/>, but falls back to the file as <see cref="ReadFromDisk"/> does. Blocks. Any thread.
    /// </summary>
    public ValueReadOutcome ReadRangeFromDisk(
        ValueLocation location, ReadOnlySpan<byte> key, int offset, Span<byte> part, out int copied, long now = 0, ValuePin? pin = null) =>
        ValueReader.ReadRange(_files, location, key, offset, part, out copied, now, mayBlock: true, pin);

    /// <summary>
    /// Scans the committed keys in an order that is stable under growth; see <see cref="KeyDirectory.Scan"/>. Read their names with
    /// <see cref="ReadKey"/>. A cursor is valid for one <see cref="ScanEpoch"/>. Any thread; no disk access.
    /// </summary>
    public ulong ScanCommitted(ulong cursor, int count, List<ValueLocation> found, int space = 0) =>
        _state.Directory.Space(space)?.Scan(cursor, count, found) ?? 0;

    /// <summary>Like <see cref="ScanCommitted"/>, for one bucket of the system keys.</summary>
    internal ulong ScanSystemKeys(ulong cursor, List<ValueLocation> found) => _state.Directory.SystemKeys?.Scan(cursor, 0, found) ?? 0;

    /// <summary>Like <see cref="ScanCommitted"/>, for the garbage markers.</summary>
    public ulong ScanMarkers(ulong cursor, int count, List<ValueLocation> found) =>
        _state.Directory.Markers?.Scan(cursor, count, found) ?? 0;

    /// <summary>
    /// Copies as much of a scanned key as fits in <paramref name="key"/>. Returns Gone if it has since been truncated or released. If
    /// <paramref name="now"/> is given, an expired key is reported as such but still copied. Blocks. Any thread.
    /// </summary>
    public ValueReadOutcome ReadKey(ValueLocation location, Span<byte> key, out int keyLength, long now = 0) =>
        ValueReader.ReadKey(_files, location, key, out keyLength, now, mayBlock: true);

    /// <summary>Like <see cref="ReadKey"/>, but returns NotInMemory instead of waiting for the disk. Any thread.</summary>
    public ValueReadOutcome ReadKeyFromMemory(ValueLocation location, Span<byte> key, out int keyLength, long now = 0) =>
        ValueReader.ReadKey(_files, location, key, out keyLength, now, mayBlock: false);

    /// <summary>Returns a reader of the committed records that follow <paramref name="after"/>. The reader blocks on the disk.</summary>
    public CommittedRecordReader ReadCommitted(Lsn after) => new(this, after);

    /// <summary>Wakes the writer after a burst of appends.</summary>
    public void RequestFlush() => Log.RequestFlush();

    /// <summary>
    /// Makes the records up to <paramref name="commit"/> visible to committed reads, in LSN order. Owner only. A lower LSN than
    /// before changes nothing.
    /// </summary>
    public void AdvanceCommit(Lsn commit)
    {
        Invariant.Check(commit <= (_truncating ? _keep : LastLsn), "only appended records can be committed");
        if (commit <= CommitLsn)
            return;
        _state.CommitThrough(commit);
        _keyCharge.Set(_state.Directory.BudgetedBytes + _checksumBytes);
        Log.SetCommitLsn(commit);
        _hints?.Offer(commit);
        if (_merge is { } merge)
        {
            merge.Offer(commit);
            merge.Apply(RelocationsPerCommit);
        }
    }

    /// <summary>
    /// Truncates the log after <paramref name="keep"/>, which must not be below the commit LSN. Lookups reflect this immediately.
    /// <paramref name="done"/> runs on a writer thread, or inline if there is nothing to remove. Until then nothing may be appended, and
    /// <see cref="LastLsn"/>, <see cref="LastTerm"/>, <see cref="Digest"/> and <see cref="Terms"/> are undefined. After a failure the store
    /// must be reopened. Owner only.
    /// </summary>
    public void TruncateAfter(Lsn keep, Action<Exception?> done)
    {
        Invariant.Check(!_truncating, "one truncation at a time");
        Invariant.Check(keep >= CommitLsn, "I2: no truncation below the commit LSN");
        _keep = keep;
        _truncating = true;
        _state.TruncateAfter(keep);
        Meter.Reset();
        try
        {
            Log.TruncateAfter(keep, failure =>
            {
                _truncating = false;
                done(failure);
            }, () => _state.Manifest?.LastTimestamp ?? 0);
        }
        catch
        {
            _truncating = false;
            throw;
        }
    }

    /// <summary>
    /// Frees memory that readers have left and applies the new locations of merged values, a bounded amount per call. The owner calls it
    /// periodically. Returns true if work remains.
    /// </summary>
    public bool ReclaimMemory()
    {
        _state.Directory.Reclaim(tableBuckets: 1024);
        _state.Names.DropUnsuited(_state.Directory);
        _rest.Observe(Log.WrittenBytes);
        ChargeFiles();
        return _merge?.Apply(RelocationsPerCall) == true || _state.Directory.HasClearedTables || Databases.Retired.DropSomeKeys()
            || (_rest.IsResting && _state.Directory.Pack(Memory));
    }

    /// <summary>
    /// Stops merging, flushes and closes the log, then calls <paramref name="done"/> on a writer thread. Repeated calls get the same
    /// outcome, immediately if the store is already closed. Dispose the store afterwards.
    /// </summary>
    public void Close(Action<Exception?> done)
    {
        if (!_closing.Begins(done))
            return;
        _scrubber?.Stop();
        _merge?.Stop();
        if (_hints is { } hints)
            hints.Stop(CloseAfterMerge);
        else
            CloseAfterMerge();

        void CloseAfterMerge()
        {
            if (_merge is { } merge)
                merge.Stop(() => Log.Close(_closing.End));
            else
                Log.Close(_closing.End);
        }
    }

    /// <summary>Frees the unmanaged memory. Call it after <see cref="Close"/>, or alone to model a crash. Later lookups throw.</summary>
    public void Dispose()
    {
        if (_disposed)
            return;
        _disposed = true;
        _keyCharge.Set(0);
        _hints?.Stop();
        _scrubber?.Stop();
        _merge?.Stop();
        _state.Dispose();
    }

    /// <summary>Appends the write of one key; <paramref name="expiresAt"/> in µs since 1970, 0 for never.</summary>
    public AppendResult AppendPut(
        Term term, long timestamp, scoped in SessionWrite session, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long expiresAt = 0,
        byte tag = 0) => Appender.AppendPut(term, timestamp, session, key, value, expiresAt, tag);

    public AppendResult AppendDelete(
        Term term, long timestamp, scoped in SessionWrite session, ReadOnlySpan<byte> key) =>
        Appender.AppendDelete(term, timestamp, session, key);

    /// <summary>Appends several operations as one atomic record; keys and values are ranges of <paramref name="source"/>.</summary>
    /// <param name="hashes">Those of the operations' keys, if the caller has them.</param>
    public AppendResult AppendKeys(
        Term term, long timestamp, scoped in SessionWrite session,
        ReadOnlySpan<byte> source, ReadOnlySpan<KeyOperation> operations, ReadOnlySpan<KeyHash> hashes = default) =>
        Appender.AppendKeys(term, timestamp, session, source, operations, hashes, tail: default);

    /// <summary>Empties the shard: one record, whatever the number of keys.</summary>
    public AppendResult AppendFlushKeys(Term term, long timestamp, scoped in SessionWrite session) =>
        Appender.AppendFlushKeys(term, timestamp, session);

    /// <summary>Records the reply to a write that changed nothing, as a stamped no-op, so that its sequence number is in the log.</summary>
    public AppendResult AppendReply(Term term, long timestamp, scoped in SessionWrite write) =>
        Appender.AppendReply(term, timestamp, write);

    /// <summary>Control records are never rejected for lack of room. Throws if the log has failed.</summary>
    public Lsn AppendNoOp(Term term, long timestamp) => Appender.AppendControl(RecordKind.NoOp, term, timestamp, default, out _);

    public Lsn AppendTime(Term term, long timestamp) => Appender.AppendTime(term, timestamp);

    public Lsn AppendConfiguration(Term term, long timestamp, ReadOnlySpan<byte> payload) =>
        Appender.AppendConfiguration(term, timestamp, payload);

    public Lsn AppendTopology(Term term, long timestamp, ReadOnlySpan<byte> payload) => Appender.AppendTopology(term, timestamp, payload);

    /// <summary>
    /// Appends a leader's records atomically. Throws <see cref="InvalidRecordException"/> if they are malformed or do not continue the log,
    /// and <see cref="DigestMismatchException"/> if the logs differ. Retry a rejected append (PendingFull, LogFull, DiskFull, Failed) after
    /// a commit or a flush.
    /// </summary>
    public AppendResult AppendEncoded(ReadOnlySpan<byte> records, ulong? expectedDigest) => Appender.AppendEncoded(records, expectedDigest);

    /// <summary>
    /// Like <see cref="AppendEncoded"/>, for a record received in chunks. The caller still owns a record that was not appended.
    /// </summary>
    public AppendResult AppendPrepared(PreparedRecord prepared, ulong? expectedDigest) => Appender.AppendPrepared(prepared, expectedDigest);

    /// <summary>The timestamp of a record that is appended now: the time of day, as of the newest clock record.</summary>
    public long Stamp(HybridClock clock) => clock.Next() - ExpiryOffset;

    /// <summary>
    /// Whether the log's timestamps are too far in the future to be explained by skew. Each of two leaders may be off by the permitted
    /// skew, and its records may run ahead of it by as much again.
    /// </summary>
    public bool IsAheadOf(HybridClock clock, long now) => Log.LastTimestamp + ExpiryOffset - now > 4 * clock.SkewMax;

    /// <summary>The timestamp is written as given, even if it is below that of the record before.</summary>
    public Lsn AppendClock(Term term, long timestamp, ClockRecord clock) => Appender.AppendClock(term, timestamp, clock);

    /// <summary>
    /// Appends slot operations as one record. A new slot retains log immediately; all other operations take effect on commit. Like all
    /// control records it is never rejected for lack of room. Throws if the log has failed.
    /// </summary>
    public Lsn AppendSlots(Term term, long timestamp, ReadOnlySpan<SlotOperation> operations) =>
        Appender.AppendSlots(term, timestamp, operations);

    /// <summary>Whether the range is known to hold only slot advances and time records. Owner only.</summary>
    public bool IsQuiet(Lsn first, Lsn last) => _state.Quiet.AreAll(first, last);

    /// <summary>
    /// The segment bytes retained by a reader that needs <paramref name="lsn"/> and all later records. Excludes the newest segment, which
    /// is always kept. Any thread.
    /// </summary>
    public long LogBytesFrom(Lsn lsn)
    {
        long bytes = 0;
        var segments = Log.Segments;
        for (var i = segments.Length - 2; i >= 0 && segments[i].Last >= lsn; i--)
            bytes += segments[i].WrittenBytes;
        return bytes;
    }

    /// <summary>
    /// Whether a segment ends at or after <paramref name="from"/> and before <paramref name="to"/>, so that advancing a slot over that
    /// range frees it. Any thread.
    /// </summary>
    public bool EndsSegmentWithin(Lsn from, Lsn to)
    {
        foreach (var segment in Log.Segments)
        {
            if (segment.IsSealed && segment.Last >= from)
                return segment.Last < to;
        }

        return false;
    }

    /// <summary>Like <see cref="ReadFromMemory"/>. A span of exactly the value's length is read through the cache. Any thread.</summary>
    /// <param name="isNewest">The caller is the owner, and has the location from <see cref="Find(in KeyHash)"/>.</param>
    public ValueReadOutcome ReadWholeFromMemory(
        in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, bool isNewest = false) =>
        ReadThroughCache(hash, location, key, value, isNewest ? _state.CacheGeneration : 0, mayBlock: false, pin: null);

    /// <summary>
    /// Like <see cref="ReadFromDisk"/>, through the cache as <see cref="ReadWholeFromMemory"/>. Only this fills the cache on a file system
    /// that cannot read without blocking. Any thread.
    /// </summary>
    internal ValueReadOutcome ReadWholeFromDisk(ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, ValuePin? pin = null) =>
        ReadThroughCache(HashOf(key), location, key, value, generation: 0, mayBlock: true, pin);

    /// <summary>
    /// Appends the newest value of a page without a lookup, if the cache has it (S26). The value may be pending. Owner only.
    /// </summary>
    public bool TryReadCachedPage(in KeyHash hash, ReadOnlySpan<byte> key, IBufferWriter<byte> to) =>
        hash.IsPage && _state.Cache is { } cache && cache.TryReadNewest(_state.NumberInCache, hash, key, _state.CacheGeneration, to);

    /// <summary>
    /// Returns about <paramref name="count"/> keys, starting at a scan position. A page that includes pending records depends on
    /// <see cref="LastPendingLsn"/> and visits every pending operation, and only the owner may take it. No disk access.
    /// </summary>
    /// <param name="step">A power of two. Pages begin and end at its multiples.</param>
    public ScanPage TakeScanPage(uint from, int count, bool withPending, uint step = 1, int space = 0) =>
        ScanPage.Take(_state, _files, from, count, withPending, step, space);

    /// <summary>
    /// Retains the records from <paramref name="floor"/> on for replicas, replication slots and the archive (S10). Earlier records may be
    /// merged once they are committed and flushed; their segments are then unlinked. Nothing is merged before the first call. The floor may
    /// decrease, but released records do not come back: see <see cref="FirstLsn"/>. Any thread.
    /// </summary>
    public void ReleaseBelow(Lsn floor) => _merge?.SetFloor(floor);

    /// <summary>
    /// The first LSN of the newest segments that fit in <paramref name="bytes"/>. Always covers the newest segment. Any thread.
    /// </summary>
    public Lsn FirstWithin(long bytes)
    {
        var segments = Log.Segments;
        var first = LastLsn.Next;
        for (var i = segments.Length - 1; i >= 0 && (i == segments.Length - 1 || segments[i].WrittenBytes <= bytes); i--)
        {
            first = segments[i].First;
            bytes -= segments[i].WrittenBytes;
        }

        return first;
    }

    /// <summary>
    /// Call it now and then while files are damaged. It hastens the scrub, and the merge that replaces what cannot be mended. Returns true
    /// if that merge waits for the log's next record, which an idle leader must then append. Owner only.
    /// </summary>
    public bool TendDamage()
    {
        _scrubber?.Hasten();
        Databases.Retired.DropSomeKeys(); // A parked shard does not call ReclaimMemory.
        return !_truncating && _merge?.PrepareRewrite() == true;
    }

    /// <summary>
    /// Begins a snapshot of the records that are committed and durable here. Its files and the log after it are pinned from now on.
    /// Appends, commits, truncations, releases and merges continue. Complete the result on a worker, or dispose it. Owner only; no disk
    /// access; linear in the number of files.
    /// </summary>
    public SnapshotStart BeginSnapshot(SnapshotOptions? options = null)
    {
        Invariant.Check(!_truncating, "no snapshot begins during a truncation");
        return new SnapshotStart(_options.Log, Log, _state, options ?? new SnapshotOptions());
    }

    private void ChargeFiles()
    {
        var bytes = Log.Segments.Sum(static segment => segment.WrittenBytes) + _state.DataFiles.Current.Sum(static file => file.Info.Bytes);
        _checksumBytes = bytes / CheckedFile.BytesPerMemoryByte;
        _keyCharge.Set(_state.Directory.BudgetedBytes + _checksumBytes);
    }

    private ValueReadOutcome ReadThroughCache(
        in KeyHash hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long generation, bool mayBlock, ValuePin? pin)
    {
        var cache = value.Length == location.ValueLength(key.Length) ? _state.Cache : null;
        if (cache?.TryRead(_state.NumberInCache, hash, location, key, value, generation) == true)
            return ValueReadOutcome.Copied;
        var outcome = ValueReader.Read(_files, location, key, value, now: 0, mayBlock, pin);
        if (outcome == ValueReadOutcome.Copied)
            cache?.Put(_state.NumberInCache, hash, location, key, value, generation);
        return outcome;
    }
}
