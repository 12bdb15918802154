using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Table;

/// <summary>The static properties of a command. COMMAND shows those that Redis has too.</summary>
[Flags]
internal enum CommandTraits
{
    None = 0,
    Write = 1,
    ReadOnly = 2,
    Fast = 4,
    Admin = 8,

    /// <summary>Allowed while the node is still loading.</summary>
    Loading = 16,

    /// <summary>Refused between MULTI and EXEC: it concerns the connection itself, or the cluster.</summary>
    NoMulti = 32,

    /// <summary>Takes effect at once between MULTI and EXEC.</summary>
    EndsQueueing = 64,

    /// <summary>Allowed before authentication.</summary>
    NoAuth = 128,

    /// <summary>May wait for another client's write.</summary>
    Blocking = 256,

    /// <summary>Refused in a script.</summary>
    NoScript = 512,

    /// <summary>In the ACL category `dangerous`.</summary>
    Dangerous = 1024,

    /// <summary>Concerns every shard. A transaction can hold it only if there is just one.</summary>
    AllShards = 1 << 16,

    /// <summary>
    /// May share a batch with the writes of other clients (C29). It does not wait, and has a short reply. It deletes no collection,
    /// because a shared record would hide from a change feed that the key came and went.
    /// </summary>
    Combinable = 1 << 17,

    /// <summary>Only removes data. A full node accepts it, although it may need a page or a garbage marker.</summary>
    Removes = 1 << 18,

    /// <summary>Hands stored elements to a worker. It may add keys to a full node, within a reserve.</summary>
    Moves = 1 << 19,

    /// <summary>May visit every client, command or tracked key of the node, or wait for a file. It stays off the event loops.</summary>
    Lengthy = 1 << 20,

    /// <summary>Changes the node or the connection. In a transaction it runs once EXEC has succeeded.</summary>
    ChangesNode = 1 << 21,

    /// <summary>Can show the effect of a command with <see cref="ChangesNode"/>, so it keeps its place behind one.</summary>
    ShowsNode = 1 << 22,

    /// <summary>Changes the connection's subscriptions.</summary>
    Subscribes = 1 << 23,

    /// <summary>Allowed to a subscriber in RESP2.</summary>
    WhileSubscribed = 1 << 24,

    /// <summary>CLIENT PAUSE WRITE holds it, although it is no write.</summary>
    PausedAsWrite = 1 << 25,

    /// <summary>Reads only the collection that its first argument names. A connection may run it itself (C72).</summary>
    Direct = 1 << 26,

    FastRead = ReadOnly | Fast,
    FastWrite = Write | Fast,
}

/// <summary>The section of the command reference that lists a command. Most are also ACL categories.</summary>
internal enum CommandGroup
{
    Connection,
    Server,
    Cluster,
    Generic,
    String,
    Bitmap,
    HyperLogLog,
    Hash,
    List,
    Set,
    SortedSet,
    Geo,
    Stream,
    Json,
    Transactions,
    Scripting,
    PubSub,
    Journal,
    Import,
}
