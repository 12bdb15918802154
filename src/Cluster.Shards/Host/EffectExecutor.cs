using Cluster.Shards.Contracts;
using Cluster.Shards.Execution;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Host;

/// <summary>The second half of every turn: announces appends to the core, then executes its effects in order.</summary>
internal sealed class EffectExecutor(
    ReplicaContext context, ReplicaParts parts, LocalShard local, ShardProxy proxy, MetaRequests? meta, EffectObserver? observer)
{
    private readonly ReplicaCore _core = context.Core;
    private readonly ShardStore _store = context.Store;
    private readonly Leadership _leadership = context.Leadership;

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
        parts.Throttle.Measure(now);

        // Before the replies, so that a client with a reply finds at least that state published.
        parts.Status.PublishPosition();
        parts.Waiting.Release();
        meta?.Release();
        if (!parts.Transfer.IsAnnounced && !_core.IsTransferring) return;
        // The replies that the transfer waited for may just have left.
        parts.Transfer.Reconcile(now);
        ExecuteAll(now);
    }

    public void ExecuteAll(long now)
    {
        parts.DirectReads.Review();
        while (_core.TryTakeEffect(out var effect))
        {
            observer?.Invoke(in effect);
            Execute(in effect, now);
            parts.DirectReads.Review();
        }
    }

    public void EndLeadership(LeadershipLoss loss, long now)
    {
        if (!_leadership.IsLeading) return;
        _leadership.End();
        parts.Sender.EndLeadership();
        parts.Placement.EndTransfer();
        parts.Throttle.Credit.EndLeadership();
        parts.Transfer.EndLeadership(loss);
        proxy.Receiver.StopLeading();
        // Replies whose conditions are already met still leave as successes.
        parts.Waiting.Release();
        meta?.Release();
        meta?.LeadershipLost();
        parts.Slots.EndLeadership();
        parts.Moves.EndLeadership();
        parts.Events.EndLeadership();
        parts.Waiters.EndLeadership();
        context.Logger.Info("no longer leads (term {Term}): {Cause}; {Batches} batches were waiting",
            _leadership.Term.Value, Leadership.Describe(loss), parts.Waiting.Count);
        parts.Intake.EndLeadership();
    }

    private bool RequestReadRound()
    {
        parts.Waiting.Advance(_core, _leadership.Term);
        bool forBatches = parts.Waiting.WantsTicket;
        bool forMeta = meta?.WantsTicket == true;
        if (!forBatches && !forMeta) return false;
        // The lease needs a clock reading taken after the reads were evaluated.
        long now = context.Clock.Now;
        if (parts.Waiting.WantsLease && _core.TryReadByLease(now))
        {
            parts.Waiting.LeaseHeld();
            return true;
        }

        long ticket = _core.RequestRead(now);
        if (ticket == 0) return false;
        if (forBatches) parts.Waiting.TicketTaken(ticket);
        if (forMeta) meta!.TicketTaken(ticket);
        return true;
    }

    private void Execute(in Effect effect, long now)
    {
        switch (effect.Kind)
        {
            case EffectKind.Send:
                if (effect.Message is Pull pull) parts.Freshness.PullSent(pull.Number, now);
                context.Send(effect.To, effect.Message!);
                break;
            case EffectKind.SendPullAnswer:
                context.Send(effect.To, new PullAnswerMessage(effect.PullAnswer, bytes: null));
                break;
            case EffectKind.AnswerWithRecords:
                parts.Sender.Answer(in effect, now);
                break;
            case EffectKind.AppendRecords:
                parts.Receiver.Append(effect.PullAnswer, now);
                break;
            case EffectKind.StorePart:
                parts.Receiver.StorePart(effect.PullAnswer);
                break;
            case EffectKind.CommitAdvanced:
                CommitAdvanced(effect.Lsn, now);
                break;
            case EffectKind.ReadsConfirmed:
                parts.Waiting.ReadsConfirmed(effect.Ticket);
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
                long records = _store.LastLsn - effect.Lsn;
                context.Cell.Counters.Truncate(records);
                context.Logger.Warning("truncating the log after LSN {Lsn}: {Records} records were never committed",
                    effect.Lsn.Value, records);
                parts.Receiver.DropParts();
                local.Truncate(effect.Lsn);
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
                parts.Divergence.Found(in effect);
                break;
            case EffectKind.NeedsResync:
                parts.Resync.Needed(in effect, now);
                break;
            case EffectKind.InstallSnapshot:
                parts.Resync.Install();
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
        parts.Events.CommitAdvanced(commit);
        parts.Waiting.CommitAdvanced(commit);
        parts.Scheduler.Long.Start();
        if (parts.Scheduler.HasHeld) context.Mailbox.Post(Wake.Instance);
        meta?.CommitAdvanced(commit);
        parts.Bookmarks.Settle(now);
        parts.Slots.CommitAdvanced();
        parts.Readers.Settle(now);
        parts.Freshness.CommitAdvanced();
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
        parts.Resync.RoleChanged(leads, now);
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
        parts.Moves.BeginLeading(now);
        parts.Registry.BeginLeading();
        parts.Slots.BeginLeading(now);
        parts.Placement.Review(now);
        parts.Freshness.BeginLeading();
        parts.Events.BeginLeading();
        parts.Waiters.BeginLeading();
        parts.Sweep.Begin();
        parts.Pages.Begin();
        parts.Evictor.Begin();
        proxy.Receiver.BeginLeading(term.Value);
        meta?.BeginLeading(term);
        proxy.Sender.SelfLeads(term.Value, now);
        // Earlier commits and flushes are not reported again.
        parts.Waiting.CommitAdvanced(_core.Commit);
        parts.Waiting.FlushedThrough(_store.FlushedLsn);
    }
}
