namespace Cluster.Storage.Levels;

/// <summary>
/// Every format or message that a build of the base level cannot read (docs/design/membership.md#feature-levels). Its writer
/// asks <see cref="Features"/> first, so a mixed cluster writes only what its oldest build reads.
/// The hundreds of a value are the feature's level, which never changes. The rest is never stored or sent.
/// </summary>
internal enum Feature
{
    /// <summary>A cluster that stores no settings from its founding stores single ones.</summary>
    SingleSettings = 1100,

    /// <summary>A database that cluster.sqlite.databases lists stays deleted. An older node would create it again.</summary>
    ListedDatabaseDeletion = 1120,

    /// <summary>A collection has an index on an expression, or on a part of its documents.</summary>
    IndexDefinitions = 1127,

    /// <summary>An archiver asks those of the other nodes to archive the time of their idle shards.</summary>
    ArchiveTimeRequests = 1140,

    /// <summary>The archive moves to another store. An older node would release its log meanwhile, and mix up the credentials.</summary>
    ArchiveMoves = 1141,

    /// <summary>A record marks the collections that it replaces, for an undo. An older node would refuse to reshard such a log.</summary>
    ReplacementMarks = 1142,

    /// <summary>A page log keeps the single transactions of an entry for an undo. An older node would never delete them.</summary>
    EntrySteps = 1150,

    /// <summary>A database's log keeps the batons with which transactions have begun. An older node would never delete them.</summary>
    BegunBatons = 1161,

    /// <summary>A space with keys whose names are lost is retired. An older node would give it to a database again.</summary>
    RetiredSpaces = 1170,

    /// <summary>Links ask and answer the rounds of reads. An older node would drop the rest of a frame with such an item.</summary>
    LinkRounds = 1174,

    /// <summary>A slot follows a database or a bucket, whose entries then have change lists.</summary>
    SourceSlots = 1180,

    /// <summary>A collection has a reserved name, as that with the progress of subscriptions. An older node refuses the name.</summary>
    ReservedCollections = 1185,

    /// <summary>A key is a JSON document. An older node does not know its tags, and would neither keep nor delete its pages.</summary>
    JsonDocuments = 1190,

    /// <summary>A forwarded write says which earlier replies of its connection are still on their way.</summary>
    PipelinePlaces = 1193,

    /// <summary>The id of a named session marks it as belonging to a user. An older node would read the mark as a time.</summary>
    UserSessions = 1194,

    /// <summary>A stream orders its deliveries, has released entries, or remembers idempotent IDs.</summary>
    StreamOptions = 1196,

    /// <summary>The number of databases changes, or exceeds 16.</summary>
    DatabaseCount = 1197,
}
