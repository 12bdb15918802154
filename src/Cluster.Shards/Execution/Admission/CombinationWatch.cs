using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Status;

namespace Cluster.Shards.Execution.Admission;

/// <summary>Finds the commands of a shard that combine hash slots or databases, for its node's <see cref="CombinedCommands"/>.</summary>
internal sealed class CombinationWatch(KeyRange shard, CombinedCommands combined)
{
    /// <summary>Looks at the keys that the commands declare.</summary>
    public void Note(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
            if (CommandHome.MayHaveSeveralKeys(batch, i)) Note(batch, i, DeclaredBy(batch, i));
    }

    /// <summary>The running command uses those keys, which it may not have declared. A worker may call it too.</summary>
    /// <param name="use">What it has used so far, or null.</param>
    public void Note(CommandBatch batch, int index, ref KeyUse? use, KeyRange keys)
    {
        var before = use ?? DeclaredBy(batch, index);
        var after = before.With(keys);
        use = after;
        if (after != before) Note(batch, index, after);
    }

    private static KeyUse DeclaredBy(CommandBatch batch, int index) =>
        new(Shard: null, CommandHome.SlotOf(batch, index, out int databases), databases);

    private void Note(CommandBatch batch, int index, KeyUse use)
    {
        // Without a database it has only system keys, or none.
        bool combines = use.Databases != 0 && (use.Slot < 0 || !int.IsPow2(use.Databases));
        if (combines && CommandHome.NameOf(batch, index) is { } name) combined.Note(name, shard, use.Databases, hasOneSlot: use.Slot >= 0);
    }
}
