using System.Linq.Expressions;
using System.Numerics;
using Cluster.Buckets.Legacy;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>
/// Changes to the members of a type, for every method that takes an update. Each call returns a new instance. A value is always data,
/// and every step sees the object as it was before the update.
/// </summary>
/// <remarks>For older programs. New ones keep objects in the collections of a <see cref="DocumentStore"/>.</remarks>
public sealed class BucketUpdate<T> : ITypedUpdate
{
    private readonly Action<TypedUpdate>? _steps;

    public BucketUpdate()
    {
    }

    private BucketUpdate(Action<TypedUpdate> steps) => _steps = steps;

    [System.Runtime.CompilerServices.OverloadResolutionPriority(1)] // for a literal null
    public BucketUpdate<T> Set<TValue>(Expression<Func<T, TValue>> member, TValue value) => With(update => update.Set(member, value));

    /// <summary>Sets a number, a string, a date or a boolean to a value that is computed from the object.</summary>
    public BucketUpdate<T> Set<TValue>(Expression<Func<T, TValue>> member, Expression<Func<T, TValue>> value) =>
        With(update => update.Compute(member, value));

    /// <summary>Sets a member only in the object that an upsert inserts.</summary>
    public BucketUpdate<T> SetOnInsert<TValue>(Expression<Func<T, TValue>> member, TValue value) =>
        With(update => update.Set(member, value, onInsert: true));

    /// <summary>Adds to a number. An overflow fails the update.</summary>
    public BucketUpdate<T> Increment<TValue>(Expression<Func<T, TValue>> member, TValue amount)
        where TValue : INumber<TValue> => With(update => update.Increment(member, amount));

    /// <summary>Adds to a number, for which null counts as 0.</summary>
    [System.Runtime.CompilerServices.OverloadResolutionPriority(-1)]
    public BucketUpdate<T> Increment<TValue>(Expression<Func<T, TValue?>> member, TValue amount)
        where TValue : struct, INumber<TValue> => With(update => update.Increment(member, amount));

    /// <summary>Appends to a list, or adds to a set what it lacks.</summary>
    public BucketUpdate<T> Add<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, params TItem[] items) =>
        With(update => update.Add(list, items));

    /// <summary>Removes all elements that equal one of these single values.</summary>
    public BucketUpdate<T> Remove<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, params TItem[] items) =>
        With(update => update.Remove(list, items));

    Type ITypedUpdate.Model => typeof(T);

    BsonDocument ITypedUpdate.Translate(Contracts contracts)
    {
        var update = new TypedUpdate(contracts.MapOf(typeof(T)).Root);
        _steps?.Invoke(update);
        return update.Close();
    }

    private BucketUpdate<T> With(Action<TypedUpdate> step) => new(_steps + step);
}
