using Cluster.Storage.Errors;
using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Log;
using Cluster.Storage.State;
using Cluster.Storage.Store;

namespace Cluster.Shards.Replica.Opening;

/// <summary>
/// The part of a shard that outlives its host and its ActorSystem: the open store, the saved term and vote, and
/// the disk operations in progress. One host at a time is attached.
/// Invariant: no host attaches while an operation of an earlier one is in progress, so no completion reaches the wrong host.
/// An operation ends only after its completion is posted.
/// </summary>
internal sealed class LocalShard(LocalShardOptions options) : ILogListener
{
    private readonly Lock _opening = new();
    private readonly CancellationTokenSource _closing = new();
    private Task? _opened;
    private ShardStore? _store;
    private ClosedFolderRepair? _closedFiles;
    private volatile IShardMailbox? _mailbox;
    private volatile Exception? _failure;
    private volatile DivergenceMark? _divergence;
    private volatile bool _isVacant = options.StartsVacant;
    private volatile bool _createEmpty;
    private int _operations;
    private int _flushPosted;
    private long _fullResyncs;

    public int Shard => options.Shard;

    public LocalShardOptions Options => options;

    /// <summary>Valid once <see cref="OpenAsync"/> has completed.</summary>
    public ShardStore Store => _store ?? throw new InvalidOperationException($"shard {options.Shard} is not open");

    /// <summary>Null unless it is open and has not failed. Any thread.</summary>
    public ShardStore? HealthyStore => IsOpening || Failure is not null ? null : _store;

    /// <summary>Any thread.</summary>
    internal DamageList Damage =>
        field ?? Interlocked.CompareExchange(ref field, new DamageList(() => _mailbox?.Post(DamageChanged.Instance)), null) ?? field;

    /// <summary>For the host, after an opening has failed.</summary>
    internal ClosedFolderRepair ClosedFiles => _closedFiles ??= new ClosedFolderRepair(options.Environment.Files, options.Folder, Damage);

    public Configuration Initial => options.Initial;

    /// <summary>The log's failure, if any. The shard is unusable until it is reopened.</summary>
    public Exception? Failure => _failure;

    /// <summary>If set, this replica takes part in nothing until its folder is set aside, even after a restart (R12).</summary>
    public DivergenceMark? Divergence => _divergence;

    /// <summary>This node has no replica of the shard. It gets one when a leader addresses it as a member.</summary>
    public bool IsVacant => _isVacant;

    public bool IsOpening
    {
        get
        {
            lock (_opening) return _opened is { IsCompleted: false };
        }
    }

    /// <summary>No disk operation is in progress.</summary>
    internal bool IsQuiet => Volatile.Read(ref _operations) == 0;

    /// <summary>A host failed while it used the store, so memory may hold half a change. The store must be reopened before use.</summary>
    internal bool IsSuspect { get; private set; }

    /// <summary>The store may have lost acknowledged records, and <see cref="ClearDoubt"/> has not been called since.</summary>
    internal bool IsInDoubt { get; private set; }

    /// <summary>See <see cref="AcceptedLoss"/>.</summary>
    internal bool AcceptsLoss { get; set; }

    /// <summary>The pause between attempts to get a snapshot. It outlives the replicas that make them.</summary>
    internal BackOff ResyncBackOff { get; } = new();

    /// <summary>Snapshots installed since the process started. Thread-safe.</summary>
    internal long FullResyncs => Interlocked.Read(ref _fullResyncs);

    /// <summary>Recovers or creates the shard off the caller's thread. A second call returns the task of the first.</summary>
    public Task OpenAsync()
    {
        lock (_opening) return _opened ?? Begin(Open);
    }

    /// <summary>Flushes and closes the store, and cancels a recovery in progress. No host may be attached.</summary>
    public async Task CloseAsync()
    {
        Task? opened;
        lock (_opening) opened = _opened;
        if (opened is null) return;
        await _closing.CancelAsync().ConfigureAwait(false);
        await opened.ContinueWith(static _ => { }, TaskScheduler.Default).ConfigureAwait(false);
        _closedFiles?.Dispose();
        if (_store is not { } store) return;
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Close(_ => closed.TrySetResult());
        await closed.Task.ConfigureAwait(false);
        store.Dispose();
        _store = null; // The shard's cell and the scrub's timer still refer to this object.
    }

    /// <summary>Closes the store, prepares the folder and opens it again, off the caller's thread.</summary>
    internal Task ReopenAsync(Reopening reopening)
    {
        lock (_opening)
        {
            Invariant.Check(_mailbox is null && IsQuiet && _opened is { IsCompleted: true }, "O1: only an unused shard is reopened");
            if (_closing.IsCancellationRequested) return Task.FromCanceled(_closing.Token);
            return Begin(steps =>
            {
                // A failed log cannot close cleanly. Recovery deals with what it left.
                if (_store is null) Reopen(reopening, steps);
                else _store.Close(_ => steps.Run(() => Reopen(reopening, steps)));
            });
        }
    }

    /// <summary>Creates an empty replica of a vacant shard. It counts in no quorum until it gets an incarnation (Reopening.O2).</summary>
    internal Task FillAsync()
    {
        lock (_opening)
        {
            Invariant.Check(_isVacant && _mailbox is null && IsQuiet && !IsOpening, "O1: only a vacant shard is filled");
            if (_closing.IsCancellationRequested) return Task.FromCanceled(_closing.Token);
            _createEmpty = true;
            _isVacant = false;
            return Begin(Open);
        }
    }

    internal bool TryAttach(IShardMailbox mailbox)
    {
        if (_mailbox is not null || !IsQuiet) return false;
        _mailbox = mailbox;
        Interlocked.MemoryBarrier(); // The host sees a concurrent failure, or its mailbox does.
        return true;
    }

    internal void Detach(IShardMailbox mailbox)
    {
        if (ReferenceEquals(_mailbox, mailbox)) _mailbox = null;
    }

    internal void Suspect() => IsSuspect = true;

    internal void BeginOperation() => Interlocked.Increment(ref _operations);

    internal void EndOperation() => Interlocked.Decrement(ref _operations);

    internal void NoteInstalled() => Interlocked.Increment(ref _fullResyncs);

    internal ReplicaState LoadState()
    {
        var saved = SavedState();
        return new ReplicaState(saved.Term, saved.VotedFor, saved.Incarnation);
    }

    /// <summary>No further <see cref="FlushMoved"/> is posted until this is called.</summary>
    internal Lsn TakeFlushed()
    {
        Interlocked.Exchange(ref _flushPosted, 0);
        return Store.FlushedLsn;
    }

    internal void SaveState(ReplicaState state)
    {
        BeginOperation();
        var saved = new ShardReplicaState(state.Term, state.Vote, state.Incarnation);
        options.StateFile.Save(Shard, saved, error => EndOperation(new StateSaved(state, error)));
    }

    /// <summary>Earlier losses no longer matter once a new incarnation is durable, or a sole voter goes on.</summary>
    internal void ClearDoubt(IShardLogger logger)
    {
        IsInDoubt = false;
        BeginOperation();
        Store.Log.ClearDoubt(error =>
        {
            EndOperation();
            if (error is null) return;
            logger.Warning("cannot clear the mark of possibly lost records; it is in doubt again at the next start: {Cause}",
                error.Message);
        });
    }

    internal void Truncate(Lsn keep)
    {
        BeginOperation();
        try
        {
            Store.TruncateAfter(keep, error =>
            {
                // The host may have stopped, and the next one must know.
                if (error is not null) _failure ??= error;
                EndOperation(new TruncationFinished(error));
            });
        }
        catch
        {
            // The log has failed. An operation that never ends would prevent the reopening.
            EndOperation();
            throw;
        }
    }

    /// <summary>A failed write is not retried: a restarted replica finds the divergence again.</summary>
    internal void MarkDiverged(DivergenceMark mark)
    {
        if (_divergence is not null) return;
        _divergence = mark;
        BeginOperation();
        options.RunBlocking(() =>
        {
            Exception? failure = null;
            try
            {
                mark.Write(options.Environment.Files, options.Folder);
            }
            catch (Exception e)
            {
                failure = e;
            }

            EndOperation(new DivergenceMarked(failure));
        });
    }

    void ILogListener.Flushed(Lsn through)
    {
        if (Interlocked.Exchange(ref _flushPosted, 1) == 0) _mailbox?.Post(FlushMoved.Instance);
    }

    void ILogListener.FlushFailed(Exception cause)
    {
        Interlocked.Exchange(ref _failure, cause);
        _mailbox?.Post(new FlushFailed(cause));
    }

    void ILogListener.FlushStalled(Exception cause) => _mailbox?.Post(new FlushStalled(cause));

    void ILogListener.FlushResumed() => _mailbox?.Post(new FlushStalled(Cause: null));

    void ILogListener.WorkForOwner() => _mailbox?.Post(StoreWork.Instance);

    private ShardReplicaState SavedState() =>
        options.StateFile.Find(Shard) ?? throw new InvalidOperationException($"shard {Shard} has no state");

    private void EndOperation(IShardEvent completion)
    {
        _mailbox?.Post(completion);
        EndOperation();
    }

    private Task Begin(Action<BlockingSteps> first)
    {
        var steps = new BlockingSteps(options.RunBlocking);
        steps.Run(() => first(steps));
        return _opened = steps.Completion;
    }

    private void Reopen(Reopening reopening, BlockingSteps steps)
    {
        _closedFiles?.Dispose();
        _closedFiles = null;
        _store?.Dispose();
        _store = null;
        _failure = null;
        IsSuspect = false;
        Interlocked.Exchange(ref _flushPosted, 0);
        if (reopening is not (Reopening.GiveUp or Reopening.Vacate))
        {
            reopening.Prepare(this);
            Open(steps);
            return;
        }

        var saved = SavedState();
        options.StateFile.Save(Shard, saved with { Incarnation = -Math.Abs(saved.Incarnation) }, steps.Then(() => // Reopening.O2
        {
            _createEmpty = true;
            reopening.Prepare(this);
            _isVacant = reopening is Reopening.Vacate;
            if (reopening is Reopening.Vacate) steps.Complete();
            else Open(steps);
        }));
    }

    private void Open(BlockingSteps steps)
    {
        bool isNew = options.StateFile.Find(Shard) is null;
        _store = ShardStore.Open(options.AdjustStore(new ShardStoreOptions
        {
            Log = new ShardLogOptions
            {
                Folder = options.Folder,
                Shard = options.Shard,
                ClusterId = options.ClusterId,
                Environment = options.Environment,
                Listener = this,
                Damage = Damage,
                // A known shard without a folder has lost data. It must not start as an empty voter (R9).
                CreateIfMissing = isNew || _createEmpty,
                NodeState = options.StateFile,
                SharedWal = options.SharedWal,
                SegmentBytes = options.SegmentBytes,
                BufferBytes = options.BufferBytes,
                Fsync = options.Fsync,
                OpeningCancelled = _closing.Token,
            },
            Merge = options.Merge,
        }));
        IsInDoubt = _store.Recovery.MayHaveLostAcknowledged;
        if (IsInDoubt && !options.IsPlacedElsewhere) options.GoesOnInDoubt?.Invoke();
        AcceptsLoss |= AcceptedLoss.Take(options.Environment.Files, options.Folder);
        _divergence = DivergenceMark.Read(options.Environment.Files, options.Folder);
        _createEmpty = false;
        if (!isNew) steps.Complete();
        else options.StateFile.Save(Shard, new ShardReplicaState(Term.None, null, options.InitialIncarnation), steps.Then(steps.Complete));
    }
}
