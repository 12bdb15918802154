using System.Data.Common;
using Cluster.Client.Subscriptions;
using ClusterConnections;

namespace Cluster.Client;

/// <summary>
/// Where a subscription writes exactly once. Each target has a reset, which runs before every copy and must remove all that the handler
/// has written. Only a source with FromNow needs none. A handler must not write to its own source. The package for EF Core
/// adds <c>Context</c>.
/// </summary>
public sealed class SubscriptionTargets
{
    internal SubscriptionTargets(ClusterClientBuilder builder) => Builder = builder;

    internal ClusterClientBuilder Builder { get; }

    /// <summary>Any collections of one document store.</summary>
    public SubscriptionTarget<DocumentWriter> Documents(string store, Action<DocumentWriter>? reset = null)
    {
        StoreName.Check(store);
        return new((services, name) => new DocumentTarget(Builder.ClientIn(services), store, name), AsTask(reset));
    }

    /// <summary>A SQL database. The handler gets a connection with an open transaction, which it must not end.</summary>
    public SubscriptionTarget<DbConnection> Database(string database, Func<DbConnection, Task>? reset = null)
    {
        StoreName.Check(database);
        return new((services, name) => new ConnectionTarget(Builder.ClientIn(services), database, name), reset);
    }

    /// <summary>
    /// The keys with one hash tag, which share a hash slot. A policy that evicts keys without an expiry would remove results unnoticed.
    /// </summary>
    /// <param name="hashTag">With <c>sales</c>, a key may be <c>{sales}:ada</c>.</param>
    public SubscriptionTarget<KeyWriter> Keys(string hashTag, Action<KeyWriter>? reset = null, int database = 0)
    {
        ArgumentException.ThrowIfNullOrEmpty(hashTag);
        ArgumentOutOfRangeException.ThrowIfNegative(database);
        string tag = hashTag is ['{', _, .., '}'] ? hashTag[1..^1] : hashTag;
        if (tag.AsSpan().ContainsAny('{', '}'))
            throw new ArgumentException("Expected only the hash tag, such as sales for the key {sales}:ada.", nameof(hashTag));
        return new((services, name) => new KeyTarget(Builder.ClientIn(services), database, tag, name), AsTask(reset));
    }

    private static Func<TWriter, Task>? AsTask<TWriter>(Action<TWriter>? reset)
    {
        if (reset is null) return null;
        if (reset.Method.IsDefined(typeof(System.Runtime.CompilerServices.AsyncStateMachineAttribute), inherit: false))
            throw new ArgumentException("This reset only adds writes, so it cannot be async.", nameof(reset));
        return writer =>
        {
            reset(writer);
            return Task.CompletedTask;
        };
    }
}

/// <summary>Where a subscription stores its results and its progress.</summary>
/// <typeparam name="TWriter">What the handler writes to.</typeparam>
public sealed class SubscriptionTarget<TWriter>
{
    internal SubscriptionTarget(Func<IServiceProvider, string, ITarget<TWriter>> open, Func<TWriter, Task>? reset)
    {
        Open = open;
        Reset = reset;
    }

    /// <summary>Takes the subscription's name.</summary>
    internal Func<IServiceProvider, string, ITarget<TWriter>> Open { get; }

    internal Func<TWriter, Task>? Reset { get; }
}
