using System.Linq.Expressions;

namespace Cluster.Twins.Documents;

/// <param name="Reference">What it means by the manual, which makes strings ordinal unless a comparison is named.</param>
internal sealed record Filter<T>(Expression<Func<T, bool>> Query, Func<T, bool> Reference, Member[] Members);

/// <summary>Random expressions on the members of a generated class.</summary>
internal sealed class Lambdas<T>(ClassVersion version, Random random) where T : Entity
{
    private static readonly ParameterExpression Item = Expression.Parameter(typeof(T), "x");

    private static readonly ExpressionType[] Comparisons =
    [
        ExpressionType.Equal, ExpressionType.Equal, ExpressionType.NotEqual, ExpressionType.LessThan, ExpressionType.GreaterThanOrEqual,
    ];

    private static readonly (LambdaExpression Query, LambdaExpression Reference)[] OnStrings =
    [
        On((s, c) => s == c), On((s, c) => s != c), On((s, c) => s != null && s.Contains(c)), On((s, c) => string.IsNullOrEmpty(s)),
        On((s, c) => s != null && s.StartsWith(c), (s, c) => s != null && s.StartsWith(c, StringComparison.Ordinal)),
        On((s, c) => s != null && s.EndsWith(c), (s, c) => s != null && s.EndsWith(c, StringComparison.Ordinal)),
        On((s, c) => s != null && s.IndexOf(c) > 0, (s, c) => s != null && s.IndexOf(c, StringComparison.Ordinal) > 0),
        On((s, c) => s != null && s.CompareTo(c) > 0, (s, c) => s != null && string.CompareOrdinal(s, c) > 0),
        On((s, c) => string.Compare(s, c) <= 0, (s, c) => string.CompareOrdinal(s, c) <= 0),
        On((s, c) => string.Compare(s, c, StringComparison.OrdinalIgnoreCase) < 0),
        On((s, c) => string.Equals(s, c, StringComparison.OrdinalIgnoreCase)),
        On((s, c) => string.Equals(s, c, StringComparison.CurrentCultureIgnoreCase)),
        On((s, c) => s != null && s.ToLower() == c.ToLower()), On((s, c) => s != null && s.ToUpperInvariant() == c.ToUpperInvariant()),
        On((s, c) => s != null && s.Length > c.Length), On((s, c) => (s ?? "") + "m" == c),
    ];

    public static Expression<Func<T, TResult>> Lambda<TResult>(Expression body) => Expression.Lambda<Func<T, TResult>>(body, Item);

    public static LambdaExpression Lambda(Expression body) => Expression.Lambda(body, Item);

    public static Expression Read(Member member) => Expression.Property(Item, member.Name);

    public static Expression<Func<T, object?>> Key(Member member) => Lambda<object?>(Expression.Convert(Read(member), typeof(object)));

    /// <summary>As x => new { x.A, x.B }.</summary>
    public static Expression<Func<T, object?>> Key(Member first, Member second)
    {
        var pair = new { First = 0, Second = 0 }.GetType().GetGenericTypeDefinition().MakeGenericType(first.Type, second.Type);
        return Lambda<object?>(Expression.New(pair.GetConstructors()[0], [Read(first), Read(second)], pair.GetProperties()));
    }

    /// <summary>The objects that a sort by the member and the id puts after this one, as paging by keys asks for them.</summary>
    public static Expression<Func<T, bool>> After(Member member, object value, int id)
    {
        var (read, last) = (Read(member), Expression.Constant(value, member.Type));
        var greater = member.Type == typeof(string)
            ? Fill((string text, string other) => text.CompareTo(other) > 0, read, last)
            : Compare(ExpressionType.GreaterThan, read, last);
        var later = Expression.GreaterThan(Expression.Property(Item, nameof(Entity.Id)), Expression.Constant(id));
        return Lambda<bool>(Expression.OrElse(greater, Expression.AndAlso(Compare(ExpressionType.Equal, read, last), later)));
    }

    /// <summary>Puts expressions in place of a template's parameters.</summary>
    public static Expression Fill(LambdaExpression template, params Expression[] arguments) =>
        new Substitution(template.Parameters, arguments).Visit(template.Body);

    public Member Member() => random.Pick(version.Members);

    public Filter<T> Filter()
    {
        List<Member> members = [];
        var (query, reference) = Condition(members, depth: 0);
        return new(Lambda<bool>(query), Lambda<bool>(reference).Compile(preferInterpretation: true), [.. members]);
    }

    private static (LambdaExpression, LambdaExpression) On(
        Expression<Func<string?, string, bool>> query, Expression<Func<string?, string, bool>>? reference = null) =>
        (query, reference ?? query);

    /// <summary>The compiler compares enums as their numbers.</summary>
    private static BinaryExpression Compare(ExpressionType how, Expression left, ConstantExpression right) => left.Type.IsEnum
        ? Expression.MakeBinary(how, Expression.Convert(left, typeof(int)), Expression.Constant((int)right.Value!))
        : Expression.MakeBinary(how, left, right);

    private (Expression Query, Expression Reference) Condition(List<Member> members, int depth)
    {
        if (depth < 2 && random.OneIn(4))
        {
            var (left, right) = (Condition(members, depth + 1), Condition(members, depth + 1));
            var join = random.Pick<Func<Expression, Expression, Expression>>(
                Expression.AndAlso, Expression.OrElse, (first, second) => Expression.AndAlso(Expression.Not(first), second));
            return (join(left.Query, right.Query), join(left.Reference, right.Reference));
        }

        var member = Member();
        members.Add(member);
        var (read, value) = (Read(member), Values.Of(member, random));
        if (member.Type == typeof(string) && value is not null)
        {
            var (query, reference) = random.Pick(OnStrings);
            return (Fill(query, read, Expression.Constant(value)), Fill(reference, read, Expression.Constant(value)));
        }

        var constant = Expression.Constant(value, member.Type);
        Expression condition = random.Next(6) switch
        {
            0 => Expression.Call(
                typeof(Enumerable), nameof(Enumerable.Contains), [member.Type],
                Expression.NewArrayInit(member.Type, constant, Expression.Constant(Values.Of(member, random), member.Type)), read),
            1 when value is int or long or double or decimal => Expression.GreaterThan(Expression.Add(read, read), constant),
            _ => Compare(value is null or bool ? random.Pick(Comparisons[..3]) : random.Pick(Comparisons), read, constant),
        };
        return (condition, condition);
    }

    private sealed class Substitution(IList<ParameterExpression> parameters, Expression[] arguments) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) =>
            parameters.IndexOf(node) is >= 0 and var position ? arguments[position] : node;
    }
}
