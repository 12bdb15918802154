using System.Linq.Expressions;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A part of a group's key, or the value of a total. A value that the object lacks is null, and a condition is false then. Any other type
/// without null fails the query. So does whatever else would throw, because a total without that object would look right.
/// </summary>
internal sealed class GroupValue
{
    private readonly Func<object, object?> _compute;

    public GroupValue(LambdaExpression lambda)
    {
        var body = lambda.Body;
        if (IsRandom(body)) throw Refuse(body, "all objects would get one value");
        Lambda = body.Type == typeof(bool)
            ? Expression.Lambda(Expression.Condition(body, Expression.Constant(true), Expression.Constant(false)), lambda.Parameters)
            : lambda;
        _compute = ObjectLambda.CompileStrict(Lambda);
    }

    public LambdaExpression Lambda { get; }

    private bool IsRequired => Lambda.Body.Type.IsValueType && !IsNullable(Lambda.Body);

    public object? Of(object loaded)
    {
        try
        {
            return _compute(loaded) ?? (IsRequired
                ? throw BucketException.Invalid($"{Lambda.Body} would throw for an object; leave that out, or cast it to a nullable type")
                : null);
        }
        catch (SystemException e) when (e is not (OutOfMemoryException or OperationCanceledException))
        {
            throw new BucketException(BucketError.InvalidInput, $"{Lambda.Body} fails for an object: {e.Message}", e);
        }
    }

    /// <summary>Throws if the store cannot compute it.</summary>
    /// <param name="named">Gets the places that it reads.</param>
    public BsonArray Translate(StoredMember root, List<StoredMember> named)
    {
        if (TypedComputation.NameOf(Lambda.Body.Type) is null) throw Refuse(Lambda.Body, "it is no single value");
        var program = new TypedComputation(Lambda, root, named).Of(Chains.Balanced(Lambda.Body));
        return ["strict", program, IsRequired];
    }
}
