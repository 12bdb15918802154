namespace Cluster.Server.Redis.Commands;

// MOVED names a node only if that node will accept the command. Otherwise clients would be redirected in a loop.
internal sealed partial class CommandRouter
{
    /// <summary>A client that lists keys node by node needs a current slot map, and most refresh theirs only after MOVED.</summary>
    /// <remarks>The slot map describes only database 0.</remarks>
    private bool Redirects =>
        Database == 0 && !session.IsNeverRedirected && (services.Routing == Routing.Redirect || session.IsNamedPerNode)
        && services.Identity == Identity.Cluster;

    public bool Leads(int shard) => Backend!.Directory[shard].Leadership.Leader == services.NodeId;

    /// <summary>
    /// With <see cref="Redirects"/>: answers MOVED and returns true if another node leads the key's shard. While no leader is
    /// known the command is forwarded like any other, and waits.
    /// </summary>
    public bool Redirected(ReadOnlySpan<byte> key, bool read)
    {
        // A transaction's keys were checked when its commands were queued.
        if (!Redirects || _collecting) return false;
        int slot = HashSlot.Of(key);
        var cell = Backend!.Directory[ShardOf(key)];
        if (read && session.ReadOnly && cell.HasLocalReplica) return false;
        if (cell.Leadership.Leader is not { } leader || leader == services.NodeId) return false;
        if (services.Topology.Current.Find(leader) is not { } node) return false;
        Fail($"MOVED {slot} {node.Resp}");
        return true;
    }

    /// <summary>For a command whose arguments are all keys. Keys of several shards have no common leader and are forwarded.</summary>
    public bool RedirectedAll(CommandArguments arguments, bool read)
    {
        if (!Redirects) return false;
        int shard = ShardOf(arguments[1]);
        for (int i = 2; i < arguments.Count; i++)
            if (ShardOf(arguments[i]) != shard) return false;
        return Redirected(arguments[1], read);
    }

    /// <summary>A transaction follows its first key. A key of another shard is not redirected: EXEC answers CROSSSLOT.</summary>
    public bool IsOfTransactionShard(ClientTransaction transaction, ReadOnlySpan<byte> key)
    {
        int shard = ShardOf(key);
        if (transaction.Watches.Count > 0) return shard == ShardOf(transaction.Watches[0].Database, transaction.Watches[0].Key);
        return !transaction.IsOpen || shard == (transaction.FirstShard ??= shard);
    }

    private bool RedirectedQueued(ClientTransaction transaction, ReadOnlySpan<byte> key) =>
        Redirects && IsOfTransactionShard(transaction, key) && Redirected(key, read: false);
}
