using Cluster.Shards.Batches;
using Cluster.Shards.Execution;
using Cluster.Shards.Followers;
using Cluster.Shards.Reads;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Status;
using Cluster.Storage.Errors;
using Cluster.Storage.Store;

namespace Cluster.Shards.Host;

/// <summary>The second half of every turn: announces appends to the core, then executes its effects in order.</summary>
internal sealed class EffectExecutor(
    ReplicaContext context, ReplicaParts parts, LocalShard local, ShardProxy proxy, MetaRequests? meta, EffectObserver? observer)
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardStore _store = context.Store;
    private readonly Leadership _leadership = context.Leadership;
    private readonly WaitingBatches _waiting = parts.Execution.Waiting;
    private readonly LogFollower _follower = parts.Follower;
    private readonly DirectReadGate _directReads = parts.Reads.Direct;

    /// <summary>
    /// One notice to the core and one flush request for everything after the core's last LSN. Parts append without notifying anything.
    /// Invariant: the core gets no input that depends on the log's end while records are unannounced.
    /// </summary>
    public void Announce(long now)
    {
        if (!_core.IsLeading || _store.LastLsn <= _core.Last) return;
        parts.Parking.NoteWork(now);
        _core.LeaderAppended(_store.LastLsn, now);
        _store.RequestFlush();
    }

    /// <summary>For records that no client asked for. The shard may park again as soon as they are committed.</summary>
    public void AnnounceHousekeeping(long now)
    {
        long activeAt = parts.Parking.ActiveAt;
        Announce(now);
        parts.Parking.NoteActivity(activeAt);
    }

    public void Settle(long now)
    {
        parts.Parking.Reconcile(now);
        do ExecuteAll(now);
        while (RequestReadRound());
        parts.Execution.Throttle.Measure(now);

        // Before the replies, so that a client with a reply finds at least that state published.
        parts.Status.PublishPosition();
        _waiting.Release();
        meta?.Release();
        if (!parts.Transfer.IsAnnounced && !_core.IsTransferring) return;
        // The replies that the transfer waited for may just have left.
        parts.Transfer.Reconcile(now);
        ExecuteAll(now);
    }

    public void ExecuteAll(long now)
    {
        _directReads.Review();
        while (_core.TryTakeEffect(out var effect))
        {
            observer?.Invoke(in effect);
            Execute(in effect, now);
            _directReads.Review();
        }
    }

    public void EndLeadership(LeadershipLoss loss, long now)
    {
        if (!_leadership.IsLeading) return;
        _leadership.End();
        if (loss == LeadershipLoss.Transferred) context.Cell.Counters.Transferred();
        proxy.Receiver.StopLeading();
        // Replies whose conditions are already met still leave as successes.
        _waiting.Release();
        context.Logger.Info("no longer leads (term {Term}): {Cause}; {Batches} batches were waiting",
            _leadership.Term.Value, Leadership.Describe(loss), _waiting.Count);
        parts.EndTerm();
    }

    private bool RequestReadRound()
    {
        _waiting.Advance(_core, _leadership.Term);
        bool forBatches = _waiting.WantsTicket;
        bool forMeta = meta?.WantsTicket == true;
        if (!forBatches && !forMeta) return false;
        // The lease needs a clock reading taken after the reads were evaluated.
        long now = context.Clock.Now;
        if (_waiting.WantsLease && _core.TryReadByLease(now))
        {
            _waiting.LeaseHeld();
            return true;
        }

        var rounds = _directReads.Rounds;
        long ticket = rounds is null ? _core.RequestRead(now) : _core.TakeReadTicket(now);
        if (ticket == 0) return false;
        rounds?.AddTicket(ticket, now);
        if (forBatches) _waiting.TicketTaken(ticket);
        if (forMeta) meta!.TicketTaken(ticket);
        return true;
    }

    private void Execute(in Effect effect, long now)
    {
        switch (effect.Kind)
        {
            case EffectKind.Send:
                if (effect.Message is Pull pull) _follower.Freshness.PullSent(pull.Number, now);
                context.Send(effect.To, effect.Message!);
                break;
            case EffectKind.SendPullAnswer:
                context.Send(effect.To, new PullAnswerMessage(effect.PullAnswer, bytes: null));
                break;
            case EffectKind.AnswerWithRecords:
                parts.Term!.Sender.Answer(in effect, now);
                break;
            case EffectKind.AppendRecords:
                _follower.Records.Append(effect.PullAnswer, now);
                break;
            case EffectKind.StorePart:
                _follower.Records.StorePart(effect.PullAnswer);
                break;
            case EffectKind.CommitAdvanced:
                CommitAdvanced(effect.Lsn, now);
                break;
            case EffectKind.ReadsConfirmed:
                _waiting.ReadsConfirmed(effect.Ticket);
                meta?.ReadsConfirmed(effect.Ticket);
                break;
            default:
                ExecuteRare(in effect, now);
                break;
        }
    }

    private void ExecuteRare(in Effect effect, long now)
    {
        switch (effect.Kind)
        {
            case EffectKind.PersistState:
                local.SaveState(effect.State);
                break;
            case EffectKind.TruncateAfter:
                _follower.TruncateAfter(effect.Lsn);
                break;
            case EffectKind.AppendNoOp:
                OpenTerm(effect.Term, now);
                break;
            case EffectKind.AppendConfiguration:
                AppendConfiguration(effect.Term, effect.Configuration!, now);
                break;
            case EffectKind.ConfigurationCommitted:
                context.Logger.Info("configuration of LSN {Lsn} is committed: {Voters} voters, {Learners} learners",
                    effect.Configuration!.Lsn.Value, effect.Configuration.Voters.Length, effect.Configuration.Learners.Length);
                parts.Placement.Review(now);
                break;
            case EffectKind.TransferFailed:
                parts.Placement.TransferFailed(now);
                parts.Transfer.Failed(effect.To);
                break;
            case EffectKind.RoleChanged:
                RoleChanged(in effect, now);
                break;
            case EffectKind.Diverged:
                _follower.Divergence.Found(in effect);
                break;
            case EffectKind.NeedsResync:
                _follower.Resync.Needed(in effect, now);
                break;
            case EffectKind.InstallSnapshot:
                _follower.Resync.Install();
                break;
            default:
                throw new InvariantViolatedException($"effect {effect.Kind} has no handler");
        }
    }

    private void OpenTerm(Term term, long now)
    {
        // A clock record opens a term as well as a no-op does.
        var lsn = parts.Clock.AppendIfDue(term) ?? _store.AppendNoOp(term, context.Stamp());
        _store.RequestFlush();
        _core.NoOpAppended(lsn, now);
    }

    private void AppendConfiguration(Term term, Configuration configuration, long now)
    {
        if (!_core.IsLeading || _core.Term != term) return;
        byte[] payload = new byte[ConfigurationCodec.Size(configuration)];
        ConfigurationCodec.Write(configuration, payload);
        var lsn = _store.AppendConfiguration(term, context.Stamp(), payload);
        _core.ConfigurationAppended(configuration.At(lsn));
        _core.LeaderAppended(lsn, now);
        _store.RequestFlush();
    }

    private void CommitAdvanced(Lsn commit, long now)
    {
        _store.AdvanceCommit(commit);
        parts.Moves.CommitAdvanced();
        parts.Execution.CommitAdvanced(commit);
        meta?.CommitAdvanced(commit);
        parts.Reads.Bookmarks.Settle(now);
        parts.Slots.CommitAdvanced();
        parts.Readers.Settle(now);
        _follower.Freshness.CommitAdvanced();

        // Its consumer may read at a follower.
        if (_store.ReplicationSlots.Newest.HasSource) _core.AnnounceCommit(now);
    }

    private void RoleChanged(in Effect effect, long now)
    {
        var (term, leader, cell) = (effect.Term, effect.Leader, context.Cell);
        bool leads = effect.Role == ReplicaRole.Leader;
        if (!leads || term != _leadership.Term) EndLeadership(effect.Loss, now);
        if (leader is not null && leader != cell.Leadership.Leader) cell.Counters.LeaderChanged();
        cell.Leadership = new ShardLeadership(term.Value, leader);
        if (leader is not null) local.AcceptsLoss = false;
        parts.Parking.NoteActivity(now);
        _follower.Resync.RoleChanged(leads, now);
        if (leads)
        {
            if (_leadership.IsLeading) return;
            BeginLeadership(term, now);
        }
        else if (leader is { } other && other != context.Self)
        {
            proxy.Sender.LeaderIs(other, term.Value, now);
            parts.Transfer.LeaderIs(other);
        }
        else
        {
            proxy.Sender.NoLeader(term.Value);
        }

        context.Mailbox.Post(Wake.Instance);
    }

    private void BeginLeadership(Term term, long now)
    {
        context.Logger.Info("leads in term {Term} from LSN {LastLsn} on", term.Value, _store.LastLsn.Value);
        context.Cell.Counters.Elected();
        context.Cell.LeaderFailures.Clear();
        _leadership.Begin(term, now);
        parts.BeginTerm(term, now);
    }
}
