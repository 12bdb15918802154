namespace Cluster.Client;

/// <summary>What a handler may need besides its change.</summary>
public sealed class SubscriptionContext
{
    internal SubscriptionContext(IServiceProvider services, CancellationToken cancellationToken)
    {
        Services = services;
        CancellationToken = cancellationToken;
    }

    /// <summary>A scope for the changes that commit together.</summary>
    public IServiceProvider Services { get; }

    /// <summary>Cancelled when the application stops, or this instance no longer runs the subscription.</summary>
    public CancellationToken CancellationToken { get; }
}
