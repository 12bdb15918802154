using System.Linq.Expressions;
using System.Runtime.CompilerServices;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A generated filter may join thousands of conditions by one operator, each a level deeper than the last. As a balanced tree they need
/// neither a deep stack nor a deep program.
/// </summary>
internal sealed class Chains : ExpressionVisitor
{
    private static readonly Chains Balancer = new();

    public static Expression Balanced(Expression expression) => Balancer.Visit(expression)!;

    /// <summary>The operands of a run of that operator, from left to right.</summary>
    public static List<Expression> OperandsOf(BinaryExpression chain)
    {
        var operands = new List<Expression>();
        var open = new Stack<Expression>();
        open.Push(chain);
        while (open.TryPop(out var part))
        {
            if (part is BinaryExpression { Method: null } pair && pair.NodeType == chain.NodeType)
            {
                open.Push(pair.Right);
                open.Push(pair.Left);
            }
            else
            {
                operands.Add(part);
            }
        }

        return operands;
    }

    public static Expression Join(ExpressionType kind, ReadOnlySpan<Expression> operands) => operands is [var only]
        ? only
        : Expression.MakeBinary(kind, Join(kind, operands[..(operands.Length / 2)]), Join(kind, operands[(operands.Length / 2)..]));

    public static bool IsLink(BinaryExpression node) => node.Method is null && node.Type == typeof(bool)
        && node.NodeType is ExpressionType.AndAlso or ExpressionType.OrElse or ExpressionType.And or ExpressionType.Or;

    public override Expression? Visit(Expression? node) => RuntimeHelpers.TryEnsureSufficientExecutionStack()
        ? base.Visit(node)
        : throw BucketException.Invalid("the expression is nested too deeply");

    protected override Expression VisitBinary(BinaryExpression node) => IsLink(node) && OperandsOf(node) is { Count: > 3 } operands
        ? Join(node.NodeType, [.. operands.Select(Balanced)])
        : base.VisitBinary(node);
}
