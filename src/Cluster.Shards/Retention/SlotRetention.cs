using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Slots;

namespace Cluster.Shards.Retention;

/// <summary>What the caller of <see cref="SlotRetention"/> does for it.</summary>
internal interface ISlotEffects
{
    /// <summary>To the shard's actor on this node. A <see cref="SlotAnswer"/> is for <see cref="SlotRetention.Answered"/>.</summary>
    void Send(int shard, SlotRequest request);

    void Alarm(int shard, SlotStatus standing);

    /// <summary>An event for the history.</summary>
    void Record(int shard, SlotEventKind kind, SlotStatus standing);

    /// <summary>The slot of that event is gone.</summary>
    void RecordDrop(SlotEvent last);
}

/// <summary>
/// The slot manager's decisions about the shards that its node leads: alarms, invalidations and the events of the history. Pure.
/// Invariants:
/// E1 An invalidation is ordered only after an earlier review has raised the slot's alarm.
/// E2 A holder that has not reported to this leader has <see cref="SlotPolicy.GraceMicros"/> to do so.
/// E3 Every review repeats an order that is still due. A lost order or a new instance therefore only retains more log.
/// </summary>
internal sealed class SlotRetention(ShardDirectory directory, ISlotEffects effects)
{
    private readonly Dictionary<int, Watched> _led = [];

    /// <summary>The cluster's limits cannot have been raised without this node knowing (M16).</summary>
    public Func<bool> KnowsLimits { get; init; } = static () => true;

    /// <summary>What the nodes have recorded so far.</summary>
    public SlotHistory? History { get; init; }

    /// <param name="now">Monotonic µs.</param>
    public void Review(SlotPolicy policy, long now)
    {
        for (int shard = ShardId.Meta; shard < directory.Shards; shard++)
        {
            var cell = directory[shard];
            var report = cell.Slots;
            if (cell.State != ShardState.Leading || !report.Leads)
            {
                _led.Remove(shard);
                continue;
            }

            if (!_led.TryGetValue(shard, out var led) || led.Term != report.Term) _led[shard] = led = new Watched(report.Term, now);
            if (led is { HasBaseline: true, IsReconciled: false } && now - led.Since >= policy.GraceMicros) Reconcile(shard, led);
            bool ages = false;
            for (int i = 0; i < report.Slots.Count; i++)
            {
                var standing = report.Slots[i];
                ages |= standing.IdleBeforeLoss >= 0;
                Judge(shard, led, standing, mayInvalidate: standing.IsHeard || now - led.Since >= policy.GraceMicros);
            }

            if (led.Slots.Count > report.Slots.Count) ForgetDropped(shard, led, report);
            led.HasBaseline = true;
            // A parked shard measures its slots only on request, and stays parked.
            if (cell.Parked && (ages || report.Policy != policy)) effects.Send(shard, new ListSlots());
        }
    }

    /// <summary>A lost slot may be replaced before the next review, which would then miss the loss.</summary>
    public void Answered(SlotAnswer answer)
    {
        if (answer is not { Verdict: SlotVerdict.Done, Slot: { } slot, Tag: SlotStatus seen }) return;
        var lost = seen with { State = SlotState.Lost, Slot = seen.Slot with { Invalidation = slot.Invalidation } };
        if (_led.TryGetValue(answer.Shard, out var led) && led.Slots.GetValueOrDefault(slot.Name)?.Slot.Created == slot.Created)
            Judge(answer.Shard, led, lost, mayInvalidate: false);
        else Changed(answer.Shard, lost);
    }

    private void Judge(int shard, Watched led, SlotStatus standing, bool mayInvalidate)
    {
        var slot = standing.Slot;
        var before = led.Slots.GetValueOrDefault(slot.Name);
        led.Slots[slot.Name] = standing;
        if (!led.HasBaseline)
        {
            if (standing.State == SlotState.AtRisk) effects.Alarm(shard, standing);
        }
        else if (before?.Slot.Created != slot.Created)
        {
            bool isReplica = slot.Kind == ReplicationSlotKind.Replica;
            if (!isReplica) effects.Record(shard, SlotEventKind.Created, standing);
            if (standing.State != SlotState.Reserved || (isReplica && before is { State: not SlotState.Reserved }))
                Changed(shard, standing);
        }
        else if (before.State != standing.State)
        {
            Changed(shard, standing.State == SlotState.Lost ? standing with { RetainedBytes = before.RetainedBytes } : standing);
        }
        else if (mayInvalidate && standing.Passed != SlotInvalidation.None && (slot.Kind == ReplicationSlotKind.Replica || KnowsLimits()))
        {
            effects.Send(shard, new InvalidateSlot(led.Term, standing));
        }
    }

    private void Changed(int shard, SlotStatus standing)
    {
        if (standing.State != SlotState.Reserved) effects.Alarm(shard, standing);
        if (shard != ShardId.Meta) effects.Record(shard, KindOf(standing.State), standing);
    }

    private static SlotEventKind KindOf(SlotState state) => state switch
    {
        SlotState.AtRisk => SlotEventKind.AtRisk,
        SlotState.Lost => SlotEventKind.Lost,
        _ => SlotEventKind.Reserved,
    };

    /// <summary>
    /// Records what happened around the change of leader, by comparing the committed slots with the history. The last leader's events have
    /// arrived by now, unless it has died with them.
    /// </summary>
    private void Reconcile(int shard, Watched led)
    {
        led.IsReconciled = true;
        if (shard == ShardId.Meta || History?.Events is not { } events) return;
        var recorded = events.Where(happened => happened.Shard == shard).ToLookup(happened => happened.Slot);
        foreach (var (name, standing) in led.Slots)
        {
            var last = recorded[name].LastOrDefault()?.Kind;
            if (last is null && events.Length == SlotHistory.EventsMax) continue; // Its events may have been too old to keep.
            if (last is null or SlotEventKind.Dropped && (standing.Slot.Kind.ReadsChanges() || standing.Slot.Source.Length > 0))
                effects.Record(shard, SlotEventKind.Created, standing);
            if (KindOf(standing.State) != (last is SlotEventKind.AtRisk or SlotEventKind.Lost ? last : SlotEventKind.Reserved))
                effects.Record(shard, KindOf(standing.State), standing);
        }

        foreach (var gone in recorded.Where(slot => !led.Slots.ContainsKey(slot.Key) && slot.Any(one => one.Kind == SlotEventKind.Created)))
            if (gone.Last() is { Kind: not SlotEventKind.Dropped } last) effects.RecordDrop(last);
    }

    private void ForgetDropped(int shard, Watched led, SlotReport report)
    {
        foreach (var gone in led.Slots.Values.ExceptBy(report.Slots.Select(kept => kept.Slot.Name), known => known.Slot.Name).ToArray())
        {
            led.Slots.Remove(gone.Slot.Name);
            if (gone.Slot.Kind != ReplicationSlotKind.Replica)
                effects.Record(shard, SlotEventKind.Dropped, gone with { RetainedBytes = 0 });
        }
    }

    /// <summary>One leadership, since its first review.</summary>
    private sealed record Watched(Term Term, long Since)
    {
        public Dictionary<string, SlotStatus> Slots { get; } = new(StringComparer.Ordinal);

        /// <summary>What the first review finds has happened before, and is no event.</summary>
        public bool HasBaseline { get; set; }

        public bool IsReconciled { get; set; }
    }
}
