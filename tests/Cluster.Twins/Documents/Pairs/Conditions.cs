using System.Linq.Expressions;
using static System.Linq.Expressions.Expression;

namespace Cluster.Twins.Documents.Pairs;

/// <summary>Random filters on one version of the class.</summary>
internal sealed class Conditions<T>(MemberType type, Random random)
{
    public static readonly string[] Names = ["", "ada", " ada", "bo", "bo "];

    private static readonly ParameterExpression Item = Parameter(typeof(T), "x");

    public static Expression<Func<T, TResult>> Member<TResult>(string name) => Lambda<Func<T, TResult>>(Property(Item, name), Item);

    public Expression<Func<T, bool>> Any() => Lambda<Func<T, bool>>(Condition(depth: 0), Item);

    /// <summary>It names nothing but the member whose type has changed.</summary>
    public Expression<Func<T, bool>> OnValue() => Lambda<Func<T, bool>>(random.OneIn(2) ? Not(TestOfValue()) : TestOfValue(), Item);

    private Expression Condition(int depth) => random.Next(depth < 2 ? 9 : 6) switch
    {
        < 3 => TestOfValue(),
        3 => Equal(Property(Item, nameof(IVersion.Name)), Constant(random.Pick(Names))),
        4 => GreaterThan(Property(Property(Item, nameof(IVersion.Name)), nameof(string.Length)), Constant(random.Next(4))),
        5 => GreaterThan(Property(Item, nameof(Pet.Number)), Constant(random.Next(12))),
        6 => AndAlso(Condition(depth + 1), Condition(depth + 1)),
        7 => OrElse(Condition(depth + 1), Condition(depth + 1)),
        _ => Not(Condition(depth + 1)),
    };

    private Expression TestOfValue()
    {
        var (read, value) = ((Expression)Property(Item, nameof(Pet.Value)), random.Pick(type.Values));
        if (value is IEnumerable<int>)
        {
            Expression test = random.OneIn(2)
                ? Equal(Property(read, nameof(List<>.Count)), Constant(random.Next(3)))
                : Call(read, nameof(List<>.Contains), null, Constant(random.Next(3)));
            return AndAlso(NotEqual(read, Constant(null)), test);
        }

        var constant = Constant(value, type.Type);
        bool isOrdered = value is IComparable and not (bool or string);
        if (value is Enum) (read, constant) = (Convert(read, typeof(int)), Constant((int)value));
        return random.Next(isOrdered ? 4 : 2) switch
        {
            0 => Equal(read, constant),
            1 => NotEqual(read, constant),
            2 => LessThan(read, constant),
            _ => GreaterThanOrEqual(read, constant),
        };
    }
}
