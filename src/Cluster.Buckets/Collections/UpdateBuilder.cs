using System.Linq.Expressions;
using System.Numerics;
using System.Runtime.CompilerServices;
using Cluster.Buckets.Typed;

namespace Cluster.Buckets;

/// <summary>The members that an update changes. A value is always data, and every step sees the object as it was before.</summary>
public sealed class UpdateBuilder<T>
{
    private readonly TypedUpdate _update;

    internal UpdateBuilder(TypedUpdate update) => _update = update;

    [OverloadResolutionPriority(1)] // for a literal null
    public UpdateBuilder<T> Set<TValue>(Expression<Func<T, TValue>> member, TValue value)
    {
        _update.Set(member, value);
        return this;
    }

    /// <summary>Sets a number, a string or a boolean to a value that is computed from the object.</summary>
    public UpdateBuilder<T> Set<TValue>(Expression<Func<T, TValue>> member, Expression<Func<T, TValue>> value)
    {
        _update.Compute(member, value);
        return this;
    }

    /// <summary>Adds to a number, or to 0 for a new key of a dictionary. An overflow fails the update.</summary>
    public UpdateBuilder<T> Increment<TValue>(Expression<Func<T, TValue>> member, TValue amount) where TValue : INumber<TValue>
    {
        _update.Increment(member, amount);
        return this;
    }

    /// <summary>Appends to a list, or adds to a set what it lacks.</summary>
    public UpdateBuilder<T> Add<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, params TItem[] items)
    {
        _update.Add(list, items);
        return this;
    }

    /// <summary>Removes all elements that equal one of these single values.</summary>
    public UpdateBuilder<T> Remove<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, params TItem[] items)
    {
        _update.Remove(list, items);
        return this;
    }
}
