using Cluster.Commands.SortedSets;

namespace Cluster.Commands.Execution;

/// <summary>The classes of keyspace notifications.</summary>
[Flags]
internal enum KeyEvent
{
    None = 0,
    Generic = 1,
    String = 2,
    List = 4,
    Set = 8,
    Hash = 16,
    SortedSet = 32,
    Expired = 64,
    Stream = 128,
    New = 256,
    Evicted = 512,
    Module = 1024,
    Miss = 8192,
}
