using Cluster.Archive.Upload;
using Cluster.Shards.Slots;
using Cluster.Storage.Records;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Archive;

/// <summary>
/// Maintains the archiver's replication slot on each shard led here. Every replica retains the records not yet archived in whole segments,
/// so the next leader can archive them. Pure: it only emits requests.
/// Invariant: a shard is archived only after its slot is committed, so no log is released between listing the archive and the first upload.
/// The slot advances only over what was read back. A crash leaves it lower, which only retains more log.
/// A dropped slot is re-created at the next advance. The archiver detects from the log whether records were lost meanwhile.
/// </summary>
internal sealed class ArchiveSlots(Action<int, SlotRequest> ask)
{
    /// <summary>The retry interval for lost replies. Both requests are idempotent.</summary>
    private const long AgainMicros = 1_000_000;

    /// <summary>The archiver enforces its own limit (cluster.archive.max-behind-bytes), so the slot has none.</summary>
    private static readonly ReplicationSlotLimits Unlimited = new(SlotStatus.NoLimit, SlotStatus.NoLimit, SlotStatus.NoLimit);

    private readonly Dictionary<int, State> _states = [];

    private sealed class State(long term)
    {
        public long Term => term;

        public bool IsReady { get; set; }

        /// <summary>The retained log is no longer needed, because a new chain starts now.</summary>
        public bool FromNowOn { get; set; }

        /// <summary>The slot must be dropped before it can be re-created.</summary>
        public bool IsSpent { get; set; }

        public long AskedAt { get; set; } = long.MinValue / 2;

        public Lsn Reported { get; set; }
    }

    public bool IsReady(int shard) => _states.TryGetValue(shard, out var state) && state.IsReady;

    /// <summary>Called repeatedly while this node leads the shard in that term.</summary>
    public void Tend(int shard, long term, long now)
    {
        if (!_states.TryGetValue(shard, out var state) || state.Term != term) _states[shard] = state = new State(term);
        if (state.IsReady || now - state.AskedAt < AgainMicros) return;
        state.AskedAt = now;
        if (state.IsSpent) ask(shard, new DropSlot(ArchiveSource.SlotName, state));
        else ask(shard,
            new CreateSlot(ArchiveSource.SlotName, ReplicationSlotKind.Archiver, state.FromNowOn ? Lsn.None : Lsn.First, Unlimited, state));
    }

    public void Forget(int shard) => _states.Remove(shard);

    public void Answered(SlotAnswer answer)
    {
        // Ignore replies for an earlier leadership or an abandoned slot.
        if (!_states.TryGetValue(answer.Shard, out var state) || !ReferenceEquals(answer.Tag, state)) return;
        if (state.IsReady)
        {
            // The advance found the slot missing or invalidated.
            if (answer.Verdict is SlotVerdict.NoSuchSlot or SlotVerdict.Invalidated)
                _states[answer.Shard] = new State(state.Term) { IsSpent = answer.Verdict == SlotVerdict.Invalidated };
            return;
        }

        switch (answer.Verdict)
        {
            case SlotVerdict.Done when state.IsSpent:
                state.IsSpent = false;
                state.AskedAt = long.MinValue / 2;
                break;
            case SlotVerdict.Done:
                state.IsReady = true;
                break;
            case SlotVerdict.Invalidated or SlotVerdict.NameTaken:
                state.IsSpent = true;
                state.AskedAt = long.MinValue / 2;
                break;
        }
    }

    /// <summary>Whole segments are archived through this LSN.</summary>
    public void Archived(int shard, Lsn through)
    {
        if (!_states.TryGetValue(shard, out var state) || !state.IsReady || through <= state.Reported) return;
        state.Reported = through;
        ask(shard, new AdvanceSlot(ArchiveSource.SlotName, through, Tag: state));
    }

    /// <summary>Accepts a gap: releases the retained log and retains again from now on.</summary>
    public void Renew(int shard)
    {
        if (!IsReady(shard)) return;
        var state = _states[shard];
        _states[shard] = new State(state.Term) { FromNowOn = true, IsSpent = true };
    }
}
