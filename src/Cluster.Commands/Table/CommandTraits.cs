namespace Cluster.Commands;

/// <summary>The static properties of a command, as shown by COMMAND.</summary>
[Flags]
public enum CommandTraits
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

    FastRead = ReadOnly | Fast,
    FastWrite = Write | Fast,
}

/// <summary>The section of the command reference that lists a command. Most are also ACL categories.</summary>
public enum CommandGroup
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
    Transactions,
    Scripting,
    PubSub,
}
