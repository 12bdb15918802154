namespace Cluster.Actors.Topology;

/// <summary>The feature levels of release 0.5.0 and before. The engine names each <see cref="Feature"/> instead.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FeatureLevels
{
    /// <summary>Everything that predates levels: peer protocol 3 and topology formats 1 to 3. Such builds report no levels.</summary>
    public const int First = 1;

    /// <summary>Topology format 4, which includes the level.</summary>
    public const int NamedInTopology = 2;

    /// <summary>Logs may hold clock records, at which timestamps may go back.</summary>
    public const int ClockRecords = 3;

    /// <summary>Shards may hold system keys, which clients cannot see or flush. Page logs consist of them.</summary>
    public const int SystemKeys = 4;

    /// <summary>Keys may have tags and pages, and batches may hold data commands.</summary>
    public const int Collections = 5;

    /// <summary>The head of a list or stream may hold its newest entries beside its pages.</summary>
    public const int EndBuffers = 6;

    /// <summary>Nodes ask each other over their links, also for the repair of damaged files. Shards may hold journals.</summary>
    /// <remarks>It also brings the databases other than 0, and the shared WAL.</remarks>
    public const int PeerRequests = 7;

    /// <summary>What holds for the whole cluster is committed once, such as its functions and its identity.</summary>
    public const int ClusterState = 8;

    /// <summary>The users and settings in the topology may hold a set of defaults, and the settings of the whole cluster.</summary>
    public const int StoredSettings = 9;

    /// <summary>Nodes may tell each other which clients they have (docs/formats/broker-stream.md).</summary>
    public const int ClientTopics = 9;

    /// <summary>Voters endorse the reads that they forward. A lease is announced, and returns after a failed transfer.</summary>
    public const int FastReads = 9;

    /// <summary>A forwarded batch names its connection, so that the leader holds only that one behind a slow command.</summary>
    public const int ForwardedLanes = 9;

    /// <summary>A bucket may hold collections of documents.</summary>
    public const int DocumentCollections = 9;

    /// <summary>A slot may ask for elements, and records then carry notes (docs/formats/notes.md).</summary>
    public const int ElementSlots = 9;

    /// <summary>A small tail of the archive lies within its side object.</summary>
    public const int InlineTails = 9;

    /// <summary>A node reports that it rebuilds its SQLite databases or buckets.</summary>
    public const int RebuildReports = 9;
}
