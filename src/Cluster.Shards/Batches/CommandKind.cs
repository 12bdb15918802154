using Cluster.Commands.Requests;
using Cluster.Commands.Table;

namespace Cluster.Shards.Batches;

/// <summary>What a command asks of one shard. Values travel between nodes: append only.</summary>
internal enum CommandKind : byte
{
    /// <summary>Key, and the i64 <see cref="Cluster.Shards.Batches.ResumeMark"/> if it continues an MGET → bulk or nil.</summary>
    Get = KeyAction.Get,

    /// <summary>
    /// Key, value, optionally <see cref="CommandFlags.IfAbsent"/> or <see cref="CommandFlags.IfPresent"/> → ok, or nil if the condition
    /// failed.
    /// </summary>
    Set = KeyAction.Set,

    /// <summary>Key → integer 1 or 0.</summary>
    Delete = KeyAction.Delete,

    /// <summary>Key → integer 1 or 0.</summary>
    Exists = KeyAction.Exists,

    /// <summary>Several keys and values of this shard, written as one atomic record → ok.</summary>
    SetMany = 5,

    /// <summary>No key → integer: the number of the database's keys in this shard.</summary>
    Count = 6,

    /// <summary>No key → ok. One record removes every key of this shard.</summary>
    FlushAll = 7,

    /// <summary>
    /// Key → integer: ms until it expires, -1 if it never does, -2 if there is no such key. With <see cref="CommandFlags.Absolute"/> ms
    /// since 1970 instead, with <see cref="CommandFlags.Seconds"/> rounded to seconds.
    /// </summary>
    TimeToLive = KeyAction.TimeToLive,

    /// <summary>Key, i64 → integer: the sum. The expiry stays.</summary>
    Increment = KeyAction.Increment,

    /// <summary>Key, bytes → integer: the new length. The expiry stays.</summary>
    Append = KeyAction.Append,

    /// <summary>Key, i64 offset and bytes that overwrite the value from there on → integer: the new length. The expiry stays.</summary>
    SetRange = KeyAction.SetRange,

    /// <summary>Key, i64 first and i64 last byte, negative ones counted from the end → bulk.</summary>
    GetRange = KeyAction.GetRange,

    /// <summary>Key → integer: bytes of the value, 0 without one.</summary>
    Length = KeyAction.Length,

    /// <summary>
    /// Key, i64 time as for <see cref="CommandFlags.Expires"/> → integer 1 or 0. IfAbsent and IfPresent test for an existing expiry;
    /// <see cref="CommandFlags.IfLater"/> and <see cref="CommandFlags.IfSooner"/> compare with it. A past time deletes the key.
    /// </summary>
    Expire = KeyAction.Expire,

    /// <summary>Key → integer: 1 if an expiry was removed.</summary>
    Persist = KeyAction.Persist,

    /// <summary>Key → bulk or nil; the key is deleted.</summary>
    GetDelete = KeyAction.GetDelete,

    /// <summary>
    /// Key, and a new i64 expiry with <see cref="CommandFlags.Expires"/> → bulk or nil. Without the flag the expiry is removed.
    /// </summary>
    GetExpire = KeyAction.GetExpire,

    /// <summary>
    /// Commands of this shard and watches, see <see cref="TransactionReader"/> → array of the replies, or nil if a watched key has changed.
    /// One record.
    /// </summary>
    Transaction = 18,

    /// <summary>Key → bulk: a <see cref="WatchToken"/>.</summary>
    Watch = 19,

    /// <summary>No key → bulk: committed keys from a cursor on, see <see cref="BatchArguments.AddScan"/> and ScanReader.</summary>
    Scan = 20,

    /// <summary>The arguments of a <see cref="DataCommand"/> → its RESP bytes, or an error. At most one record.</summary>
    Call = 21,

    // Shard administration. Each command is alone in its batch and idempotent.

    /// <summary>Node id (16 bytes, big-endian) → ok once that voter leads.</summary>
    Transfer = 200,

    /// <summary>Node id → ok once the node is a learner that becomes a voter when it has caught up, committed.</summary>
    AddVoter = 201,

    /// <summary>Node id → ok once its removal is committed.</summary>
    RemoveVoter = 202,

    /// <summary>
    /// No key → bulk `shard:lsn:term` of the leader's newest record, once that is committed and the leadership confirmed (C3).
    /// </summary>
    Bookmark = 203,

    /// <summary>LSN, term and µs to wait (i64 each, little-endian) → ok once this replica shows that record; in a READONLY batch.</summary>
    WaitBookmark = 204,

    /// <summary>No key → bulk: this replica's staleness. Sent in a READONLY batch.</summary>
    Staleness = 205,

    /// <summary>
    /// Name of a replication slot and a <see cref="SlotCommand"/> → bulk with the first LSN that it holds, or ok if it is dropped;
    /// committed.
    /// </summary>
    ReplicationSlot = 206,

    /// <summary>No key → integer: the epoch of the asking node's waiters (<see cref="WaitReply"/>).</summary>
    CheckWaiters = 207,

    /// <summary>
    /// A try of WAIT: i64 replicas, and the i64 term of the client's writes that a failover could lose, or 0 → integer: the replicas that
    /// have the leader's log.
    /// </summary>
    CountReplicas = 208,

    /// <summary>A <see cref="MoveRequest"/> → bulk: a <see cref="Cluster.Shards.Resharding.MoveReply"/>.</summary>
    Move = 209,

    /// <summary>A cluster-wide request (AdminRequest). The local topology actor handles it, and it is never forwarded as a batch.</summary>
    Order = 210,
}

/// <summary>Values travel between nodes: append only. A bit may mean something else for another kind.</summary>
[Flags]
internal enum CommandFlags : byte
{
    None = 0,
    IfAbsent = KeyOptions.IfAbsent,
    IfPresent = KeyOptions.IfPresent,

    /// <summary>
    /// The value starts with its expiry, i64 little-endian µs: since 1970 or, if negative, relative to the leader's clock.
    /// </summary>
    Expires = KeyOptions.Expires,

    /// <summary>Set answers the value that was there before, or nil, instead of ok.</summary>
    ReturnOld = KeyOptions.ReturnOld,

    /// <summary>Set leaves the key's expiry as it is.</summary>
    KeepExpiry = KeyOptions.KeepExpiry,

    /// <summary>Expire only if the new expiry is later. No expiry counts as the latest.</summary>
    IfLater = KeyOptions.IfLater,

    /// <summary>Expire only if the new expiry is earlier.</summary>
    IfSooner = KeyOptions.IfSooner,

    /// <summary>TimeToLive returns the time since 1970.</summary>
    Absolute = KeyOptions.Absolute,

    /// <summary>TimeToLive returns seconds.</summary>
    Seconds = KeyOptions.Seconds,

    /// <summary>The Transaction or Call contains no write.</summary>
    ReadsOnly = 1,

    /// <summary>The FlushAll spares the other databases. A node that predates this flag has no others.</summary>
    OneDatabase = ReadsOnly,

    /// <summary>The reply of the Call is in RESP3.</summary>
    Resp3 = 2,

    /// <summary>The Call is a script of a client with a cache. The leader reports which keys it reads.</summary>
    ReportsReads = 4,

    /// <summary>The Call may wait. It is alone in its batch, and its key is a <see cref="TryHeader"/>.</summary>
    Try = 128,

    /// <summary>The client's time is up: the try lets no other waiter go first.</summary>
    LastTry = 64,

    /// <summary>The try only looks for the record of an earlier attempt. The client's node may set this after the submission.</summary>
    Withdrawn = 32,

    /// <summary>Get answers nil for a key that is no string, as MGET does.</summary>
    AnyType = KeyOptions.AnyType,

    /// <summary>For GetExpire with the invalid time 0: the client's time was not an integer.</summary>
    NotANumber = KeyOptions.NotANumber,

    /// <summary>This Get or Exists belongs to the same client command as the previous one.</summary>
    Joined = 128,
}
