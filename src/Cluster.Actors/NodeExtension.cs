using Akka.Actor;

namespace Cluster.Actors;

/// <summary>
/// Carries the node's context into actors that Akka creates by itself (the downing provider's). Set right after the system was created.
/// </summary>
internal sealed class NodeExtension : IExtension
{
    private volatile NodeContext? _context;

    public NodeContext? Context { get => _context; set => _context = value; }

    /// <summary>Something has connected to the remoting port.</summary>
    internal bool WasDialled { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public static NodeExtension Get(ActorSystem system) => system.WithExtension<NodeExtension, NodeExtensionProvider>();
}

internal sealed class NodeExtensionProvider : ExtensionIdProvider<NodeExtension>
{
    public override NodeExtension CreateExtension(ExtendedActorSystem system) => new();
}
