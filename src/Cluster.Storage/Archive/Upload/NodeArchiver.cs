using Cluster.Storage.Archive.Age;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Retention;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Snapshots;

namespace Cluster.Storage.Archive.Upload;

/// <summary>
/// Archives the shards that a node leads. Whoever keeps it says which those are (<see cref="Lead"/>) and calls its rounds, side by side if he likes, on threads that may block: of one kind
/// the second waits for the first. A round that fails throws a <see cref="StorageException"/> and is called again after a while: what it had not finished is done anew, nothing is skipped, and the status shows
/// how far behind the archive is meanwhile.
/// </summary>
public sealed class NodeArchiver : IAsyncDisposable
{
    private readonly ArchiverOptions _options;
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _opening = new(1);
    private readonly SemaphoreSlim _tailRound = new(1);
    private readonly SemaphoreSlim _segmentRound = new(1);
    private readonly Dictionary<int, LedShard> _led = [];
    private readonly Dictionary<int, ArchiveHead> _heads = [];
    private UploadContext? _context;
    private SideReader? _sides;
    private ArchiveLook? _look;
    private TailKeeper? _keeper;
    private TailUploader? _tails;
    private SegmentUploader? _segments;
    private ArchiveClearing? _clearing;
    private ArchiveLease? _lease;
    private LeaseOutcome _leaseOutcome = LeaseOutcome.Waiting;

    public NodeArchiver(ArchiverOptions options) => _options = options;

    public ArchiveCounters Counters { get; } = new();

    /// <summary>For people; null until the store was reached.</summary>
    public string? Address => _context?.Store.Address;

    /// <summary>Null until an upload was long enough to measure.</summary>
    public long? UploadBytesPerSecond => _context?.Store.UploadBytesPerSecond;

    /// <summary>What the store lacks, one line each; to be said once it was reached.</summary>
    public IReadOnlyList<string> MissingProtections => _context?.Store.Protections.Missing ?? [];

    /// <summary>The lease is held, or the store can have none: rounds that upload have a purpose.</summary>
    public bool MayUpload => _leaseOutcome == LeaseOutcome.NotPossible || _lease?.IsHeld == true;

    /// <summary>Another process archives for this node's id: a copy of its folder, or its own life before this one, for at most half a minute.</summary>
    public bool IsExcluded => !MayUpload && _leaseOutcome is LeaseOutcome.Others or LeaseOutcome.Waiting && _lease is not null;

    /// <summary>The clock that dates its objects, µs since 1970.</summary>
    public long Now => (_options.Retries.Time.GetUtcNow().UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;

    /// <summary>These shards and no others are led here now. Any thread; does not block.</summary>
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
                _led.TryAdd(source.Shard, new LedShard(source));
        }
    }

    /// <summary>Takes or renews the lease of this node, with how far its shards are. Every ten seconds; before the first nothing is uploaded.</summary>
    public async Task RenewLeaseAsync(CancellationToken cancellation)
    {
        await OpenAsync(cancellation).ConfigureAwait(false);
        _leaseOutcome = await _lease!.RenewAsync(Heads(), cancellation).ConfigureAwait(false);
    }

    /// <summary>Finds out where to go on with shards that are new here.</summary>
    public async Task TakeOverAsync(CancellationToken cancellation)
    {
        var fresh = Select(static led => led.Found is null && led.Progress is null).Where(static led => led.Source.KnowsAllCommitted).ToList();
        if (fresh.Count == 0)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        var tails = await _look!.TailsAsync(cancellation).ConfigureAwait(false);
        foreach (var led in fresh)
            await _look.BeginAsync(led, tails, HeadOf(led), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Looks whether what was archived of the shards that are led here is still in the archive, and brings it back as far as it can; <see cref="TakeLosses"/> tells. Lists objects. Every few minutes.
    /// </summary>
    public async Task CheckArchivedAsync(CancellationToken cancellation)
    {
        var shards = Select(static led => led.Progress is not null).ConvertAll(led => (Shard: led, Head: HeadOf(led)));
        if (shards.Count == 0)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        var tails = await _look!.TailsAsync(cancellation).ConfigureAwait(false);
        foreach (var (led, head) in shards)
            await _look.CheckAsync(led, tails, head, cancellation).ConfigureAwait(false);
    }

    /// <summary>What was archived once and has been found missing since the last call.</summary>
    public IReadOnlyList<ArchiveLoss> TakeLosses() => _look?.TakeLosses() ?? [];

    /// <summary>The newest records. Every half of the recovery point that is wanted. True: there is more, call again at once.</summary>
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
            return await _tails!.RunAsync(shards, cancellation).ConfigureAwait(false);
        }
        finally
        {
            _tailRound.Release();
        }
    }

    /// <summary>Whole segments. True: there may be more, call again at once.</summary>
    public async Task<bool> UploadSegmentsAsync(CancellationToken cancellation)
    {
        GiveUpReleased();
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
                await _keeper!.SpareAsync(cancellation).ConfigureAwait(false);
            return more;
        }
        finally
        {
            _segmentRound.Release();
        }
    }

    /// <summary>Merges tails and deletes what that replaces. Every minute.</summary>
    public async Task MergeTailsAsync(CancellationToken cancellation)
    {
        if (_keeper is null)
            return;
        await _segmentRound.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await _keeper.SpareAsync(cancellation).ConfigureAwait(false);
            await _keeper.MergeAsync(Archiving().ToHashSet(), cancellation).ConfigureAwait(false);
            await _keeper.SpareAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _segmentRound.Release();
        }
    }

    /// <summary>Tells of the cluster, if that has changed. One node does it for all; two at once do no harm.</summary>
    public async Task TellOfClusterAsync(CancellationToken cancellation)
    {
        if (_options.Info is not { } info)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        _context!.CheckLease();
        await InfoWriter.WriteAsync(_context, _sides!, info, cancellation).ConfigureAwait(false);
    }

    /// <summary>Deletes what is older than is wanted. Reads every small object of the archive. One node does it for all; two at once do no harm.</summary>
    public async Task ClearUpAsync(CancellationToken cancellation)
    {
        if (_options.Retention is not { } policy)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        _context!.CheckLease();
        await _clearing!.RunAsync(policy, cancellation).ConfigureAwait(false);
    }

    /// <summary>Archives a snapshot that the shard's owner has begun. For a shard whose chain was to begin anew, that is where it begins.</summary>
    public async Task UploadSnapshotAsync(int shard, SnapshotStart begun, CancellationToken cancellation)
    {
        using var start = begun;
        LedShard? led;
        lock (_lock)
            led = _led.GetValueOrDefault(shard);

        // Before it is known how far the archive has come a snapshot would leave a hole before it.
        if (led is null || led.State == ShardArchiveState.Looking)
            return;
        await OpenAsync(cancellation).ConfigureAwait(false);
        GiveUpReleased();
        using var lease = start.Complete();
        if (lease is null)
            return;
        var manifest = lease.Manifest;
        var end = new LogPoint(manifest.Last, manifest.Digest, manifest.LastTerm);
        var time = led.Source.TimeBehind(end.Lsn - 1) ?? Now;
        await RecordGapAsync(led, end, time, cancellation).ConfigureAwait(false);
        lock (_lock)
        {
            if (led.Progress is { } progress)
                progress.SnapshotBegun(end);
            else
                led.Progress = new ShardProgress(led.Source, end, end.Lsn, [.. led.Found?.Snapshots ?? []]);
        }

        // Before anybody sees the snapshot it joins what is archived; otherwise a hole would seem to lie before it.
        while (led.Progress is { OwesJoint: true } owing && await UploadTailsAsync(cancellation).ConfigureAwait(false) && owing.OwesJoint)
        {
        }

        var offset = start.ExpiryOffsetAt(end.Lsn);
        var stored = await SnapshotUploader.RunAsync(_context!, lease, time, offset, cancellation).ConfigureAwait(false);
        led.NewestSnapshot = stored.CreatedAt;
        led.Recipients = [];
        led.Problem = null;
    }

    /// <summary>
    /// The archive is given up for the records that are missing, for the log cannot be kept any longer: a snapshot is to begin a new chain, and the hole is recorded with it.
    /// </summary>
    public void GiveUp(int shard, string reason)
    {
        lock (_lock)
        {
            if (!_led.TryGetValue(shard, out var led) || led.Progress is not { } progress)
                return;
            led.Found = new TakeoverResult(null, Lsn.None, [.. progress.Told], new ArchiveMark(progress.Head.Lsn, progress.Head.Digest), led.NewestSnapshot);
            led.Problem = reason;
            led.Progress = null;
        }
    }

    /// <summary>Of the shards that are led here, by number. May read a few records.</summary>
    public IReadOnlyList<ShardArchiveStatus> Describe()
    {
        var (now, recipients) = (Now, AgeRecipient.Fingerprint(_options.Recipients));
        return [.. Select(static _ => true).Select(led => led.Describe(now, recipients)).OrderBy(static status => status.Shard)];
    }

    /// <summary>Gives the lease up, so that the node's next process need not wait for its end.</summary>
    public async Task ReleaseAsync(CancellationToken cancellation)
    {
        if (_lease is { } lease)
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

    private List<LedShard> Select(Func<LedShard, bool> condition)
    {
        lock (_lock)
            return [.. _led.Values.Where(condition)];
    }

    /// <summary>
    /// The log is held for the archive by the shard's slot, unless that was dropped, or made anew while it was not known yet how far the archive has come. Then records may be gone that were never
    /// archived, and what is left must not be taken for their continuation.
    /// </summary>
    private void GiveUpReleased()
    {
        foreach (var led in Select(static led => led.Progress is { } progress && led.Source.HasReleasedBehind(progress.Head.Lsn)))
            GiveUp(led.Source.Shard, "the log has given up records before they were archived: its slot was dropped or made anew meanwhile");
    }

    private List<ShardProgress> Archiving() => [.. Select(static led => led.Progress is not null).Select(static led => led.Progress!)];

    /// <summary>Up to where this process knows the shard to be archived.</summary>
    private Lsn HeadOf(LedShard led)
    {
        lock (_lock)
            return Lsn.Max(led.Progress?.Head.Lsn ?? Lsn.None, _heads.GetValueOrDefault(led.Source.Shard).Lsn);
    }

    /// <summary>Of all shards that this process has archived, also of those that others lead now: what was there once is to be there.</summary>
    private List<ArchiveHead> Heads()
    {
        lock (_lock)
        {
            foreach (var (shard, led) in _led)
            {
                if (led.Progress is { Head: { Lsn.IsNone: false } head })
                    _heads[shard] = new ArchiveHead(shard, head.Lsn, head.Digest);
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
            var ended = EarlierLives.Read(_options.SpoolFolder);
            var context = new UploadContext
            {
                Store = store,
                Root = _options.Root,
                Node = _options.Node,
                Encoding = (_options.Compress ? ArchiveEncoding.Lz4 : 0) | (_options.Recipients.Count > 0 ? ArchiveEncoding.Age : 0),
                Recipients = _options.Recipients,
                Retries = _options.Retries,
                Spool = new Spool(_options.SpoolFolder),
                MayUpload = () => MayUpload,
                Counters = Counters,
            };
            EarlierLives.Write(_options.SpoolFolder, ended, _options.Process);
            _lease = new ArchiveLease(context.Store, context.Root.Path, context.Node, _options.Process, context.Time, ended);
            _sides = new SideReader(context.Store, context.Root.Path, context.Retries);
            _clearing = new ArchiveClearing(context.Store, context.Root, context.Retries);
            _keeper = new TailKeeper(context);
            _look = new ArchiveLook(_sides, _keeper, _lock);
            _tails = new TailUploader(context, _keeper);
            _segments = new SegmentUploader(context, _options.SegmentsPerRound);
            _context = context;
        }
        finally
        {
            _opening.Release();
        }
    }

    /// <summary>The records between what the archive has and the snapshot that begins its new chain are named as missing.</summary>
    private async Task RecordGapAsync(LedShard led, LogPoint snapshot, long time, CancellationToken cancellation)
    {
        if (led.Progress is not null || led.Found is not { Known.Lsn: { IsNone: false } known } || known >= snapshot.Lsn)
            return;
        _context!.CheckLease();
        var (first, last) = (known.Next, snapshot.Lsn);
        var range = new ArchiveRange { Shard = led.Source.Shard, First = first, Last = last, Marks = [], Terms = [], FirstTime = 0, LastTime = time };
        var gap = _context.Describe(ArchiveObjectKind.Gap, ArchiveNames.Gap(led.Source.Shard, first, last), [], [range]) with
        {
            Encoding = ArchiveEncoding.Plain,
            Recipients = null,
            Reason = led.Problem ?? "the log no longer had them when archiving went on",
        };
        await ArchiveUpload.PutAsync(_context.Store, _context.Root.Path, gap, [], _context.Retries, cancellation).ConfigureAwait(false);
    }
}
