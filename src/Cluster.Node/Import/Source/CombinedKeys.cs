using Cluster.Commands.Placement;
using Cluster.Commands.Table;

namespace Cluster.Node.Import.Source;

/// <summary>
/// Finds a command or transaction that the cluster may refuse when the source's clients send it themselves. As for resharding, two hash
/// slots of a spread database count even if they share a shard by chance.
/// </summary>
internal sealed class CombinedKeys(DatabaseMap map, ShardMap shards)
{
    private readonly List<int> _keys = [];
    private readonly ByteBuffer _first = new(), _other = new();
    private (DataCommand Command, int Place)? _begin;
    private DataCommand? _crossing;
    private long? _spread;
    private bool _isAtomic;

    public static string Remedy(long? spread) => "After the import, `cluster reshard --standalone` joins the cluster into one shard. "
        + $"Or import into a whole database{(spread is null ? " of one shard, with --db" : $": --db {spread}:1, and /1 in client URLs")}";

    /// <summary>Before a transaction, and before a command outside one.</summary>
    public void Reset() => (_begin, _crossing, _spread, _isAtomic) = (null, null, null, false);

    /// <summary>Returns the objection, if there is one now.</summary>
    public string? Add(DataCommand command, CommandArguments arguments, long database, bool isInTransaction)
    {
        if (!isInTransaction) Reset();
        // A node splits a delete by shard. A source also wraps the deletes of what has expired into transactions.
        _isAtomic |= command.Name is not ("del" or "unlink" or "hdel");
        int named = CommandReader.DatabasesIn(command, arguments).First;
        command.Keys.Find(arguments, _keys);
        if (command.Name == "move") _keys.Add(1);
        for (int i = 0; i < _keys.Count && _crossing is null && (isInTransaction || _keys.Count > 1); i++)
            Add(command, i > 0 && named > 0 ? CommandReader.NumberOf(arguments[named]) : database, arguments[_keys[i]]);
        if (_crossing is null || !_isAtomic) return null;
        string first = _begin!.Value.Command.Name.ToUpperInvariant(), other = _crossing.Name.ToUpperInvariant();
        return $"{(isInTransaction ? $"a transaction or script with {first}{(first == other ? "" : $" and {other}")}" : first)} combines "
            + $"{ImportException.Quote(_first.Span)} and {ImportException.Quote(_other.Span)}. Such keys can lie in different shards, "
            + $"and clients then get -CROSSSLOT. {Remedy(_spread)}";
    }

    private void Add(DataCommand command, long database, ReadOnlySpan<byte> name)
    {
        int place = ~shards.OnlyShardOf(map.Of(database)!.Value) ?? HashSlot.Of(name);
        if (place >= 0) _spread = database;
        if (_begin?.Place == place) return;
        (_begin is null ? _first : _other).Assign(name);
        if (_begin is null) _begin = (command, place);
        else _crossing = command;
    }
}
