using System.Runtime.Serialization;

namespace Cluster.Shards.Wire;

/// <summary>
/// A message from the network does not have the documented shape. It derives from <see cref="SerializationException"/>
/// because that is what remoting logs and drops without giving up the association.
/// </summary>
internal sealed class WireFormatException(string message) : SerializationException(message)
{
    /// <summary>The format is that of a newer build.</summary>
    public bool IsOfNewerBuild { get; init; }
}
