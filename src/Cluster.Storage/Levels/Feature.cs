namespace Cluster.Storage.Levels;

/// <summary>
/// Every format or message that some older build cannot read (docs/design/membership.md#feature-levels). Its writer asks
/// <see cref="IFeatures"/> first, so a mixed cluster writes only what its oldest build reads.
/// The hundreds of a value are the feature's level, which never changes. The rest is never stored or sent.
/// </summary>
internal enum Feature
{
    /// <summary>Topology format 4, which includes the level.</summary>
    LevelInTopology = 200,

    /// <summary>Logs hold clock records, at which timestamps may go back.</summary>
    ClockRecords = 300,

    /// <summary>Shards hold keys that clients cannot see or flush. The page logs of SQLite databases and buckets consist of them.</summary>
    SystemKeys = 400,

    /// <summary>Keys have tags, and batches hold the commands of all data types, and scripts.</summary>
    DataCommands = 500,

    /// <summary>Keys have pages, and so have the long replies of a session.</summary>
    Pages,

    /// <summary>Links carry the messages of publishers, and the invalidations of client-side caches.</summary>
    Broker,

    /// <summary>The head of a list or stream holds its newest entries beside its pages (C30).</summary>
    EndBuffers = 600,

    /// <summary>Nodes send each other requests over their links.</summary>
    PeerRequests = 700,

    /// <summary>A replica fetches damaged bytes from another.</summary>
    PeerRepairs,

    /// <summary>A link acknowledges frames often enough for its peer to time them.</summary>
    LinkWindow,

    /// <summary>A leader sends replies ahead of the pulls, and a reply may take two heartbeats.</summary>
    PullWindow,

    /// <summary>A leader says that it uses no lease.</summary>
    NoLeaseNotice,

    /// <summary>The shards of a node share the sync of one file.</summary>
    SharedWal,

    /// <summary>There are databases other than 0.</summary>
    Databases,

    /// <summary>Shards hold journals.</summary>
    Journals,

    /// <summary>Shards take the commands of an import.</summary>
    Imports,

    /// <summary>Large strings lie in pages (C35).</summary>
    PagedStrings,

    /// <summary>A large removal leaves its pages to a sweep.</summary>
    Trash,

    /// <summary>Long elements of a list have checksums.</summary>
    ElementChecksums,

    /// <summary>The fields of a hash expire.</summary>
    ExpiringFields,

    /// <summary>A batch says that its reads are no uses of their keys.</summary>
    UntouchedReads,

    /// <summary>A forwarded batch carries the context of its trace.</summary>
    ForwardedTraces,

    /// <summary>The broker tells the other nodes of SCRIPT FLUSH.</summary>
    SharedScriptFlush,

    /// <summary>The topology holds the limits of replication slots.</summary>
    SharedSlotLimits,

    /// <summary>The topology marks the nodes that are absent.</summary>
    Presence,

    /// <summary>The topology holds users and settings.</summary>
    SharedConfig,

    /// <summary>The topology holds a map of the shards, which a move changes.</summary>
    Moves,

    /// <summary>A shard that has lost archived records continues in a new branch of the archive.</summary>
    ArchiveBranches,

    /// <summary>The archive knows that an idle shard has written nothing, without time records.</summary>
    ArchiveRests,

    /// <summary>SQLite databases are created at run time, and serve SQL over HTTP.</summary>
    SqlCatalog,

    /// <summary>A bucket keeps the receipts of writes.</summary>
    BucketReceipts,

    /// <summary>Documents expire.</summary>
    BucketExpiry,

    /// <summary>New indexes of a bucket have the second version of keys.</summary>
    SecondIndexKeys,

    /// <summary>The deltas of a bucket's pages copy ranges.</summary>
    DeltaCopies,

    /// <summary>The first shard has the only copy of the scripts and functions.</summary>
    SharedCode = 800,

    /// <summary>The topology says how nodes present themselves to clients.</summary>
    SharedIdentity,

    /// <summary>The topology orders snapshots of all shards.</summary>
    SnapshotOrders,

    /// <summary>The topology names the cluster from whose archive this one was restored.</summary>
    RestoreOrigin,

    /// <summary>Some nodes are readers.</summary>
    Readers,

    /// <summary>A move gives all databases to one shard.</summary>
    SingleShardMoves,

    /// <summary>An attempt of a move keeps the keys that earlier ones have copied.</summary>
    ResumedMoves,

    /// <summary>A shard that objects to a move names the key. Older nodes would show it to any caller.</summary>
    KeysInObjections,

    /// <summary>A stored reply quotes values instead of repeating them.</summary>
    ReplyQuotes,

    /// <summary>A leader tells a forwarding node to keep waiting.</summary>
    PendingForwards,

    /// <summary>A batch names its client.</summary>
    ClientLabels,

    /// <summary>A replica reports that its disk is nearly full.</summary>
    HeadroomReports,

    /// <summary>Journals have deletion marks, migrations and drops.</summary>
    JournalUpkeep,

    /// <summary>Snapshots in the archive share parts.</summary>
    LayeredSnapshots,

    /// <summary>The archive says which tails a restore may skip.</summary>
    TailSkips,

    /// <summary>A bucket stores its mapping, and a deleted one its horizon.</summary>
    BucketState,

    /// <summary>No node reads an SQL request or result into memory to pass it on.</summary>
    LargeSqlMessages,

    /// <summary>The topology holds a set of defaults, and the settings of the whole cluster.</summary>
    StoredSettings = 900,

    /// <summary>Nodes tell each other which clients they have.</summary>
    ClientTopics,

    /// <summary>A voter endorses the reads that it forwards (R22).</summary>
    Endorsements,

    /// <summary>A leader says that its lease rests only on the promise of R21.</summary>
    ShortLeaseNotice,

    /// <summary>The order of a transfer names its deadline, so that the lease can return (R25).</summary>
    TransferDeadlines,

    /// <summary>A forwarded batch names its connection.</summary>
    ForwardedLanes,

    /// <summary>A bucket holds collections of documents.</summary>
    DocumentCollections,

    /// <summary>A slot asks for elements, and records then carry notes.</summary>
    ElementSlots,

    /// <summary>A small tail of the archive lies within its side object.</summary>
    InlineTails,

    /// <summary>A node reports that it rebuilds its SQLite databases or buckets.</summary>
    RebuildReports,

    /// <summary>A slot asks for edits, and notes then describe large strings and removals by value.</summary>
    EditSlots = 1000,

    /// <summary>A topology record may be a delta, and a node stores changes of users and settings as deltas.</summary>
    TopologyDeltas,

    /// <summary>The writer of a SQLite database knows the state of its last sync by that sync's position.</summary>
    SyncedStateNames = 1010,

    /// <summary>The topology holds the stages of key rotations, and the operator's reminders.</summary>
    KeyRotation = 1030,

    /// <summary>A leader lets a follower defer its next pull until it has flushed, so that the pull is its acknowledgement.</summary>
    DeferredPulls = 1060,

    /// <summary>A cluster that stores no settings from its founding stores single ones.</summary>
    SingleSettings = 1100,

    /// <summary>A database that cluster.sqlite.databases lists stays deleted. An older node would create it again.</summary>
    ListedDatabaseDeletion = 1120,
}
