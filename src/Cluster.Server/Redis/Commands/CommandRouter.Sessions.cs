namespace Cluster.Server.Redis.Commands;

/// <summary>
/// The write after CLUSTER SESSION gets its own batch, which carries the client's session and sequence. Shards order writes by sequence
/// only within a session. So this write starts after all earlier replies, and later commands wait for its reply.
/// </summary>
internal sealed partial class CommandRouter
{
    private NamedWrite _named;
    private int _namedBatch = None;
    private (int Database, int Slot) _namedKey;

    /// <summary>Whether CLUSTER SESSION named the current command.</summary>
    public bool IsNamed => _named.IsPresent;

    /// <summary>Assigns the pending session and sequence, if any, to the current command.</summary>
    public void BeginNamed()
    {
        _named = session.NextWrite;
        session.NextWrite = default;
    }

    public void EndNamed()
    {
        if (!IsNamed) return;
        _named = default;
        _namedBatch = None;
        _round.SealUntilAnswered();
    }

    public void FailNamed() => Fail("CROSSSLOT nothing was applied: a session write must have keys, all in one shard"u8);

    private void ExecuteNamed(CommandSpec spec, CommandArguments arguments)
    {
        BeginNamed();
        if (KeysOf(spec, arguments) is { Count: > 0 } keys && AreOfOneShard(keys, arguments)) spec.Handler(this, arguments);
        else FailNamed();
        EndNamed();
    }

    /// <summary>It may be the retry of a write that a retired shard has applied, so it asks that one first.</summary>
    private int NamedBatch(int shard)
    {
        if (_namedBatch != None) return _namedBatch;
        if (Map[shard].Keys.Owns(_namedKey.Database, _namedKey.Slot)) shard = Map.OldestShardOf(_namedKey.Database, _namedKey.Slot);
        _namedBatch = _round.NewBatch(shard, readOnly: false, session.Policy);
        _round.Batch(_namedBatch).NameWrite(_named);
        return _namedBatch;
    }
}
