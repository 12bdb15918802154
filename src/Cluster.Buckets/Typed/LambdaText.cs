using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Cluster.Buckets.Typed;

/// <summary>
/// The body of a lambda as the name of an index. It is the same in every program and culture: parameters have fixed names, variables
/// appear as their values, and anonymous types have none.
/// </summary>
internal sealed class LambdaText : ExpressionVisitor
{
    /// <summary>A value may hold itself.</summary>
    private const int DepthMax = 8;

    private readonly List<ParameterExpression> _parameters = [];

    public static string Of(LambdaExpression lambda)
    {
        var text = new LambdaText();
        text._parameters.Add(lambda.Parameters[0]);
        return $"{text.Visit(ExpressionValues.Unboxed(lambda.Body))}";
    }

    public override Expression? Visit(Expression? node) => node switch
    {
        null or LambdaExpression or { Type.IsByRefLike: true } => base.Visit(node),
        _ when ExpressionValues.IsConstant(node) => Expression.Parameter(node.Type, ShowValue(ExpressionValues.Evaluate(node), depth: 0)),
        NewExpression { Members: not null } several => Expression.Parameter(node.Type, Show(several)),
        _ => base.Visit(node),
    };

    protected override Expression VisitParameter(ParameterExpression node)
    {
        if (!_parameters.Contains(node)) _parameters.Add(node);
        return Expression.Parameter(node.Type, node == _parameters[0] ? "x" : $"x{_parameters.IndexOf(node)}");
    }

    /// <summary>Two programs with different cultures would give one name to two indexes, and each would replace the other's.</summary>
    protected override Expression VisitMethodCall(MethodCallExpression node) =>
        node is { Method.Name: "ToLower" or "ToUpper", Object: { } text } && text.Type == typeof(string)
        && node.Arguments.All(ExpressionValues.IsNull)
            ? throw ExpressionValues.Refuse(node, $"an index cannot depend on the current culture; use {node.Method.Name}Invariant")
            : base.VisitMethodCall(node);

    /// <summary>The ToString of an application's type may give one text for different values, so its fields stand for it.</summary>
    private static string ShowValue(object? value, int depth) => value switch
    {
        null => "null",
        _ when depth > DepthMax => throw BucketException.Invalid($"a {value.GetType().Name} is nested too deeply for the name of an index"),
        string text => JsonSerializer.Serialize(text),
        IEnumerable items => $"[{ShowAll(items.Cast<object?>(), depth)}]",
        DateTime or DateTimeOffset or DateOnly or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        not Enum when value is ITuple || !ExpressionValues.IsOfFramework(value.GetType()) =>
            $"({ShowAll(PlainMembers.FieldsOf(value.GetType()).Select(field => field.GetValue(value)), depth)})",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };

    private static string ShowAll(IEnumerable<object?> parts, int depth) =>
        string.Join(", ", parts.Select(part => ShowValue(part, depth + 1)));

    private string Show(NewExpression several) => $"new {{ {string.Join(", ", several.Arguments.Select(part => Visit(part)))} }}";
}
