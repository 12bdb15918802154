using System.Collections;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// Knows what a connection has in flight, and which commands must wait for that. A shard keeps the order of one connection's batches, so
/// only commands that take another way have to wait.
/// </summary>
internal sealed class CommandOrder(CommandRouter router)
{
    private const int ReadKeyBits = 1 << 14;

    /// <summary>Hashes of the keys of unanswered READONLY reads. A collision only makes a write wait.</summary>
    private BitArray? _readKeys;

    private bool _hasReplicaReads;

    /// <summary>A change of subscriptions is unanswered. Other commands depend on its outcome, so they wait.</summary>
    private bool _changesSubscriptions;

    public bool HasCommands { get; private set; }

    public bool HasWrites { get; set; }

    /// <summary>The node has a newer map of the shards, which the router may take only when nothing is in flight.</summary>
    public bool IsMapBehind { get; set; }

    private ClientSession Session => router.Session;

    public void NoteSubscriptionChange() => _changesSubscriptions = true;

    /// <summary>No command of the connection is in flight.</summary>
    public void AllAnswered()
    {
        if (_hasReplicaReads) _readKeys!.SetAll(false);
        _hasReplicaReads = HasWrites = _changesSubscriptions = HasCommands = false;
    }

    /// <summary>Called before each command. True if it may run only after everything before it is answered.</summary>
    public bool MustWait(CommandSpec? spec, CommandArguments arguments)
    {
        if (IsMapBehind) return true;
        // A change of functions does not use the connection's session, so no shard keeps its order.
        if (HasCommands && arguments.Is(0, "FUNCTION"u8) && FunctionChange.IsOne(arguments)) return true;
        if (MustWaitToBlock(spec, arguments) || MustWaitForSubscriptions(spec)) return true;
        // A write may wait for the disk, be deferred or be repeated. Its LSN is final only once it is answered.
        if (HasWrites && arguments.Count == 2 && arguments.Is(0, "CLUSTER"u8) && arguments.Is(1, "BOOKMARK"u8)) return true;
        // READONLY reads and writes go to different replicas, so no shard keeps their order. A deferred read could see a later write of
        // its own connection. That write therefore waits until the read is answered.
        if (!Session.ReadOnly && !_hasReplicaReads) return false;
        if (spec is null || !spec.Accepts(arguments.Count)) return false;
        bool writes = (spec.Traits & CommandTraits.Write) != 0;
        bool reads = (spec.Traits & CommandTraits.ReadOnly) != 0 && Session.ReadOnly && router.Transaction is not { IsOpen: true };
        if (writes ? !_hasReplicaReads : !reads) return false;
        _readKeys ??= new BitArray(ReadKeyBits);
        _hasReplicaReads = true;
        var keys = router.KeysOf(spec, arguments);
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

    /// <summary>A command that may wait gets a round of its own, so that the replies before it are sent meanwhile.</summary>
    private bool MustWaitToBlock(CommandSpec? spec, CommandArguments arguments)
    {
        bool followsOthers = HasCommands;
        HasCommands = true;
        return followsOthers && router.Transaction is not { IsOpen: true } && spec is not null && spec.Accepts(arguments.Count)
            && BlockingCalls.TimeoutOf(spec, arguments) is not null;
    }

    private bool MustWaitForSubscriptions(CommandSpec? spec) => _changesSubscriptions && spec?.HasAny(CommandTraits.Subscribes) != true;
}
