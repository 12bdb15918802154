using System.Linq.Expressions;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A part of a group's key, or the value of a total. As in a filter, what would throw is null, and a condition is false then. Any other
/// type without null fails the query.
/// </summary>
internal sealed class GroupValue(LambdaExpression lambda)
{
    public LambdaExpression Lambda { get; } = IsRandom(lambda.Body)
        ? throw Refuse(lambda.Body, "all objects would get one value")
        : lambda.Body.Type != typeof(bool) ? lambda
        : Expression.Lambda(Expression.Condition(lambda.Body, Expression.Constant(true), Expression.Constant(false)), lambda.Parameters);

    private bool IsRequired => Lambda.Body.Type.IsValueType && !IsNullable(Lambda.Body);

    private Func<object, object?> Compiled => field ??= ObjectLambda.Compile(Lambda);

    public object? Of(object loaded) => Compiled(loaded) ?? (IsRequired
        ? throw BucketException.Invalid($"{Lambda.Body} would throw for an object; leave that out, or cast the value to a nullable type")
        : null);

    /// <summary>Throws if the store cannot compute it.</summary>
    /// <param name="named">Gets the places that it reads.</param>
    public BsonArray Translate(StoredMember root, List<StoredMember> named)
    {
        if (TypedComputation.NameOf(Lambda.Body.Type) is null) throw Refuse(Lambda.Body, "it is no single value");
        var program = new TypedComputation(Lambda, root, named).Of(Chains.Balanced(Lambda.Body));
        return IsRequired ? ["strict", program, true] : program;
    }
}
