using System.Collections;

namespace Cluster.Server.Redis.Commands;

// Commands that wait for earlier ones of their connection.
// READONLY reads and writes go to different replicas, so no shard keeps their order. A deferred read could see a later write of its own
// connection. That write therefore waits until the read is answered.
// A write may wait for the disk, be deferred or be repeated. Its LSN is final once it is answered, so a bookmark waits until then.
internal sealed partial class CommandRouter
{
    private const int ReadKeyBits = 1 << 14;

    /// <summary>Hashes of the keys of unanswered READONLY reads. A collision only makes a write wait.</summary>
    private BitArray? _readKeys;

    private bool _hasReplicaReads;
    private bool _hasWrites;
    private bool _isMapBehind;

    /// <summary>No command of the connection is in flight.</summary>
    public void AllAnswered()
    {
        if (_hasReplicaReads) _readKeys!.SetAll(false);
        _hasReplicaReads = _hasWrites = _changesSubscriptions = _hasCommands = false;
    }

    /// <summary>Takes the node's map if no command is in flight. Otherwise the next command waits for that.</summary>
    private void FollowMap()
    {
        var newest = services.Backend?.Router.Map;
        _isMapBehind = Map is not null && _hasCommands && newest!.Stage != Map.Stage;
        if (newest == Map || _isMapBehind) return;
        if (Map is not null) session.FollowWrites(newest!);
        Map = newest!;
    }

    /// <summary>Called before each command. True if it may run only after everything before it is answered.</summary>
    public bool MustWait(CommandSpec? spec, CommandArguments arguments)
    {
        if (_isMapBehind) return true;
        // A change of functions does not use the connection's session, so no shard keeps its order.
        if (_hasCommands && arguments.Is(0, "FUNCTION"u8) && FunctionChange.IsOne(arguments)) return true;
        if (MustWaitToBlock(spec, arguments) || MustWaitForSubscriptions(spec)) return true;
        if (_hasWrites && arguments.Count == 2 && arguments.Is(0, "CLUSTER"u8) && arguments.Is(1, "BOOKMARK"u8)) return true;
        if (!session.ReadOnly && !_hasReplicaReads) return false;
        if (spec is null || !spec.Accepts(arguments.Count)) return false;
        bool writes = (spec.Traits & CommandTraits.Write) != 0;
        bool reads = (spec.Traits & CommandTraits.ReadOnly) != 0 && session.ReadOnly && Transaction is not { IsOpen: true };
        if (writes ? !_hasReplicaReads : !reads) return false;
        _readKeys ??= new BitArray(ReadKeyBits);
        _hasReplicaReads = true;
        var keys = KeysOf(spec, arguments);
        if (keys.Count == 0)
        {
            // SCAN, DBSIZE and FLUSHALL concern every key.
            if (reads) _readKeys.SetAll(true);
            return writes;
        }

        foreach (int i in keys)
        {
            var hash = default(HashCode);
            hash.AddBytes(arguments[i]);
            int bit = hash.ToHashCode() & (ReadKeyBits - 1);
            if (reads) _readKeys[bit] = true;
            else if (_readKeys[bit]) return true;
        }

        return false;
    }
}
