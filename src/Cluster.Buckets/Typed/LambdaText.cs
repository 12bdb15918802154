using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;

namespace Cluster.Buckets.Typed;

/// <summary>
/// The body of a lambda as the name of an index. It is the same in every program and culture: parameters have fixed names, variables
/// appear as their values, and anonymous types have none.
/// </summary>
internal sealed class LambdaText : ExpressionVisitor
{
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
        _ when ExpressionValues.IsConstant(node) => Expression.Parameter(node.Type, ShowValue(ExpressionValues.Evaluate(node))),
        NewExpression { Members: not null } several => Expression.Parameter(node.Type, Show(several)),
        _ => base.Visit(node),
    };

    protected override Expression VisitParameter(ParameterExpression node)
    {
        if (!_parameters.Contains(node)) _parameters.Add(node);
        return Expression.Parameter(node.Type, node == _parameters[0] ? "x" : $"x{_parameters.IndexOf(node)}");
    }

    private static string ShowValue(object? value) => value switch
    {
        null => "null",
        string text => JsonSerializer.Serialize(text),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(ShowValue))}]",
        DateTime or DateTimeOffset or DateOnly or TimeOnly => ((IFormattable)value).ToString("O", CultureInfo.InvariantCulture),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture) ?? "",
    };

    private string Show(NewExpression several) => $"new {{ {string.Join(", ", several.Arguments.Select(part => Visit(part)))} }}";
}
