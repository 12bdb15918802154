using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using static System.Linq.Expressions.Expression;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>Rewrites a comparison of records as the comparisons of members that the compiler has generated for it.</summary>
internal sealed class RecordEquality(ParameterExpression document) : ExpressionVisitor
{
    private const int DepthMax = 6;

    protected override Expression VisitBinary(BinaryExpression node) =>
        node.NodeType is not (ExpressionType.Equal or ExpressionType.NotEqual) || node.Method is null || !IsRecord(node.Left.Type)
            ? base.VisitBinary(node)
            : node.NodeType == ExpressionType.Equal ? Same(node.Left, node.Right) : Not(Same(node.Left, node.Right));

    protected override Expression VisitMethodCall(MethodCallExpression node)
    {
        Expression[] inputs = [.. node.Arguments.Prepend(node.Object).OfType<Expression>()];
        if (inputs is not [var first, var value] || !IsRecord(value.Type)) return base.VisitMethodCall(node);
        if (node.Method.Name == "Equals" && first.Type == value.Type && node.Object is not null) return Same(first, value);
        if (node.Method.Name != "Contains" || !IsOfFramework(node.Method.DeclaringType)) return base.VisitMethodCall(node);
        if (IsConstant(first = Unwrap(first)))
        {
            var tests = ValuesOf(first).Select(own => Same(value, Constant(own, value.Type)));
            return Chains.Join(ExpressionType.OrElse, [Constant(false), .. tests]);
        }

        var item = Parameter(value.Type, "item");
        return Call(typeof(Enumerable), nameof(Enumerable.Any), [value.Type], first, Lambda(Same(item, value), item));
    }

    private static bool HasGeneratedEquals(Type type) => IsOfFramework(type)
        || (type.GetMethod("Equals", [type])?.IsDefined(typeof(CompilerGeneratedAttribute)) == true && HasGeneratedEquals(type.BaseType!));

    private static Expression Value(Expression record) => IsNullable(record) ? Property(record, "Value") : record;

    private static bool IsRecord(Type type) => !IsOfFramework(type = Plain(type)) && HasGeneratedEquals(type)
        && Contracts.Writing.GetTypeInfo(type) is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null };

    private Expression IsNull(Expression value) => IsNullable(value) ? Not(Property(value, "HasValue"))
        : value.Type.IsValueType || value == document ? Constant(false) : ReferenceEqual(value, Constant(null));

    private Expression Same(Expression a, Expression b, int depth = 0)
    {
        if (IsConstant(a)) (a, b) = (b, a);
        if (IsConstant(b)) b = Constant(Evaluate(b), b.Type);
        if (b is ConstantExpression { Value: null }) return IsNull(Visit(a));
        if (a.Type == typeof(double) || a.Type == typeof(float)) return Call(a, a.Type.GetMethod("Equals", [a.Type])!, b); // NaN too
        if (a.Type == typeof(TimeOnly) || TypedComputation.NameOf(a.Type) is not null) return Equal(a, b);
        (a, b) = (Unwrap(a), Unwrap(b));
        var type = Plain(a.Type);
        if (!IsRecord(type) || depth > DepthMax || ((b as ConstantExpression)?.Value!.GetType() ?? Plain(b.Type)) != type)
            throw Refuse(a, "compare its members or elements");
        var same = PlainMembers.FieldsOf(type).Select(field => field.Name.TrimStart('<').Split('>')[0])
            .Select(name => Same(PropertyOrField(Value(a), name), PropertyOrField(Value(b), name), depth + 1))
            .Aggregate(AndAlso(Not(IsNull(b)), Not(IsNull(a))), AndAlso);
        return OrElse(AndAlso(IsNull(b), IsNull(a)), same);
    }
}
