using Cluster.Commands.Execution;
using Cluster.Commands.Keys;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Wire;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Sessions;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Admission;

/// <param name="Use">Null until it is needed, because finding it hashes all keys that the command declares.</param>
internal readonly record struct ReviewedCommand(CommandBatch Batch, int Index, KeyUse? Use = null);

/// <summary>The keys that a command has declared or used so far.</summary>
/// <param name="Shard">The keys of the shard that gets it after the move. Null if it copes with losing any.</param>
/// <param name="Slot">Their hash slot. Negative if they have several, or if it declares none.</param>
/// <param name="Databases">A bit for each of their databases.</param>
internal readonly record struct KeyUse(KeyRange? Shard, int Slot = 0, int Databases = 0)
{
    public KeyUse With(KeyRange keys) => this with
    {
        Slot = keys.Whole == 0 && keys.First == Slot ? Slot : CommandHome.Several,
        Databases = Databases | keys.Whole | keys.Spread,
    };
}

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

    /// <summary>False in a forced move, and without a leader, because the next one begins its review again.</summary>
    public required Func<bool> AsksLeader { get; init; }

    public required CombinationWatch Combinations { get; init; }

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
        !(Serves || IsSealed) || (batch.Attempt.IsExplicit && BornIn > 0 && Mark is null) || (HoldsWrites && batch.HasWrite);

    /// <summary>Answers a named write whose session is older than this shard, or began after its seal.</summary>
    public bool TryAnswerNamed(CommandBatch batch)
    {
        if (!batch.Attempt.IsExplicit) return false;
        long birth = SessionId.BirthOf(batch.Stamp.Id);
        if (BornIn > 0 && birth <= Mark!.Value.Horizon)
        {
            for (int i = 0; i < batch.Count; i++) batch.Replies.SetError(i, ShardErrors.SessionOfParent);
            return true;
        }

        if (!IsSealed || birth <= _store.Sessions.Committed.NewestBirth) return false;
        batch.Replies.MoveFrom(0);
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
        try
        {
            Combinations.Note(batch);
            if (MapToReview() is { } map && ObjectionTo(batch, map) is { } objection) Objection = objection;
        }
        catch (CommandFormatException)
        {
            // Its evaluation meets the same fault, and replies with it.
        }
    }

    /// <summary>A READONLY batch whose keys the move would part goes to the leader, because the driver asks only there.</summary>
    public bool NeedsReview(CommandBatch batch) => MapToRefer() is { } map && ObjectionTo(batch, map) is not null;

    /// <summary>The command needs those keys, which it may not have declared. A worker may call it too: it only sets a text.</summary>
    /// <param name="key">Its name, if it is only one.</param>
    /// <param name="needsAll">Otherwise its shard needs only some of them, as for SELECT.</param>
    /// <param name="isReadOnly">It reads committed keys on any replica. It is then interrupted, and its batch goes to the leader.</param>
    public void Review(ref ReviewedCommand command, KeyRange keys, ReadOnlySpan<byte> key, bool needsAll, bool isReadOnly)
    {
        if ((isReadOnly ? MapToRefer() : MapToReview()) is not { } map) return;
        var (batch, index, known) = command;
        var use = known ?? UseOf(batch, index, map);
        use = needsAll ? use.With(keys) : use with { Databases = use.With(keys).Databases };
        command = command with { Use = use };
        if (use.Shard is not { } shard) return;
        if ((needsAll ? shard.Contains(keys) : shard.Overlaps(keys)) && !NeedsLuck(use.Slot, use.Databases, map)) return;
        if (isReadOnly) throw new CommandInterruptedException();
        Objection = $"a client's {CommandHome.NameOf(batch, index)?.ToUpperInvariant()} has used {keys}, which need not be in its shard"
            + Details(batch, index, map, key);
    }

    private static string Details(CommandBatch batch, int index, ShardMap map, ReadOnlySpan<byte> key = default) =>
        (key.IsEmpty ? "" : $"; that was {new SampleKey(0, key.ToArray())}")
        + (CommandHome.SampleOf(batch, index, map) is [_, ..] keys ? $"; its keys include {string.Join<SampleKey>(", ", keys)}" : "")
        + (batch.Client.Text is { } client ? $"; the client is {client}" : "");

    private string? ObjectionTo(CommandBatch batch, ShardMap map)
    {
        bool spreadsWhole = (SpreadIn(map) & map[_shard].Keys.Whole) != 0;
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch[i].Kind is not (CommandKind.Call or CommandKind.SetMany or CommandKind.Transaction)) continue;
            string? keys = CommandHome.Of(batch, i, map, _shard) == CommandHome.Several ? "keys that would be in different shards"
                : spreadsWhole && CommandHome.SlotOf(batch, i, out int databases) is var slot && NeedsLuck(slot, databases, map)
                    ? (slot < 0 ? "keys of different hash slots" : "keys of different databases")
                : null;
            if (keys is not null && CommandHome.NameOf(batch, i)?.ToUpperInvariant() is { } name)
                return $"a client has sent {name} with {keys} (database {CommandHome.DatabaseOf(batch, i)}){Details(batch, i, map)}";
        }

        return null;
    }

    /// <summary>What the command declares. One that copes with CROSSSLOT may use any keys.</summary>
    private KeyUse UseOf(CommandBatch batch, int index, ShardMap map)
    {
        if (CommandHome.NameOf(batch, index) is null) return new KeyUse(Shard: null);
        var shard = CommandHome.Of(batch, index, map, _shard) is >= 0 and var home ? map[home].Keys : default;
        return new KeyUse(shard, CommandHome.SlotOf(batch, index, out int databases), databases);
    }

    /// <summary>
    /// The client of a database that is whole now may be one for a single Redis. If the move spreads that database, only luck keeps its key
    /// together with another hash slot, or with a database that stays whole.
    /// </summary>
    private bool NeedsLuck(int slot, int databases, ShardMap map)
    {
        int spread = SpreadIn(map);
        return (databases & spread & map[_shard].Keys.Whole) != 0 && (slot < 0 || (databases & ~spread) != 0);
    }

    private static int SpreadIn(ShardMap map)
    {
        int spread = 0;
        for (int database = 0; database < Databases.Usual; database++)
            if (map.OnlyShardOf(database) is null) spread |= 1 << database;
        return spread;
    }

    private ShardMap? MapToReview() => Phase == MovePhase.Moving && Objection.Length == 0 ? MapAfter() : null;

    private ShardMap? MapToRefer() => Committed == MovePhase.Moving && AsksLeader() ? MapAfter() : null;

    private ShardMap? MapAfter() => _router.Map is var map && map.Parents.Contains(_shard) ? map.Finished : null;

    private bool IsServing(MovePhase phase) => phase is MovePhase.Moving or MovePhase.Open || (phase == MovePhase.None && BornIn == 0);
}
