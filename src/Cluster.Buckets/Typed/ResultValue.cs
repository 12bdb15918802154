using System.Linq.Expressions;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// The result of a Select, a part of a group's key, or the value of a total. A value that the object lacks is null, and a condition is
/// false then. Any other type without null fails the query. So does whatever else would throw, because the result would look right.
/// </summary>
internal sealed class ResultValue
{
    private readonly Func<object, object?> _compute;

    public ResultValue(LambdaExpression lambda)
    {
        var body = lambda.Body;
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
            return _compute(loaded) ?? (IsRequired ? throw MissingValues.Refusal(Lambda.Body) : null);
        }
        catch (SystemException e) when (e is not (OutOfMemoryException or OperationCanceledException))
        {
            throw new BucketException(BucketError.InvalidInput, $"{Describe(Lambda.Body)} fails for an object: {e.Message}", e);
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
