namespace Cluster.Server.Resources;

/// <summary>
/// The node or verb cannot run as requested, for example because the folder belongs to another cluster. The message is one line.
/// </summary>
/// <param name="advice">A sentence that follows the cause in the message.</param>
internal sealed class NodeRefusedException(string cause, string? advice = null) : Exception(advice is null ? cause : $"{cause}. {advice}")
{
    public string Cause { get; } = cause;
}
