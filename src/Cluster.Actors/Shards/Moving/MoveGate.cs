using Cluster.Storage;
using Cluster.Storage.Keys;
using Cluster.Storage.Sessions;

namespace Cluster.Actors.Shards;

/// <param name="Allowed">The keys that it can use after the move, once they are known. Finding them hashes all that it declares.</param>
internal readonly record struct ReviewedCommand(CommandBatch Batch, int Index, KeyRange? Allowed = null);

/// <summary>
/// What a shard's phase allows its clients (docs/design/moves.md). Owned by the shard's actor.
/// M31: from the append of a pause on, the leader evaluates nothing. It sends commands away only once the seal is committed.
/// </summary>
internal sealed class MoveGate
{
    private readonly ShardStore _store;
    private readonly ShardRouter _router;
    private readonly KeyHash _mark;
    private readonly int _shard;
    private bool _hasBegunReview;

    public MoveGate(int shard, ShardStore store, ShardRouter router)
    {
        (_shard, _store, _router, _mark) = (shard, store, router, store.HashOf(MoveMark.Key));
        BornIn = shard == ShardId.Meta ? 0 : router.Map[shard].BornIn;
        CommitAdvanced();
    }

    public int BornIn { get; }

    /// <summary>With pending records. Only while this replica leads.</summary>
    public MovePhase Phase { get; private set; }

    public MovePhase Committed { get; private set; }

    /// <summary>The newest mark. Null until this leader has read it.</summary>
    public MoveMark? Mark { get; set; }

    /// <summary>The replay is far behind. Writes wait until it has caught up.</summary>
    public bool HoldsWrites { get; set; }

    /// <summary>The first command of this leadership that would fail after the move, or empty.</summary>
    public string Objection { get; private set; } = "";

    public bool Serves => IsServing(Phase);

    public bool ServesCommitted => IsServing(Committed);

    public bool IsSealed => Committed == MovePhase.Sealed;

    /// <summary>
    /// Tells apart the watches of different shards, whose terms and LSNs may be equal. 0 in a shard of the first topology.
    /// </summary>
    public long WatchTag => BornIn == 0 ? 0 : (_shard + 1L) << WatchToken.TagShift;

    public KeyLookup Find() => _store.Find(_mark);

    /// <summary>A named write needs the horizon.</summary>
    public bool Holds(CommandBatch batch) =>
        !(Serves || IsSealed) || (batch.IsExplicit && BornIn > 0 && Mark is null) || (HoldsWrites && batch.HasWrite);

    /// <summary>Answers a named write whose session is older than this shard, or began after its seal.</summary>
    public bool TryAnswerNamed(CommandBatch batch)
    {
        if (!batch.IsExplicit) return false;
        long birth = SessionId.BirthOf(batch.Stamp.Id);
        if (BornIn > 0 && birth <= Mark!.Value.Horizon)
        {
            for (int i = 0; i < batch.Count; i++) batch.SetError(i, ShardErrors.SessionOfParent);
            return true;
        }

        if (!IsSealed || birth <= _store.Sessions.Committed.NewestBirth) return false;
        batch.MoveFrom(0);
        return true;
    }

    public void BeginLeading()
    {
        (Phase, HoldsWrites, Objection, _hasBegunReview) = (MoveMark.PhaseOf(Find()), false, "", false);
        Mark = Phase == MovePhase.None ? default(MoveMark) : null;
    }

    public void Appended(MoveMark mark)
    {
        (Phase, Mark, HoldsWrites) = (mark.Phase, mark, false);
        if (mark.Phase == MovePhase.Moving) (Objection, _hasBegunReview) = ("", false);
    }

    /// <summary>True once in each attempt and leadership, as soon as commands are reviewed.</summary>
    public bool BeginsReview() => !_hasBegunReview && (_hasBegunReview = MapToReview() is not null);

    public void CommitAdvanced() => Committed = MoveMark.PhaseOf(_store.FindCommitted(_mark));

    /// <summary>Looks for commands whose keys the move would part.</summary>
    public void Review(CommandBatch batch)
    {
        if (MapToReview() is { } map && ObjectionTo(batch, map) is { } objection) Objection = objection;
    }

    /// <summary>A READONLY batch whose keys the move would part goes to the leader, because the driver asks only there.</summary>
    public bool NeedsReview(CommandBatch batch) =>
        Committed == MovePhase.Moving && MapAfter() is { } map && ObjectionTo(batch, map) is not null;

    /// <summary>The command needs those keys, which it may not have declared. A worker may call it too: it only sets a text.</summary>
    public void Review(ref ReviewedCommand command, KeyRange keys)
    {
        if (MapToReview() is not { } map) return;
        var (batch, index, known) = command;
        known ??= CommandHome.NameOf(batch, index) is null ? KeyRange.All : AllowedTo(batch, index, map);
        command = command with { Allowed = known };
        if (!known.Value.Contains(keys))
            Objection = $"a client's {CommandHome.NameOf(batch, index)} has used {keys}, which need not be in its shard";
    }

    private string? ObjectionTo(CommandBatch batch, ShardMap map)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch[i].Kind is not (CommandKind.Call or CommandKind.SetMany or CommandKind.Transaction)) continue;
            string? keys = CommandHome.Of(batch, i, map, _shard) == CommandHome.Several ? "keys that would be in different shards"
                : LosesWholeDatabase(batch, i, map) && CommandHome.SlotOf(batch, i) == CommandHome.Several ? "keys of different hash slots"
                : null;
            if (keys is not null && CommandHome.NameOf(batch, i) is { } name)
                return $"a client has sent {name} with {keys} (database {CommandHome.DatabaseOf(batch, i)})";
        }

        return null;
    }

    private KeyRange AllowedTo(CommandBatch batch, int index, ShardMap map)
    {
        if (CommandHome.Of(batch, index, map, _shard) is not (>= 0 and var home)) return default;
        var keys = map[home].Keys;
        if (!LosesWholeDatabase(batch, index, map)) return keys;
        int slot = CommandHome.SlotOf(batch, index);
        return KeyRange.Of(keys.Whole, slot < 0 ? 0 : keys.Spread, slot, slot);
    }

    /// <summary>Its client may be one for a single Redis. That the keys of this command stay together would then be only luck.</summary>
    private bool LosesWholeDatabase(CommandBatch batch, int index, ShardMap map) =>
        CommandHome.DatabaseOf(batch, index) is var database && map[_shard].Keys.HasWhole(database) && map.OnlyShardOf(database) is null;

    private ShardMap? MapToReview() => Phase == MovePhase.Moving && Objection.Length == 0 ? MapAfter() : null;

    private ShardMap? MapAfter() => _router.Map is var map && map.Parents.Contains(_shard) ? map.Finished : null;

    private bool IsServing(MovePhase phase) => phase is MovePhase.Moving or MovePhase.Open || (phase == MovePhase.None && BornIn == 0);
}
