using Cluster.Archive.Retention;
using Cluster.ObjectStores.Age;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Snapshots;

namespace Cluster.Archive.Upload;

/// <summary>
/// Archives the shards that a node leads. The caller sets them with <see cref="Lead"/> and runs the rounds on threads that may block.
/// Rounds of different kinds may run concurrently; rounds of one kind are serialized. A failed round throws a
/// <see cref="StorageException"/> and should be retried later. The retry redoes the unfinished work and skips nothing. Meanwhile the status
/// shows the lag.
/// </summary>
internal sealed class NodeArchiver : IAsyncDisposable
{
    private readonly ArchiverOptions _options;
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _opening = new(1);
    private readonly SemaphoreSlim _tailRound = new(1);
    private readonly SemaphoreSlim _segmentRound = new(1);
    private readonly Dictionary<int, ArchivingShard> _led = [];
    private readonly Dictionary<int, ArchiveHead> _heads = [];
    private UploadContext? _context;
    private SideReader? _sides;
    private ArchiveInspector? _look;
    private ArchiveAudit? _audit;
    private RequestCounter? _requests;
    private TailKeeper? _keeper;
    private TailUploader? _tails;
    private SegmentUploader? _segments;
    private RetentionRunner? _clearing;
    private ArchiveLease? _lease;
    private LeaseOutcome _leaseOutcome = LeaseOutcome.Waiting;

    public NodeArchiver(ArchiverOptions options) => (_options, Checks) = (options, new CheckHistory(options.Retries.Time));

    internal bool Encrypts => _options.Recipients.Count > 0;

    public ArchiveCounters Counters { get; } = new();

    /// <summary>For display; null until the store has been reached.</summary>
    public string? Address => _context?.Store.Address;

    /// <summary>Null until an upload was long enough to measure.</summary>
    public long? UploadBytesPerSecond => _context?.Store.UploadBytesPerSecond;

    /// <summary>One warning per guarantee that the store lacks. Available once the store has been reached.</summary>
    public IReadOnlyList<string> MissingProtections => _context?.Store.Protections.Missing ?? [];

    /// <summary>False until the store has been reached.</summary>
    public bool IsDeniedDeletes => _context?.Store.Protections.DeniesDeletes == true;

    /// <summary>The lease is held, or the store does not support leases.</summary>
    public bool MayUpload => _leaseOutcome == LeaseOutcome.NotPossible || _lease?.IsHeld == true;

    /// <summary>
    /// Another process holds this node's lease: one that runs on a copy of the folder or, for up to half a minute, its predecessor.
    /// </summary>
    public bool IsExcluded => !MayUpload && _leaseOutcome is LeaseOutcome.Others or LeaseOutcome.Waiting && _lease is not null;

    internal bool HoldsLease => _lease?.IsHeld == true;

    /// <summary>The result of <see cref="CheckArchivedAsync"/>. Any thread.</summary>
    internal Restorability? LastCheck { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    internal CheckHistory Checks { get; }

    /// <summary>Since the store was reached.</summary>
    internal StoreRequests Requests => _requests?.Total ?? default;

    /// <summary>The part of those downloads that was for verifications.</summary>
    internal long VerifiedBytes => _audit?.HashedBytes ?? 0;

    /// <summary>The cluster's map for its description; null until the first move. Any thread.</summary>
    internal MoveHistory? History { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The newest move that the archive was seen to describe. Any thread.</summary>
    internal int DescribedMove { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>While it is set, records that only mark time are uploaded like changes. Any thread.</summary>
    internal bool IsTimeWanted { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <inheritdoc cref="TailUploader.ChangedAt"/>
    internal long ChangedAt => _tails?.ChangedAt ?? 0;

    /// <summary>Of the shards that are being archived. Any thread; does not block.</summary>
    internal List<ArchivedTime> Times => Archiving().ConvertAll(static shard => shard.Time);

    /// <summary>The clock that dates its objects, µs since 1970.</summary>
    public long Now => (_options.Retries.Time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;

    /// <summary>Replaces the set of shards that this node leads. Any thread; does not block.</summary>
    public void Lead(IReadOnlyList<ArchiveSource> sources)
    {
        lock (_lock)
        {
            foreach (var (shard, led) in _led)
            {
                if (!sources.Contains(led.Source))
                    _led.Remove(shard);
            }

            foreach (var source in sources)
                _led.TryAdd(source.Shard, new ArchivingShard(source));
        }
    }

    /// <summary>
    /// Acquires or renews the node's lease and stores the shards' progress in it. Call it every ten seconds. Nothing is uploaded before the
    /// first call.
    /// </summary>
    public async Task RenewLeaseAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation).ConfigureAwait(false);
        var rests = KeepRests(_lease!);
        _leaseOutcome = await _lease!.RenewAsync(Heads(), cancellation).ConfigureAwait(false);
        if (_leaseOutcome == LeaseOutcome.Held)
            rests.ForEach(static stored => stored.Shard.RestStored(stored.Value));
    }

    /// <summary>Sends a request with the credentials in force. If they are new, that opens and probes the store again.</summary>
    internal async Task ReachAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation).ConfigureAwait(false);
        await _context!.Store.FindAsync(_context.Root.Path + ArchiveNames.Lease(_context.Node), cancellation).ConfigureAwait(false);
    }

    /// <summary>Finds the resume position of newly led shards.</summary>
    public async Task TakeOverAsync(CancellationToken cancellation)
    {
        var fresh =
            Select(static led => led.Found is null && led.Progress is null).Where(static led => led.Source.KnowsAllCommitted).ToList();
        if (fresh.Count == 0)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        var tails = await _look!.TailsAsync(cancellation).ConfigureAwait(false);
        foreach (var led in fresh)
            await _look.BeginAsync(led, tails, () => HeadOf(led), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Checks what the archive can restore, and repairs what it can of the led shards. <see cref="TakeLosses"/> returns the records that
    /// were missing. Call it every few minutes.
    /// </summary>
    public async Task CheckArchivedAsync(CancellationToken cancellation)
    {
        var shards = Select(static led => led.Progress is not null).ConvertAll(led => (Shard: led, Head: HeadOf(led)));
        await OpenAsync(cancellation).ConfigureAwait(false);
        var found = LastCheck = await _audit!.CheckAsync(Now, cancellation).ConfigureAwait(false);
        List<ArchiveObject>? tails = null;
        foreach (var (led, head) in shards)
        {
            lock (_lock)
                led.Healing = !found.Spoiled.Contains(led.Source.Shard) ? Healing.None
                    : led.Healing == Healing.None ? Healing.Wanted : led.Healing;
            if (found.Ends.GetValueOrDefault((led.Source.Shard, led.Source.Branch)) >= head)
                continue;
            tails ??= await _look!.TailsAsync(cancellation).ConfigureAwait(false);
            await _look!.CheckAsync(led, tails, head, cancellation).ConfigureAwait(false);
        }

        // A skip in place of a deletion would hide the damage from this check, and not from a restore.
        foreach (var name in _context!.Store.Protections.DeniesDeletes ? [] : found.Superseded)
        {
            _context.CheckLease();
            await _context.Store.DeleteAsync(_context.Root.Path + name, cancellation).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="ArchiveAudit.LearnAsync"/>
    internal async Task LearnChecksAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation).ConfigureAwait(false);
        await _audit!.LearnAsync(cancellation).ConfigureAwait(false);
    }

    /// <inheritdoc cref="ArchiveAudit.VerifyAsync"/>
    internal async Task<bool> VerifyContentsAsync(IReadOnlyList<int> shards, CancellationToken cancellation)
    {
        await OpenAsync(cancellation).ConfigureAwait(false);
        var began = Now;
        var isIntact = await _audit!.VerifyAsync(shards, cancellation).ConfigureAwait(false);
        if (isIntact)
            Checks.Verified(shards, began);
        return isIntact;
    }

    /// <summary>The archived records found missing since the last call.</summary>
    public IReadOnlyList<ArchiveLoss> TakeLosses() => _look?.TakeLosses() ?? [];

    /// <summary>Uploads the newest records. Call it twice per recovery point objective, and again immediately if it returns true.</summary>
    public async Task<bool> UploadTailsAsync(CancellationToken cancellation)
    {
        GiveUpReleased();
        var shards = Archiving();
        if (shards.Count == 0)
            return false;
        await OpenAsync(cancellation).ConfigureAwait(false);
        await _tailRound.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return await _tails!.RunAsync(shards, IsTimeWanted, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _tailRound.Release();
        }
    }

    /// <summary>Uploads sealed segments. Call it again immediately if it returns true.</summary>
    public async Task<bool> UploadSegmentsAsync(CancellationToken cancellation)
    {
        GiveUpReleased();
        Select(static led => led.Progress is not null).ForEach(led => _look!.SkipLostSegment(led));
        var shards = Archiving();
        if (shards.Count == 0)
            return false;
        await OpenAsync(cancellation).ConfigureAwait(false);
        await _segmentRound.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var before = Counters.Segments;
            var more = await _segments!.RunAsync(shards, cancellation).ConfigureAwait(false);
            if (Counters.Segments > before)
                await _keeper!.DeleteSupersededAsync(cancellation).ConfigureAwait(false);
            return more;
        }
        finally
        {
            _segmentRound.Release();
        }
    }

    /// <summary>Merges tails and deletes the superseded ones. Call it every minute.</summary>
    public async Task MergeTailsAsync(CancellationToken cancellation)
    {
        if (_keeper is null)
            return;
        await _segmentRound.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await _keeper.DeleteSupersededAsync(cancellation).ConfigureAwait(false);
            await _keeper.MergeAsync(Archiving().ToHashSet(), cancellation).ConfigureAwait(false);
            await _keeper.DeleteSupersededAsync(cancellation).ConfigureAwait(false);
            await SkipDeletedAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _segmentRound.Release();
        }
    }

    /// <summary>Uploads the cluster description if it has changed. One node is enough; concurrent calls are harmless.</summary>
    public async Task UploadClusterInfoAsync(CancellationToken cancellation)
    {
        if (_options.Info is not { } info)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        _context!.CheckLease();
        if (History is { } history)
            info = info with { ShardCount = history.Shards.Count, HashSlots = [.. history.HashSlots], History = history };
        await InfoWriter.WriteAsync(_context, _sides!, info, cancellation).ConfigureAwait(false);
    }

    /// <summary>Updates <see cref="DescribedMove"/>.</summary>
    internal async Task ReadClusterInfoAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation).ConfigureAwait(false);
        var (_, info) = await InfoWriter.NewestAsync(_context!, _sides!, cancellation).ConfigureAwait(false);
        DescribedMove = info?.History?.Newest ?? 0;
    }

    /// <summary>Serves the repair of any replica on this node. It needs no lease.</summary>
    internal async Task<RepairAnswer> AnswerAsync(int shard, RepairQuery query, SortedSet<Lsn>? lacking, TimeSpan patience)
    {
        using var timeout = new CancellationTokenSource(patience);
        await OpenAsync(timeout.Token).ConfigureAwait(false);
        var copies = new ArchivedCopies(shard, query, lacking);
        return await copies.ReadAsync(_context!, _options.Identities, timeout.Token).ConfigureAwait(false);
    }

    /// <summary>Applies the retention policy, reading all metadata objects. One node is enough; concurrent calls are harmless.</summary>
    public async Task ApplyRetentionAsync(CancellationToken cancellation)
    {
        if (_options.Retention is not { } policy)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        _context!.CheckLease();
        foreach (var kept in new[] { policy, policy with { SnapshotsMin = int.MaxValue } })
        {
            try
            {
                await _clearing!.RunAsync(kept, cancellation).ConfigureAwait(false);
                break;
            }
            catch (ObjectStoreException error) when (_context.Store.Protections.Explains(error))
            {
                // The start has warned that retention frees nothing here. A run that keeps all snapshots still gets to the left-over tails.
            }
        }

        await SkipDeletedAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>First awaits an upload that is under way, because its tail may have a lower sequence than a deleted one.</summary>
    private async Task SkipDeletedAsync(CancellationToken cancellation)
    {
        if (_context!.Store is not TailSkippingStore { Protections.DeniesDeletes: true } store)
            return;
        await _tailRound.WaitAsync(cancellation).ConfigureAwait(false);
        _tailRound.Release();
        await store.SkipDeletedAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Archives a snapshot that the shard's owner has begun. If the shard needs a new chain, it starts there.</summary>
    public async Task UploadSnapshotAsync(int shard, SnapshotStart begun, CancellationToken cancellation)
    {
        using var start = begun;
        ArchivingShard? led;
        lock (_lock)
            led = _led.GetValueOrDefault(shard);

        // Until the archive's end is known, a snapshot could leave a hole before it.
        if (led is null || led.State == ShardArchiveState.Looking)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        GiveUpReleased();
        using var lease = start.Complete();
        if (lease is null)
            return;
        var manifest = lease.Manifest;
        var end = new LogPoint(manifest.Last, manifest.Digest, manifest.LastTerm);

        // The phase at the snapshot's end is unknown if it has changed since. The next attempt ends later.
        var (committed, phase) = start.Committed;
        if (ArchivedPhase.IsPastCopy(phase) && led.Source.HasMark(end.Lsn, committed))
            return;
        var time = led.Source.TimeAfter(end.Lsn - 1) ?? Now;
        await LeadUpToAsync(led, end, time, cancellation).ConfigureAwait(false);
        var heals = led.Healing == Healing.Wanted;
        var offset = start.ExpiryOffsetAt(end.Lsn);
        long? layerBytes = _options.LayersSnapshots ? SnapshotUploader.LayerBytes : null;
        var stored = await SnapshotUploader.RunAsync(_context!, lease, led.Source.Branch, time, offset, phase, layerBytes, cancellation)
            .ConfigureAwait(false);
        led.NewestSnapshot = stored.CreatedAt;
        led.Recipients = [];
        lock (_lock)
            led.Healing = heals && led.Healing == Healing.Wanted ? Healing.Tried : led.Healing;
        led.Problem = null;
    }

    /// <summary>
    /// Abandons the unarchived records because the log cannot be retained any longer. The next snapshot starts a new chain and records the
    /// gap.
    /// </summary>
    public void GiveUp(int shard, string reason)
    {
        lock (_lock)
        {
            if (!_led.TryGetValue(shard, out var led) || led.Progress is not { } progress)
                return;
            led.Found = new TakeoverResult(
                null, Lsn.None, [.. progress.SnapshotEnds], new ArchiveMark(progress.Head.Lsn, progress.Head.Digest), led.NewestSnapshot);
            led.Problem = reason;
            led.Progress = null;
        }
    }

    /// <summary>The status of the led shards, by shard number. May read a few records.</summary>
    public IReadOnlyList<ShardArchiveStatus> Describe()
    {
        var (now, recipients) = (Now, AgeRecipient.Fingerprint(_options.Recipients));
        return [.. Select(static _ => true).Select(led => led.Describe(now, recipients)).OrderBy(static status => status.Shard)];
    }

    /// <summary>Releases the lease, so that the node's next process need not wait for it to expire.</summary>
    public async Task ReleaseAsync(CancellationToken cancellation)
    {
        if (_lease is not { } lease)
            return;
        KeepRests(lease);
        await lease.ReleaseAsync(Heads(), cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        _segments?.Dispose();
        if (_context is { } context)
            await context.Store.DisposeAsync().ConfigureAwait(false);
        _opening.Dispose();
        _tailRound.Dispose();
        _segmentRound.Dispose();
    }

    private List<ArchivingShard> Select(Func<ArchivingShard, bool> condition)
    {
        lock (_lock)
            return [.. _led.Values.Where(condition)];
    }

    /// <summary>
    /// Detects records that were released before being archived. That can happen if the archive slot was dropped, or re-created before the
    /// archive's end was known. The remaining log must not be mistaken for a continuation of the archive.
    /// </summary>
    private void GiveUpReleased()
    {
        foreach (var led in Select(static led => led.Progress is { } progress && led.Source.HasReleasedAfter(progress.Head.Lsn)))
            GiveUp(led.Source.Shard,
                "the log released records before they were archived, because the archive slot was dropped or re-created, "
                + "or no replica had them intact");
    }

    private List<ShardProgress> Archiving() => [.. Select(static led => led.Progress is not null).Select(static led => led.Progress!)];

    private List<(ShardProgress Shard, ArchiveRest Value)> KeepRests(ArchiveLease lease)
    {
        var rests = new List<(ShardProgress Shard, ArchiveRest Value)>();
        foreach (var shard in Archiving())
        {
            if (shard.Rest is { } rest)
                rests.Add((shard, rest));
        }

        lease.Keep(rests.Select(static kept => kept.Value));
        return rests;
    }

    /// <summary>The last record that this process knows to be archived.</summary>
    private Lsn HeadOf(ArchivingShard led)
    {
        lock (_lock)
        {
            var earlier = _heads.GetValueOrDefault(led.Source.Shard);
            return Lsn.Max(led.Progress?.Head.Lsn ?? Lsn.None, earlier.Branch == led.Source.Branch ? earlier.Lsn : Lsn.None);
        }
    }

    /// <summary>The heads of all shards that this process has archived, including those that other nodes now lead.</summary>
    private List<ArchiveHead> Heads()
    {
        lock (_lock)
        {
            foreach (var (shard, led) in _led)
            {
                if (led.Progress is { Head: { Lsn.IsNone: false } head })
                    _heads[shard] = new ArchiveHead(shard, head.Lsn, head.Digest) { Branch = led.Source.Branch };
            }

            return [.. _heads.Values];
        }
    }

    private async Task OpenAsync(CancellationToken cancellation)
    {
        if (_context is not null)
            return;
        await _opening.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_context is not null)
                return;
            var store = await _options.Open(cancellation).ConfigureAwait(false);
            _requests = (store as RetryingObjectStore)?.Requests;
            if (store is RetryingObjectStore retrying)
                store = new TailSkippingStore(retrying, _options.Root.Path, _options.Node, _options.Retries);
            var ended = PreviousProcesses.Read(_options.SpoolFolder);
            var context = new UploadContext
            {
                Store = store,
                Root = _options.Root,
                Node = _options.Node,
                Encoding = (_options.Compress ? ArchiveEncoding.Lz4 : 0) | (_options.Recipients.Count > 0 ? ArchiveEncoding.Age : 0),
                Recipients = _options.Recipients,
                Retries = _options.Retries,
                InlineBytesMax = _options.InlineBytesMax,
                UploadSpool = new UploadSpool(_options.SpoolFolder),
                MayUpload = () => MayUpload,
                Counters = Counters,
                Spoiled = Checks.Spoiled,
            };
            PreviousProcesses.Write(_options.SpoolFolder, ended, _options.Process);
            _lease = new ArchiveLease(context.Store, context.Root.Path, context.Node, _options.Process, context.Time, ended)
            {
                Checks = Checks,
            };
            _sides = new SideReader(context.Store, context.Root.Path, context.Retries, context.Spoiled);
            _audit = new ArchiveAudit(context.Store, context.Root, context.Retries, Checks);
            _clearing = new RetentionRunner(context.Store, context.Root, context.Retries);
            _keeper = new TailKeeper(context);
            _look = new ArchiveInspector(_sides, _keeper, _lock, context.Root.Generation);
            _tails = new TailUploader(context, _keeper);
            _segments = new SegmentUploader(context, _options.SegmentsPerRound);
            _context = context;
        }
        finally
        {
            _opening.Release();
        }
    }

    /// <summary>
    /// Returns once the archived log leads to the snapshot, or the gap before it is recorded. Otherwise the snapshot would show a hole that
    /// no later leader could tell from damage. The shard may accept a gap at any moment, so each step looks again.
    /// </summary>
    private async Task LeadUpToAsync(ArchivingShard led, LogPoint snapshot, long time, CancellationToken cancellation)
    {
        while (true)
        {
            ShardProgress? progress;
            TakeoverResult? found;
            lock (_lock)
            {
                (progress, found) = (led.Progress, led.Found);
                progress?.SnapshotBegun(snapshot);
            }

            if (progress is null)
            {
                await RecordGapAsync(led, found?.Known.Lsn ?? Lsn.None, snapshot, time, cancellation).ConfigureAwait(false);
                lock (_lock)
                    led.Progress ??= new ShardProgress(led.Source, snapshot, snapshot.Lsn, [.. found?.Snapshots ?? []]);
                return;
            }

            var hasMore = true;
            while (hasMore && progress.NeedsSnapshotLink && led.Progress == progress)
                hasMore = await UploadTailsAsync(cancellation).ConfigureAwait(false);
            if (!progress.NeedsSnapshotLink || led.Progress == progress)
                return;
        }
    }

    /// <summary>Records the gap between the archive's end and the snapshot that starts the new chain.</summary>
    private async Task RecordGapAsync(ArchivingShard led, Lsn known, LogPoint snapshot, long time, CancellationToken cancellation)
    {
        if (known.IsNone || known >= snapshot.Lsn)
            return;
        _context!.CheckLease();
        var (first, last) = (known.Next, snapshot.Lsn);
        var range = new ArchiveRange
        {
            Shard = led.Source.Shard,
            Branch = led.Source.Branch,
            First = first,
            Last = last,
            Marks = [],
            Terms = [],
            FirstTime = 0,
            LastTime = time
        };
        var name = ArchiveNames.InBranch(ArchiveNames.Gap(range.Shard, first, last), range.Branch);
        var gap = _context.Describe(ArchiveObjectKind.Gap, name, [], [range]) with
        {
            Encoding = ArchiveEncoding.Plain,
            Recipients = null,
            Reason = led.Problem ?? "the records were no longer in the log when archiving resumed",
        };
        await ArchiveUpload.PutAsync(_context.Store, _context.Root.Path, gap, [], _context.Retries, cancellation).ConfigureAwait(false);
    }
}
