using Akka.Actor;
using Akka.Persistence.Replicated;
using Cluster.Client.Journal;
using Microsoft.Extensions.DependencyInjection;

namespace Cluster.Client;

/// <summary>Lets a subscription follow the journal.</summary>
public static class ClusterClientEventExtensions
{
    /// <summary>
    /// The events of one type and its subtypes, read with the serializers and adapters of the application's ActorSystem. Those of one
    /// persistence id come in order. The handler is not told when events are deleted.
    /// </summary>
    /// <param name="tag">Only the events with this tag.</param>
    /// <param name="journalPluginId">For another journal than that of WithReplicatedPersistence with its usual identifier.</param>
    public static SubscriptionSource<JournalEvent<T>> Events<T>(
        this SubscriptionSources from, string? tag = null, string journalPluginId = ReplicatedPersistence.JournalId)
    {
        ArgumentNullException.ThrowIfNull(from);
        return new(services =>
        {
            var system = services.GetService<ActorSystem>()
                ?? throw new InvalidOperationException("A subscription to events needs AddAkka, with WithReplicatedPersistence.");
            return new EventSource<T>(from.Builder.ClientIn(services), (ExtendedActorSystem)system, journalPluginId, tag);
        });
    }
}
