using System.Collections;
using System.Linq.Expressions;
using System.Reflection;
using static System.Linq.Expressions.Expression;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Runs an expression of a query on loaded objects. It is the application's own C#, with the three rules that the store has too: strings
/// compare as ordinal, bytes by their contents, and what would throw is null. It reads its variables at once, as a translation does, and
/// is compiled at its first use.
/// </summary>
internal sealed class ObjectLambda(bool isStrict, bool writesVariables) : ExpressionVisitor
{
    private static readonly ConstantExpression Ordinal = Constant(StringComparison.Ordinal);

    /// <summary>For an expression that the translation has accepted, so that its collections are only lists of values.</summary>
    public static Func<object, object?> Compile(LambdaExpression lambda) => Compile(lambda, isStrict: false);

    /// <summary>For any expression. Only <see cref="MissingValues"/> are null, and all other exceptions escape.</summary>
    public static Func<object, object?> CompileStrict(LambdaExpression lambda) => Compile(lambda, isStrict: true);

    /// <summary>
    /// As in the store, a part without the object has one value for the whole query. In code that the store has not accepted, such a part
    /// may make an object that the rest changes, so only the variables have one value there.
    /// </summary>
    public override Expression? Visit(Expression? node) =>
        node is not (null or LambdaExpression or ConstantExpression or NewExpression or { Type.IsByRefLike: true })
        && (isStrict ? !writesVariables && IsVariable(node) : IsConstant(node)) && TryEvaluate(node, out object? value)
            ? Constant(isStrict ? value : Snapshot(value, node.Type), node.Type)
            : base.Visit(node);

    protected override Expression VisitLambda<T>(Expression<T> node)
    {
        if (node.ReturnType == typeof(bool)) return node.Update(IsTrue(node.Body), node.Parameters);
        bool allowsNull = !node.ReturnType.IsValueType || IsNullable(node.Body);
        return node.Update(allowsNull ? Part(node.Body) : Visit(node.Body)!, node.Parameters);
    }

    /// <summary>A single value of the framework, such as a date, is missing as a whole.</summary>
    protected override Expression VisitNew(NewExpression node) =>
        IsOfFramework(node.Type) && !node.Type.IsGenericType ? base.VisitNew(node) : node.Update(node.Arguments.Select(Part).ToList());

    protected override Expression VisitNewArray(NewArrayExpression node) => node.Update(node.Expressions.Select(Part).ToList());

    protected override ElementInit VisitElementInit(ElementInit node) => node.Update(node.Arguments.Select(Part).ToList());

    protected override MemberAssignment VisitMemberAssignment(MemberAssignment node) => node.Update(Part(node.Expression));

    protected override Expression VisitUnary(UnaryExpression node) =>
        node.NodeType == ExpressionType.Not && node.Type == typeof(bool) ? Not(IsTrue(node.Operand)) : base.VisitUnary(node);

    protected override Expression VisitConditional(ConditionalExpression node) =>
        node.Update(IsTrue(node.Test), Visit(node.IfTrue)!, Visit(node.IfFalse)!);

    protected override Expression VisitMember(MemberExpression node) =>
        node is { Member.Name: "HasValue", Expression: { } owner } && IsNullable(owner)
            ? node.Update(OrNull(owner))
            : base.VisitMember(node);

    protected override Expression VisitBinary(BinaryExpression node)
    {
        if (Chains.IsLink(node)) return node.Update(IsTrue(node.Left), null, IsTrue(node.Right));
        if (node is { NodeType: ExpressionType.Coalesce, Conversion: null })
            return node.Update(OrNull(node.Left), null, Visit(node.Right)!);
        if (node.Method?.Name == nameof(string.Concat)) return node.Update(OrNull(node.Left), null, OrNull(node.Right));
        if (node.NodeType is not (ExpressionType.Equal or ExpressionType.NotEqual) || node.Type != typeof(bool))
            return base.VisitBinary(node);
        var (left, right) = (OrNull(node.Left), OrNull(node.Right));
        return Unboxed(node.Left).Type == typeof(byte[])
            ? MakeBinary(node.NodeType, Own(nameof(HaveSameContents), left, right), Constant(true))
            : MakeBinary(node.NodeType, left, right, liftToNull: false, node.Method);
    }

    protected override Expression VisitMethodCall(MethodCallExpression node)
    {
        var inputs = InputsOf(node);
        if (node.Method.DeclaringType == typeof(string)) return OfText(node, inputs);
        if (!IsOfFramework(node.Method.DeclaringType)) return base.VisitMethodCall(node);
        if (inputs is [_, _, ConstantExpression { Value: null }]) inputs = inputs[..2]; // the default comparer
        return (node.Method.Name, inputs) switch
        {
            ("Equals" or "SequenceEqual", [var first, var second]) when Unwrap(first).Type == typeof(byte[]) =>
                Own(nameof(HaveSameContents), OrNull(Unwrap(first)), OrNull(Unwrap(second))),
            // It may have a comparer of its own, or be no list at all.
            ("Contains", [_, var value]) when isStrict && value.Type != typeof(byte[]) => node.Update(Visit(node.Object),
                node.Arguments.Select(own => own == value && (!own.Type.IsValueType || IsNullable(own)) ? OrNull(own) : Visit(own)!)),
            // A list may have thousands of ids. Only the framework's values are sure to have a hash that fits their equality.
            ("Contains", [var list, var value]) when IsConstant(list) && TypedComputation.NameOf(value.Type) is not null
                && TryEvaluate(Unwrap(list), out object? given) && given is IEnumerable values && Comparers.IsUsualIn(values) =>
                Call(Constant(values.Cast<object?>().ToHashSet()), nameof(HashSet<>.Contains), null, Boxed(OrNull(value))),
            ("Contains", [var list, var value]) when IsConstant(list) || list.Type.IsByRefLike || value.Type == typeof(byte[]) =>
                Own(nameof(Has), Boxed(Visit(Unwrap(list))!), Boxed(OrNull(value))),
            ("GetValueOrDefault", [var owner, ..]) when IsNullable(owner) => node.Update(OrNull(owner), Visit(node.Arguments)),
            _ => base.VisitMethodCall(node),
        };
    }

    private static Func<object, object?> Compile(LambdaExpression lambda, bool isStrict)
    {
        var loaded = Parameter(typeof(object));
        var item = lambda.Parameters[0];
        var own = new ObjectLambda(isStrict, isStrict && WritesVariables(lambda.Body)).OrNull(Unboxed(Chains.Balanced(lambda.Body)));
        var run = new Lazy<Func<object, object?>>(() =>
        {
            var body = Boxed(isStrict ? new MissingValues().Visit(own) : own);
            // Compiled, because exceptions escape from these catch blocks if they are interpreted.
            return Lambda<Func<object, object?>>(Block([item], Assign(item, Convert(loaded, item.Type)), body), loaded).Compile();
        });
        return value =>
        {
            try
            {
                return run.Value(value);
            }
            catch (InvalidCastException e)
            {
                throw new BucketException(BucketError.InvalidInput, $"a cast meets another class; test it with `is` first: {e.Message}", e);
            }
        };
    }

    private static bool IsVariable(Expression node) =>
        node is MemberExpression { Member: FieldInfo, Expression: { } owner } && (owner is ConstantExpression || IsVariable(owner));

    /// <summary>The caller may refill a collection before a batch commits.</summary>
    private static object? Snapshot(object? value, Type type)
    {
        if (value is Array array) return array.Clone();
        if (value is not IEnumerable || type.GenericTypeArguments is not [var item]) return value;
        Type[] copies = [typeof(List<>).MakeGenericType(item), typeof(HashSet<>).MakeGenericType(item)];
        return Array.Find(copies, type.IsAssignableFrom) is { } copy ? Activator.CreateInstance(copy, value) : value;
    }

    private static bool TryEvaluate(Expression constant, out object? value)
    {
        try
        {
            value = Evaluate(constant);
            return true;
        }
        catch (SystemException)
        {
            value = null; // The translation has evaluated all that C# would, so an operand before this one decides.
            return false;
        }
    }

    private static MethodCallExpression Own(string name, params Expression[] arguments) =>
        Call(typeof(ObjectLambda), name, null, arguments);

    private static UnaryExpression Boxed(Expression value) => Convert(value, typeof(object));

    private static bool HaveSameContents(object? first, object? second) =>
        first is byte[] bytes ? second is byte[] other && bytes.AsSpan().SequenceEqual(other) : Equals(first, second);

    private static bool Has(object? list, object? value) =>
        (list as IEnumerable)?.Cast<object?>().Any(item => HaveSameContents(item, value)) == true;

    private static int CompareTexts(string? first, string? second, bool ignoresCase) => Math.Sign(
        ignoresCase ? StringComparer.OrdinalIgnoreCase.Compare(first, second) : string.CompareOrdinal(first, second));

    private static bool IsNullResult(Exception e) => e is SystemException and not (InvalidCastException or OutOfMemoryException);

    private BinaryExpression IsTrue(Expression test) => Equal(OrNull(test), Constant(true, typeof(bool?)));

    /// <summary>A member or an element of a new object. If its value is missing, the rest of that object is still there.</summary>
    private Expression Part(Expression value)
    {
        if (!isStrict || value.Type.IsByRefLike || value is LambdaExpression || IsConstant(value)) return Visit(value)!;
        if (value.Type == typeof(bool)) return IsTrue(value);
        if (!value.Type.IsValueType || IsNullable(value)) return OrNull(value);
        var refusal = Call(typeof(MissingValues), nameof(MissingValues.Refusal), null, Constant(value, typeof(Expression)));
        return Coalesce(OrNull(value), Throw(refusal, value.Type));
    }

    private Expression OrNull(Expression value)
    {
        var type = value.Type.IsValueType && !IsNullable(value) ? typeof(Nullable<>).MakeGenericType(value.Type) : value.Type;
        var error = Parameter(typeof(Exception));
        var asNull = isStrict
            ? Catch(typeof(MissingValues.Signal), Default(type))
            : Catch(error, Default(type), Own(nameof(IsNullResult), error));
        return TryCatch(Convert(Visit(value)!, type), asNull);
    }

    private MethodCallExpression OfText(MethodCallExpression call, Expression[] inputs)
    {
        string name = call.Method.Name;
        var owner = Visit(call.Object);
        // The static methods take null for a text.
        Expression[] arguments = [.. call.Arguments.Select(own => owner is null && !own.Type.IsValueType ? OrNull(own) : Visit(own)!)];
        Type[] types = [.. inputs.Select(input => input.Type)];
        if (types.Length < 2 || types[1] != typeof(string)) return call.Update(owner, arguments);
        switch (name)
        {
            case "CompareTo":
                return Own(nameof(CompareTexts), Call(owner!, nameof(ToString), null), arguments[0], Constant(false));
            case "Compare" when types.Length == 2 || (types.Length == 3 && types[2] == typeof(bool)):
                return Own(nameof(CompareTexts), [.. arguments.Append(Constant(false)).Take(3)]);
            case "StartsWith" or "EndsWith" or "IndexOf" or "LastIndexOf" when types.Length == 2:
                return Call(owner!, name, null, arguments[0], Ordinal);
            default:
                return call.Update(owner, arguments);
        }
    }
}
