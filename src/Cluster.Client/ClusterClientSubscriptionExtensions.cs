using Cluster.Client.Subscriptions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Cluster.Client;

/// <summary>Passes changes to a handler, on one instance of the application at a time (docs/subscriptions.md).</summary>
public static class ClusterClientSubscriptionExtensions
{
    private const int NameLengthMax = 48;

    /// <summary>
    /// The handler gets a copy of the source, and then each change in order. Its writes to the target take effect exactly once. It may
    /// run again for a change, as after a failure, so anything else that it does may happen twice. Also adds a health check, and a
    /// <see cref="Subscription"/> with the name as its key.
    /// </summary>
    /// <param name="name">Unique in the cluster: up to 48 small letters, digits, hyphens or underscores.</param>
    public static ClusterClientBuilder AddSubscription<TChange, TWriter>(
        this ClusterClientBuilder builder, string name, Func<SubscriptionSources, SubscriptionSource<TChange>> from,
        Func<SubscriptionTargets, SubscriptionTarget<TWriter>> into, Func<TChange, TWriter, SubscriptionContext, Task> handle)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(from);
        ArgumentNullException.ThrowIfNull(into);
        ArgumentNullException.ThrowIfNull(handle);
        var (source, target) = (from(new(builder)), into(new(builder)));
        if (target.Reset is not null || source.IsFromNow) return Add(builder, name, source, target, handle);
        throw new ArgumentException(
            $"The subscription {name} begins with a copy, and may need another. Give its target a reset that removes the handler's "
            + "results, or add FromNow() to its source.", nameof(into));
    }

    /// <inheritdoc cref="AddSubscription{TChange, TWriter}(ClusterClientBuilder, string,
    /// Func{SubscriptionSources, SubscriptionSource{TChange}}, Func{SubscriptionTargets, SubscriptionTarget{TWriter}},
    /// Func{TChange, TWriter, SubscriptionContext, Task})"/>
    public static ClusterClientBuilder AddSubscription<TChange, TWriter>(
        this ClusterClientBuilder builder, string name, Func<SubscriptionSources, SubscriptionSource<TChange>> from,
        Func<SubscriptionTargets, SubscriptionTarget<TWriter>> into, Func<TChange, TWriter, Task> handle)
    {
        ArgumentNullException.ThrowIfNull(handle);
        return builder.AddSubscription(name, from, into, (change, writer, _) => handle(change, writer));
    }

    /// <inheritdoc cref="AddSubscription{TChange, TWriter}(ClusterClientBuilder, string,
    /// Func{SubscriptionSources, SubscriptionSource{TChange}}, Func{SubscriptionTargets, SubscriptionTarget{TWriter}},
    /// Func{TChange, TWriter, SubscriptionContext, Task})"/>
    public static ClusterClientBuilder AddSubscription<TChange, TWriter>(
        this ClusterClientBuilder builder, string name, Func<SubscriptionSources, SubscriptionSource<TChange>> from,
        Func<SubscriptionTargets, SubscriptionTarget<TWriter>> into, Action<TChange, TWriter> handle)
    {
        ArgumentNullException.ThrowIfNull(handle);
        return builder.AddSubscription(name, from, into, (change, writer, _) =>
        {
            handle(change, writer);
            return Task.CompletedTask;
        });
    }

    /// <summary>For effects outside the cluster. The handler gets each change at least once.</summary>
    /// <param name="name">Unique in the cluster: up to 48 small letters, digits, hyphens or underscores.</param>
    /// <param name="reset">
    /// Runs before each copy, and removes the handler's results. Without it, a subscription that needs another copy waits for
    /// <see cref="Subscription.RebuildAsync"/>.
    /// </param>
    public static ClusterClientBuilder AddSubscription<TChange>(
        this ClusterClientBuilder builder, string name, Func<SubscriptionSources, SubscriptionSource<TChange>> from,
        Func<TChange, SubscriptionContext, Task> handle, Func<SubscriptionContext, Task>? reset = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(from);
        ArgumentNullException.ThrowIfNull(handle);
        var target = new SubscriptionTarget<SubscriptionContext>((services, _) => new NoTarget(builder.ClientIn(services), name), reset);
        return Add(builder, name, from(new(builder)), target, (change, context, _) => handle(change, context));
    }

    private static ClusterClientBuilder Add<TChange, TWriter>(
        ClusterClientBuilder builder, string name, SubscriptionSource<TChange> source, SubscriptionTarget<TWriter> target,
        Func<TChange, TWriter, SubscriptionContext, Task> handle)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (name.Length > NameLengthMax || !name.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '-' or '_'))
            throw new ArgumentException($"Expected up to {NameLengthMax} small letters, digits, hyphens or underscores.", nameof(name));

        builder.Add(name, services =>
        {
            var client = builder.ClientIn(services);
            client.Settings.RequireHosts("A subscription");
            var definition = new Definition<TChange, TWriter>(
                name, source.Open(services), source.IsFromNow, target.Open(services, name), target.Reset, handle);
            return new Subscription(name, new Runner<TChange, TWriter>(definition, client, services));
        });
        builder.Services.AddSingleton<IHostedService>(services => RunnerIn(services));
        return builder.AddCheck($"subscription:{name}", services => RunnerIn(services).Status);

        IRunner RunnerIn(IServiceProvider services) => services.GetRequiredKeyedService<Subscription>(name).Runner;
    }
}
