using Cluster.Shards.Batches;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Storage.Store;

namespace Cluster.Shards.Followers.Snapshots;

/// <summary>
/// Tracks how this replica catches up: from the leader's log if it reaches back far enough, otherwise from a snapshot (S8).
/// The core decides, <see cref="SnapshotFetch"/> receives the files, and a <see cref="Reopening"/> installs them.
/// </summary>
internal sealed class Resync(ReplicaContext context, LocalShard local, SnapshotFetch fetch, Bookmarks bookmarks)
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardStore _store = context.Store;
    private readonly ShardCell _cell = context.Cell;
    private ResyncCause _cause;

    /// <summary>Where and when the current catch-up from the log began.</summary>
    private (Lsn From, long At)? _partial;

    /// <summary>A verified snapshot that the core could not take yet. Every tick offers it again.</summary>
    private SnapshotFetched? _offered;

    private SnapshotFetched? _accepted;

    /// <summary>The end of the newest snapshot that the core declined. Without it a source would send the same one forever.</summary>
    private Lsn _declined;

    public bool IsCaughtUp { get; private set; }

    public bool NeedsSnapshot => _cause == ResyncCause.PositionGone;

    public bool IsFetching => fetch.IsActive;

    /// <summary>Set when the replica must close so that a snapshot can replace its data.</summary>
    public Reopening? Installation { get; private set; }

    public long DueAt => fetch.DueAt;

    private Lsn NewerThan => Lsn.Max(_store.CommitLsn, _declined);

    public void Start(long now)
    {
        // The catch-up after a snapshot belongs to that full resync.
        if (local.FullResyncs == _cell.FullResyncs) _partial = (_store.LastLsn, now);
        _cell.Resyncs.Installed(local.FullResyncs);
        // A replica that is new, emptied or in doubt is stale until it has caught up.
        if (!_core.Configuration.IsVoter(context.Self, _core.Incarnation) && !_core.IsEstablishedReader) _cell.IsStale = true;
    }

    /// <summary>
    /// Returns true if the replica knows no leader and must send its status to ask for one. The leader's own notice is lost if its end
    /// of the link opened first.
    /// </summary>
    public bool LinkRestored(Guid peer, long now)
    {
        fetch.Hurry(now);
        if (context.Leadership.IsLeading) return false;
        if (_core.Leader is null || peer == _core.Leader) _partial ??= (_store.LastLsn, now);
        if (_core.Leader is not null) return false;
        IsCaughtUp = false;
        return true;
    }

    /// <summary>The back-off was earned with the previous leader and does not apply to the next.</summary>
    public void RoleChanged(bool leads, long now)
    {
        local.ResyncBackOff.Cancel();
        if (!leads)
        {
            fetch.Hurry(now);
            return;
        }

        _partial = null;
        CaughtUp();
        Abandon();
    }

    /// <summary>The core repeats this effect. It is logged once per cause.</summary>
    public void Needed(in Effect effect, long now)
    {
        bool isNew = _cause != effect.Cause;
        (IsCaughtUp, _cause) = (false, effect.Cause);
        if (!NeedsSnapshot)
        {
            if (isNew)
                context.Logger.Info("the leader does not list incarnation {Incarnation}; waiting to be added or removed",
                    _core.Incarnation);
            return;
        }

        _cell.IsStale = true;
        bookmarks.RejectAll(ShardErrors.NewCopyNeeded);
        string numbers = $"this replica ends at LSN {_store.LastLsn.Value} (committed {_store.CommitLsn.Value}), "
            + $"the log of leader {effect.Leader} holds {effect.Oldest.Value} to {effect.Head.Value}";
        if (isNew)
        {
            _cell.Resyncs.Needed(empty: _store.LastLsn.IsNone, numbers);
            const string Text = "cannot catch up from the leader's log: {Positions}; local reads are stale until the resync ends";
            if (_store.LastLsn.IsNone) context.Logger.Info(Text, numbers); // as expected of a new replica
            else context.Logger.Error(null, Text, numbers);
        }

        if (effect.Leader is { } source) fetch.Begin(source, numbers, NewerThan, now);
    }

    /// <summary>The reply to a pull has been applied.</summary>
    public void Answered(in PullAnswer answer, long now)
    {
        if (answer.Outcome != PullOutcome.Records || context.Leadership.IsFenced) return;
        if (fetch.IsActive && _core.Resync == ResyncState.None)
        {
            context.Logger.Info("catching up from the log of {Leader}; the snapshot is no longer needed", _core.Leader);
            Abandon();
        }

        if (_core.Last < answer.Commit) return;
        if (_partial is { } began) EndPartial(began.From, now - began.At);
        if (!IsCaughtUp) CaughtUp();
    }

    /// <summary>A leader parks only if all have its log, and may do so before it answers the first pull after a restart.</summary>
    public void Parks() => IsCaughtUp |= !_cell.IsStale;

    /// <summary>Takes over the message.</summary>
    public void Receive(Guid from, SnapshotAnswer answer, long now) => fetch.Receive(from, answer, NewerThan, _core.Leader, now);

    public void Broken(SnapshotBroken broken, long now)
    {
        if (broken.Fetch == fetch) fetch.Broken(broken, now);
    }

    public void Fetched(SnapshotFetched fetched, long now)
    {
        if (fetched.Fetch != fetch || !fetch.IsActive) return;
        Offer(fetched, now);
        if (_offered is not null)
            context.Logger.Info("the snapshot that ends with LSN {Lsn} cannot be installed yet", fetched.Manifest.Last.Value);
    }

    /// <summary>The core has stopped voting and acknowledging. A new core starts on the installed data.</summary>
    public void Install() => Installation ??= new Reopening.Install(_accepted!.Manifest, _accepted.Options, context.Logger);

    public void Tick(long now)
    {
        fetch.Tick(_core.Leader, NewerThan, now);
        if (_offered is { } offered) Offer(offered, now);
        Publish();
    }

    public void Close()
    {
        Publish();
        fetch.Leave();
    }

    private void Publish()
    {
        _cell.Resync = fetch.Report;
        _cell.Resyncs.Received(fetch.TakeReceived());
    }

    private void CaughtUp() => (IsCaughtUp, _cause, _cell.IsStale) = (true, ResyncCause.None, false);

    private void EndPartial(Lsn from, long micros)
    {
        _partial = null;
        if (_store.LastLsn.IsNone) return;
        _cell.Resyncs.CaughtUpFromLog();
        long records = _store.LastLsn - from;
        if (records <= 0) return;
        context.Logger.Info("caught up from the log of {Leader}: {Records} records after LSN {Lsn} in {Millis} ms",
            _core.Leader, records, from.Value, micros / 1000);
    }

    private void Offer(SnapshotFetched fetched, long now)
    {
        _offered = null;
        var manifest = fetched.Manifest;
        var terms = new TermTable();
        foreach (var start in manifest.Timeline) terms.Append(start.Term, start.First);
        var configuration = manifest.Configuration is { } record ? ConfigurationCodec.Read(record.Lsn, record.Payload.Span) : local.Initial;
        switch (_core.SnapshotReceived(new(manifest.Last, terms, configuration), now))
        {
            case SnapshotVerdict.Installs:
                context.Logger.Info("installs the snapshot that ends with LSN {Lsn}, {FileBytes} bytes, received in {ReceiveMillis} ms, "
                    + "verified in {VerifyMillis} ms; this replica ended at LSN {LastLsn}",
                    manifest.Last.Value, manifest.FileBytes, (fetched.ReceivedAt - fetch.Report!.SinceMicros) / 1000,
                    (now - fetched.ReceivedAt) / 1000, _store.LastLsn.Value);
                _accepted = fetched;
                break;
            case SnapshotVerdict.Stale or SnapshotVerdict.NotNeeded:
                _declined = Lsn.Max(_declined, manifest.Last);
                context.Logger.Info("the snapshot that ends with LSN {Lsn} is no longer needed: LSN {CommitLsn} is committed here, "
                    + "and the log ends at {LastLsn}", manifest.Last.Value, _store.CommitLsn.Value, _store.LastLsn.Value);
                Abandon();
                break;
            default:
                _offered = fetched;
                break;
        }
    }

    /// <summary>The files are deleted, so the snapshot must not be offered again.</summary>
    private void Abandon()
    {
        _offered = null;
        fetch.Abandon();
    }
}
