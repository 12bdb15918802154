using System.Linq.Expressions;
using System.Numerics;
using System.Runtime.CompilerServices;
using Cluster.Buckets.Typed;

namespace Cluster.Buckets;

/// <summary>The members that an update changes. A value is always data, and every step sees the object as it was before.</summary>
public sealed class UpdateBuilder<T>
{
    private readonly TypedUpdate _update;
    private readonly bool _isOfElements;

    internal UpdateBuilder(TypedUpdate update, bool isOfElements = false)
    {
        _update = update;
        _isOfElements = isOfElements;
    }

    [OverloadResolutionPriority(1)] // for a literal null
    public UpdateBuilder<T> Set<TValue>(Expression<Func<T, TValue>> member, TValue value)
    {
        _update.Set(Rooted(member), value);
        return this;
    }

    /// <summary>Sets a number, a string or a boolean to a value that is computed from the object. It fails where C# would throw.</summary>
    public UpdateBuilder<T> Set<TValue>(Expression<Func<T, TValue>> member, Expression<Func<T, TValue>> value)
    {
        _update.Compute(Rooted(member), Rooted(value));
        return this;
    }

    /// <summary>Adds to a number, or to 0 for a new key of a dictionary. An overflow fails the update.</summary>
    public UpdateBuilder<T> Increment<TValue>(Expression<Func<T, TValue>> member, TValue amount) where TValue : INumber<TValue>
    {
        _update.Increment(Rooted(member), amount);
        return this;
    }

    /// <summary>Appends to a list, or adds to a set what it lacks.</summary>
    public UpdateBuilder<T> Add<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, params TItem[] items)
    {
        _update.Add(Rooted(list), items);
        return this;
    }

    /// <summary>Removes all elements that equal one of these single values.</summary>
    public UpdateBuilder<T> Remove<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, params TItem[] items)
    {
        _update.Remove(Rooted(list), items);
        return this;
    }

    /// <summary>Removes an entry of a dictionary, if it has that key.</summary>
    public UpdateBuilder<T> RemoveKey<TKey, TValue>(Expression<Func<T, IEnumerable<KeyValuePair<TKey, TValue>>?>> dictionary, TKey key)
        where TKey : notnull
    {
        ArgumentNullException.ThrowIfNull(key);
        _update.RemoveKey(Rooted(dictionary), key);
        return this;
    }

    /// <summary>Changes the elements that meet a condition. They keep their other members, also those that the class lacks.</summary>
    public UpdateBuilder<T> UpdateWhere<TItem>(
        Expression<Func<T, IEnumerable<TItem>?>> list, Expression<Func<TItem, bool>> condition, Action<UpdateBuilder<TItem>> update)
    {
        ArgumentNullException.ThrowIfNull(condition);
        ArgumentNullException.ThrowIfNull(update);
        var elements = new TypedElements(condition, removes: false);
        update(new(elements.Change!, isOfElements: true));
        _update.ChangeElements(Rooted(list), elements);
        return this;
    }

    /// <summary>Removes the elements that meet a condition.</summary>
    public UpdateBuilder<T> RemoveWhere<TItem>(Expression<Func<T, IEnumerable<TItem>?>> list, Expression<Func<TItem, bool>> condition)
    {
        ArgumentNullException.ThrowIfNull(condition);
        _update.ChangeElements(Rooted(list), new TypedElements(condition, removes: true));
        return this;
    }

    private LambdaExpression Rooted(LambdaExpression lambda) => _isOfElements ? TypedElements.OnHolder(lambda) : lambda;
}
