using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using static System.Linq.Expressions.Expression;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Makes an expression throw a <see cref="Signal"/> where it needs a value that the object lacks: a member of null, an absent element or
/// entry, or an extreme or the average of an empty list. A strict program of the store gives null for these, and fails for all else.
/// The type of C#'s own exception would not tell them from a failure in the application's code.
/// </summary>
internal sealed class MissingValues : ExpressionVisitor
{
    /// <summary>For a missing value whose type has no null.</summary>
    public static BucketException Refusal(Expression value) =>
        BucketException.Invalid($"{Describe(value)} would throw for an object; leave that out, or cast it to a nullable type");

    protected override Expression VisitMember(MemberExpression node) =>
        node.Expression is { } owner && (!owner.Type.IsValueType || (IsNullable(owner) && node.Member.Name == nameof(Nullable<>.Value)))
            ? node.Update(Present(owner))
            : base.VisitMember(node);

    protected override Expression VisitUnary(UnaryExpression node) => node.NodeType switch
    {
        ExpressionType.ArrayLength => node.Update(Present(node.Operand)),
        ExpressionType.Convert or ExpressionType.ConvertChecked when IsNullable(node.Operand) && IsRequired(node) =>
            node.Update(Present(node.Operand)),
        _ => base.VisitUnary(node),
    };

    protected override Expression VisitBinary(BinaryExpression node) =>
        node is { NodeType: ExpressionType.ArrayIndex, Left: var array, Right: var position } && !IsConstant(array) && IsConstant(position)
            ? Lookup(array, position, (items, key) => node.Update(items, null, key))
            : base.VisitBinary(node);

    protected override Expression VisitMethodCall(MethodCallExpression node)
    {
        if (node is { Method.Name: "get_Item", Object: { } list, Arguments: [var position] } && IsOfFramework(node.Method.DeclaringType)
            && !IsConstant(list) && IsConstant(position))
            return Lookup(list, position, (items, key) => node.Update(items, [key]));
        var owner = node.Object is { Type.IsValueType: false } instance ? Present(instance) : Visit(node.Object);
        Expression[] arguments = [.. node.Arguments.Select((own, at) => at == 0 && NeedsFirstArgument(node) ? Present(own) : Visit(own))];
        if (node.Method.DeclaringType == typeof(Enumerable) && node.Method.Name is "Min" or "Max" or "Average" && IsRequired(node))
            arguments[0] = Own(nameof(NotEmpty), node.Method.GetParameters()[0].ParameterType.GenericTypeArguments[0], arguments[0]);
        return node.Update(owner, arguments);
    }

    private static bool IsRequired(Expression value) => value.Type.IsValueType && !IsNullable(value);

    /// <summary>It is the list of an extension method, or a text or key to search with.</summary>
    private static bool NeedsFirstArgument(MethodCallExpression call) =>
        IsOfFramework(call.Method.DeclaringType) && !call.Arguments[0].Type.IsValueType
        && (call.Method.IsDefined(typeof(ExtensionAttribute), inherit: false) || call.Method.DeclaringType == typeof(Regex)
            || (call.Method.Name == "ContainsKey" && !IsConstant(call.Object ?? call))
            || (call.Object?.Type == typeof(string)
                && call.Method.Name is "Contains" or "StartsWith" or "EndsWith" or "IndexOf" or "LastIndexOf" or "Replace"));

    private static MethodCallExpression Own(string name, Type type, Expression argument) =>
        Call(typeof(MissingValues), name, [type], argument);

    private static T NotNull<T>(T value) => value ?? throw new Signal();

    private static IEnumerable<T> NotEmpty<T>(IEnumerable<T> items) => items.Any() ? items : throw new Signal();

    private Expression Present(Expression value) => IsConstant(value) ? value : Own(nameof(NotNull), value.Type, Visit(value));

    /// <summary>The operands are evaluated first, so that their failures escape.</summary>
    private BlockExpression Lookup(Expression list, Expression position, Func<Expression, Expression, Expression> read)
    {
        var (items, key) = (Variable(list.Type), Variable(position.Type));
        var found = read(items, key);
        var absent = Catch(typeof(SystemException), Throw(New(typeof(Signal)), found.Type));
        return Block([items, key], Assign(items, Present(list)), Assign(key, position), TryCatch(found, absent));
    }

    internal sealed class Signal() : Exception("the query needs a value that an object lacks, such as a member of null");
}
