using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.RegularExpressions;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>Computes the parts of an expression that do not depend on the document, and undoes the compiler's conversions.</summary>
internal static class ExpressionValues
{
    public static bool IsConstant(Expression expression) => Parts.Of(expression).FreeParameters.Count == 0;

    /// <summary>Whether it applies one of these members of the framework to the document.</summary>
    public static bool Names(Expression expression, params string[] names) => Parts.Of(expression).All.Exists(part =>
        ((part as MemberExpression)?.Member ?? (part as MethodCallExpression)?.Method) is { } member
        && names.Contains(member.Name) && IsOfFramework(member.DeclaringType) && !IsConstant(part));

    public static object? Evaluate(Expression expression) => expression switch
    {
        ConstantExpression constant => constant.Value,
        MemberExpression { Member: FieldInfo field, Expression: ConstantExpression closure } => field.GetValue(closure.Value),
        _ => Expression.Lambda<Func<object?>>(Expression.Convert(expression, typeof(object))).Compile()(),
    };

    /// <summary>Removes the conversions that keep every value, including that of an array to a span.</summary>
    public static Expression Unwrap(Expression expression) => expression switch
    {
        UnaryExpression { NodeType: ExpressionType.Convert or ExpressionType.ConvertChecked } cast
            when cast.Type.IsByRefLike || Widens(Plain(cast.Operand.Type), Plain(cast.Type)) => Unwrap(cast.Operand),
        MethodCallExpression { Method.Name: "op_Implicit", Type.IsByRefLike: true, Arguments: [var array] } => Unwrap(array),
        _ => expression,
    };

    /// <summary>Gives a value the type of the member that was widened to meet it. False if that type has no such value.</summary>
    public static bool TryNarrow(ref object? value, Type type)
    {
        if (value is null || type.IsInstanceOfType(value)) return true;
        try
        {
            object narrow = Convert.ChangeType(value, Plain(type), CultureInfo.InvariantCulture);
            if (!value.Equals(Convert.ChangeType(narrow, value.GetType(), CultureInfo.InvariantCulture))) return false;
            value = type.IsEnum ? Enum.ToObject(type, narrow) : narrow;
            return true;
        }
        catch (Exception e) when (e is OverflowException or InvalidCastException or FormatException)
        {
            return false;
        }
    }

    public static bool IsNullable(Expression value) => Nullable.GetUnderlyingType(value.Type) is not null;

    public static bool IsOfFramework(Type? type) => type?.Namespace?.Split('.')[0] == nameof(System) || type == typeof(ObjectId);

    public static BucketException Refuse(Expression part, string reason) =>
        BucketException.Invalid($"cannot translate {Regex.Replace($"{part}", @"value\([^)]*\)\.", "")}: {reason}"); // without closures

    public static object? ValueOf(Expression value) =>
        IsConstant(value) ? Evaluate(value) : throw Refuse(value, "expected a value that does not depend on the document");

    public static object?[] ValuesOf(Expression list)
    {
        if (ValueOf(list) is not IEnumerable values) throw Refuse(list, "expected a collection");
        return Comparers.IsUsualIn(values) && !IgnoresCase(values)
            ? [.. values.Cast<object?>()]
            : throw Refuse(list, "it has its own comparer");
    }

    public static bool IgnoresCase(Expression comparison) => ValueOf(comparison) switch
    {
        StringComparison.Ordinal => false,
        StringComparison.OrdinalIgnoreCase => true,
        _ => throw Refuse(comparison, "strings compare only as Ordinal or OrdinalIgnoreCase"),
    };

    /// <summary>The keys of a dictionary, and a wrapper of a set, do not show their comparer.</summary>
    private static bool IgnoresCase(IEnumerable values) => values is ICollection<string?> texts and not IList
        && texts.SelectMany(text => new[] { text?.ToUpperInvariant(), text?.ToLowerInvariant() }).Except(texts).Take(1).Any(texts.Contains);

    public static Type Plain(Type type) =>
        Nullable.GetUnderlyingType(type) is { } inner ? Plain(inner) : type.IsEnum ? Enum.GetUnderlyingType(type) : type;

    private static bool Widens(Type from, Type to) => to.IsAssignableFrom(from) || (Type.GetTypeCode(from), Type.GetTypeCode(to))
        is (>= TypeCode.Char and <= TypeCode.UInt16, TypeCode.Int32)
        or (>= TypeCode.Char and <= TypeCode.UInt32, TypeCode.Int64 or TypeCode.Double)
        or (>= TypeCode.Char and <= TypeCode.UInt64, TypeCode.Decimal)
        or (TypeCode.Single, TypeCode.Double);

    private sealed class Parts : ExpressionVisitor
    {
        public List<Expression> All { get; } = [];

        public HashSet<ParameterExpression> FreeParameters { get; } = [];

        public static Parts Of(Expression expression)
        {
            var parts = new Parts();
            parts.Visit(expression);
            return parts;
        }

        public override Expression? Visit(Expression? node)
        {
            if (base.Visit(node) is { } part) All.Add(part);
            if (node is ParameterExpression parameter) FreeParameters.Add(parameter);
            if (node is LambdaExpression lambda) FreeParameters.ExceptWith(lambda.Parameters);
            return node;
        }
    }
}
