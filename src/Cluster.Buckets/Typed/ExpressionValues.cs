using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>Computes the parts of an expression that do not depend on the document, and undoes the compiler's conversions.</summary>
internal static class ExpressionValues
{
    /// <summary>It stops at the first use of the document.</summary>
    public static bool IsConstant(Expression expression) => expression is ConstantExpression || !new FreeParameter().IsIn(expression);

    /// <summary>Whether it makes a new GUID or draws a random value. LINQ would do that for each object.</summary>
    public static bool IsRandom(Expression expression) =>
        Search.Finds(expression, part => part is MethodCallExpression { Method: { DeclaringType: { } type, Name: var name } }
            && (type.IsAssignableTo(typeof(Random)) || type == typeof(RandomNumberGenerator)
                || (IsOfFramework(type) && name is "NewGuid" or "CreateVersion7" or "GenerateNewId" or "GetRandomFileName")));

    /// <summary>Whether it passes a variable by reference, as to TryParse.</summary>
    public static bool WritesVariables(Expression expression) => Search.Finds(
        expression, part => part is MethodCallExpression call && call.Method.GetParameters().Any(own => own.ParameterType.IsByRef));

    /// <summary>Compiling takes longer than most queries do, so only what needs a span is compiled.</summary>
    public static TDelegate Compile<TDelegate>(Expression<TDelegate> lambda) =>
        lambda.Compile(preferInterpretation: !Search.Finds(lambda, part => part.Type.IsByRefLike));

    public static object? Evaluate(Expression expression) => expression switch
    {
        ConstantExpression constant => constant.Value,
        MemberExpression { Member: FieldInfo field, Expression: ConstantExpression { Value: { } closure } } => field.GetValue(closure),
        _ => Compile(Expression.Lambda<Func<object?>>(Expression.Convert(expression, typeof(object))))(),
    };

    public static Expression[] InputsOf(MethodCallExpression call) =>
        call.Object is null ? [.. call.Arguments] : [call.Object, .. call.Arguments];

    /// <summary>Removes a conversion to object or to another base type.</summary>
    public static Expression Unboxed(Expression value) =>
        value is UnaryExpression { NodeType: ExpressionType.Convert, Method: null, Type.IsValueType: false } cast
        && cast.Type.IsAssignableFrom(cast.Operand.Type) ? cast.Operand : value;

    /// <summary>Whether == has no operator to call, and is no test for null. A loaded object is never the instance of a query.</summary>
    public static bool ComparesReferences(BinaryExpression pair) => pair is { Method: null, Left.Type.IsValueType: false }
        && pair.Left.Type != typeof(string) && !IsNull(pair.Left) && !IsNull(pair.Right)
        && Unboxed(pair.Left).Type != typeof(byte[]); // Bytes compare by their contents, so that a hash can be looked up.

    public static bool IsNull(Expression value) => IsConstant(value) && Evaluate(value) is null;

    /// <summary>Equals(object) is false for a value of another type, such as for 5L and 5.</summary>
    public static bool EqualsOtherType(MethodCallExpression call)
    {
        if (call.Method.Name != "Equals" || !IsOfFramework(call.Method.DeclaringType)) return false;
        if (InputsOf(call) is not [var first, var second] || second.Type != typeof(object)) return false;
        if (TypeOf(first) is not { } left || TypeOf(second) is not { } right) return false;
        if (left.IsAssignableFrom(right) || right.IsAssignableFrom(left)) return false;
        return call.Object is not null || IsConstant(first) || IsConstant(second) ? true : throw Refuse(call, "the types differ");

        static Type? TypeOf(Expression value) => IsConstant(value) ? Evaluate(value)?.GetType() : TypeBehind(value);
    }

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
        BucketException.Invalid($"cannot translate {Describe(part)}: {reason}");

    /// <summary>Its text, without the names of closures.</summary>
    public static string Describe(Expression part) => Regex.Replace($"{part}", @"value\([^)]*\)\.", "");

    public static object? ValueOf(Expression value) =>
        IsConstant(value) ? Evaluate(value) : throw Refuse(value, "expected a value that does not depend on the document");

    public static object?[] ValuesOf(Expression list)
    {
        if (ValueOf(list) is not IEnumerable values) throw Refuse(list, "expected a collection");
        return Comparers.IsUsualIn(values) && !IgnoresCase(values)
            ? [.. values.Cast<object?>()]
            : throw Refuse(list, "it has its own comparer");
    }

    /// <summary>The values of a list that may equal that one. A list of objects may have others.</summary>
    public static object?[] ValuesFor(Expression value, Expression list) => Unboxed(value) == value
        ? ValuesOf(list)
        : Array.FindAll(ValuesOf(list), own => own is null || TypeBehind(value).IsInstanceOfType(own));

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

    private static Type TypeBehind(Expression value) => Nullable.GetUnderlyingType(Unboxed(value).Type) ?? Unboxed(value).Type;

    private sealed class Search(Predicate<Expression> test) : ExpressionVisitor
    {
        private bool _hasFound;

        public static bool Finds(Expression expression, Predicate<Expression> test)
        {
            var search = new Search(test);
            search.Visit(expression);
            return search._hasFound;
        }

        public override Expression? Visit(Expression? node)
        {
            _hasFound |= node is not null && test(node);
            return _hasFound ? node : base.Visit(node);
        }
    }

    /// <summary>Finds a parameter that no lambda within the expression declares.</summary>
    private sealed class FreeParameter : ExpressionVisitor
    {
        private readonly List<ParameterExpression> _declared = [];
        private bool _hasFound;

        public bool IsIn(Expression expression)
        {
            Visit(expression);
            return _hasFound;
        }

        public override Expression? Visit(Expression? node)
        {
            _hasFound |= node is ParameterExpression parameter && !_declared.Contains(parameter);
            if (_hasFound) return node;
            int outer = _declared.Count;
            if (node is LambdaExpression lambda) _declared.AddRange(lambda.Parameters);
            base.Visit(node);
            _declared.RemoveRange(outer, _declared.Count - outer);
            return node;
        }
    }
}
