using Cluster.Client.Subscriptions;
using ClusterConnections;

namespace Cluster.Client;

/// <summary>What a subscription can follow. The packages for EF Core and the journal add <c>Table</c> and <c>Events</c>.</summary>
public sealed class SubscriptionSources
{
    internal SubscriptionSources(ClusterClientBuilder builder) => Builder = builder;

    internal ClusterClientBuilder Builder { get; }

    /// <summary>The documents of one collection.</summary>
    /// <param name="name">By default the name of the class.</param>
    public SubscriptionSource<Change<T>> Collection<T>(string store, string? name = null) where T : class
    {
        StoreName.Check(store);
        return new(services =>
        {
            var documents = Builder.ClientIn(services).GetDocuments(store);
            return new CollectionSource<T>(store, documents, documents.Collection<T>(name));
        });
    }

    /// <summary>
    /// The keys that begin with a prefix. A key that is renamed, copied or moved there arrives like a new one, with its value. After a
    /// flush or swap of their database, a subscription with a reset begins with a new copy. Any other gets that change.
    /// </summary>
    public SubscriptionSource<KeyChange> Keys(string prefix, int database = 0)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentOutOfRangeException.ThrowIfNegative(database);
        return new(services => new KeySource(Builder.ClientIn(services), prefix, database));
    }
}

/// <summary>The changes that a subscription follows.</summary>
public sealed class SubscriptionSource<TChange>
{
    internal SubscriptionSource(Func<IServiceProvider, Source<TChange>> open) => Open = open;

    internal Func<IServiceProvider, Source<TChange>> Open { get; }

    internal bool IsFromNow { get; private init; }

    /// <summary>
    /// Leaves out the copy. The subscription begins with the first change after its health check has first passed. If the source later
    /// has changes that no feed lists, as after an import, it stops until <see cref="Subscription.RebuildAsync"/>.
    /// </summary>
    public SubscriptionSource<TChange> FromNow() => new(Open) { IsFromNow = true };
}
