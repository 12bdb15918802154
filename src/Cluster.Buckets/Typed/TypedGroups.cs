using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Splits a Select on groups into the parts of the key, the totals, and the rest. That rest is the application's own C#, which the client
/// runs for each <see cref="Group{TItem}"/>.
/// </summary>
internal sealed class TypedGroups : ExpressionVisitor
{
    private readonly List<ResultValue> _keys = [];
    private readonly List<(TotalKind Kind, ResultValue Value)> _totals = [];
    private readonly ParameterExpression _group = Expression.Parameter(typeof(Group<object>));
    private readonly ParameterExpression _items;
    private readonly Func<object, object?> _keyOf = _ => null;
    private readonly Expression _result;

    public TypedGroups(LambdaExpression? key, LambdaExpression selector)
    {
        if (key is not null) _keyOf = SplitKey(key.Body, key.Parameters[0]);
        _items = selector.Parameters[0];
        _result = Visit(selector.Body);
    }

    public TotalKind[] Kinds => [.. _totals.Select(total => total.Kind)];

    /// <summary>All that is computed from an object.</summary>
    public IEnumerable<LambdaExpression> Lambdas => _keys.Concat(_totals.Select(total => total.Value)).Select(value => value.Lambda);

    private IEqualityComparer KeyComparer => field ??= (IEqualityComparer)typeof(EqualityComparer<>)
        .MakeGenericType(_items.Type.GenericTypeArguments[0]).GetProperty(nameof(EqualityComparer<>.Default))!.GetValue(null)!;

    public Func<Group<object>, TResult> Compile<TResult>() =>
        ExpressionValues.Compile(Expression.Lambda<Func<Group<object>, TResult>>(_result, _group));

    /// <summary>The argument of a find. Null if only the loaded objects show a value. It throws if the store cannot compute one.</summary>
    public BsonDocument? Translate(StoredMember root)
    {
        var named = new List<StoredMember>();
        var group = new BsonDocument
        {
            [DocumentGroups.Keys] = new BsonArray(_keys.ConvertAll(part => part.Translate(root, named))),
            [DocumentGroups.Totals] =
                new BsonArray(_totals.ConvertAll(total => new BsonArray { $"{total.Kind}", total.Value.Translate(root, named) })),
        };
        if (!named.TrueForAll(own => PlainMembers.IsPlain(own) && !own.IsSet) || CultureRules.AreIn(group)) return null;
        // They are no part of the filter, which an index may answer without reading the documents.
        var checks = named.Where(own => !own.IsKey).Select(own => own.FormCheck).Distinct();
        return group.Add(DocumentGroups.Checks, new BucketQuery().And([.. checks]).Filter);
    }

    /// <summary>A value that equals another exactly if LINQ takes their keys for equal.</summary>
    public object? ComparedKeyOf(object loaded) => _keys is [] ? null : new ComparedKey(_keyOf(loaded), KeyComparer);

    public object?[] ValuesOf(object loaded) => [.. _totals.Select(total => total.Value.Of(loaded))];

    public object? ValueOf(object loaded, int total) => _totals[total].Value.Of(loaded);

    public object? LoadSum(BsonValue stored, int total) =>
        stored.IsBsonNull ? null : Scalars.Load(TypedComputation.NameOf(_totals[total].Value.Lambda.Body.Type)!, stored);

    protected override Expression VisitParameter(ParameterExpression node) => node != _items
        ? node
        : throw Refuse(node, "a group has only Key, Count, LongCount, Sum, Min, Max and Average; for more, load the objects");

    protected override Expression VisitMember(MemberExpression node) =>
        node.Expression == _items ? OfGroup(node, group => _keyOf(group.First!)) : base.VisitMember(node);

    protected override Expression VisitMethodCall(MethodCallExpression node)
    {
        if (node.Method.DeclaringType != typeof(Enumerable) || node.Arguments is not [var items, ..] || Unwrap(items) != _items)
            return base.VisitMethodCall(node);
        var each = node.Arguments is [_, LambdaExpression given] && IsConstant(given) ? given : null;
        return (node.Method.Name, each) switch
        {
            ("Count" or "LongCount", _) when each is not null || node.Arguments is [_] => Count(node, each),
            ("Sum" or "Average", not null) => Sum(node, each),
            ("Min" or "Max", not null) => Total(node, Enum.Parse<TotalKind>(node.Method.Name), each, total => total.Value),
            _ => base.VisitMethodCall(node),
        };
    }

    private static ResultValue NotRandom(LambdaExpression value) =>
        IsRandom(value.Body) ? throw Refuse(value.Body, "all objects would get one value") : new(value);

    /// <summary>LINQ begins with 0, so its sum is never -0.</summary>
    private static object SumOf(Total<object> total) => total.Value is null or 0d ? 0 : total.Value;

    private static object? AverageOf(Total<object> total) => total.Value switch
    {
        long sum => (double)sum / total.Count,
        double sum => sum / total.Count,
        decimal sum => sum / total.Count,
        _ => null,
    };

    private static object? As(Expression call, object? number) =>
        number is null ? null : Convert.ChangeType(number, Plain(call.Type), CultureInfo.InvariantCulture);

    /// <summary>Anonymous objects are equal if their members are.</summary>
    private Func<object, object?> SplitKey(Expression key, ParameterExpression item)
    {
        if (key is NewExpression { Members: not null } several)
        {
            var parts = several.Arguments.Select(part => SplitKey(part, item)).ToArray();
            return loaded => several.Constructor!.Invoke(Array.ConvertAll(parts, part => part(loaded)));
        }

        _keys.Add(NotRandom(Expression.Lambda(key, item)));
        return _keys[^1].Of;
    }

    private UnaryExpression Count(MethodCallExpression call, LambdaExpression? test)
    {
        Expression one = Expression.Constant(1L);
        var each = test is null
            ? Expression.Lambda(one, Expression.Parameter(typeof(object)))
            : Expression.Lambda(Expression.Condition(test.Body, one, Expression.Constant(0L)), test.Parameters);
        return Total(call, TotalKind.Sum, each, total => As(call, total.Value));
    }

    /// <summary>LINQ adds floats as doubles, and the ints of an average as longs.</summary>
    private UnaryExpression Sum(MethodCallExpression call, LambdaExpression each)
    {
        bool isAverage = call.Method.Name == "Average";
        var own = Plain(each.ReturnType);
        var added = own == typeof(float) ? typeof(double) : own == typeof(int) && isAverage ? typeof(long) : own;
        if (own != each.ReturnType) added = typeof(Nullable<>).MakeGenericType(added);
        var widened = Expression.Lambda(Expression.Convert(each.Body, added), each.Parameters);
        return Total(call, TotalKind.Sum, widened, total => As(call, isAverage ? AverageOf(total) : SumOf(total)));
    }

    private UnaryExpression Total(MethodCallExpression call, TotalKind kind, LambdaExpression each, Func<Total<object>, object?> finish)
    {
        int position = _totals.Count;
        _totals.Add((kind, NotRandom(each)));
        return OfGroup(call, group => finish(group.Totals[position]) ?? (call.Type.IsValueType && !IsNullable(call)
            ? throw BucketException.Invalid($"{call.Method.Name} has no value without a match; cast to a nullable type to get null")
            : null));
    }

    private UnaryExpression OfGroup(Expression replaced, Func<Group<object>, object?> read) =>
        Expression.Convert(Expression.Invoke(Expression.Constant(read), _group), replaced.Type);

    private sealed record ComparedKey(object? Key, IEqualityComparer Comparer)
    {
        public bool Equals(ComparedKey? other) => other is not null && Comparer.Equals(Key, other.Key);

        public override int GetHashCode() => Key is null ? 0 : Comparer.GetHashCode(Key);
    }
}
