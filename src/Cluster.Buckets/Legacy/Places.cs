using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using static Cluster.Buckets.Legacy.ExpressionValues;

namespace Cluster.Buckets.Legacy;

/// <summary>Finds the stored places that the expressions in a lambda name.</summary>
internal sealed class Places(LambdaExpression lambda, StoredMember root)
{
    /// <summary>Splits off the last step of a path. Null if the expression is none.</summary>
    public static (Expression Owner, Func<StoredMember, StoredMember?> Enter)? LastStep(Expression place) => place switch
    {
        MemberExpression { Member.Name: "Value", Expression: { } owner } when IsNullable(owner) => (owner, member => member),
        MemberExpression { Expression: { } owner } access => (owner, member => member.Member(access.Member.Name)),
        BinaryExpression { NodeType: ExpressionType.ArrayIndex } item => (item.Left, list => list.Item(ValueOf(item.Right))),
        MethodCallExpression { Method.Name: "get_Item", Object: { } owner, Arguments: [var key] } =>
            (owner, list => list.Item(ValueOf(key))),
        UnaryExpression { NodeType: ExpressionType.Convert, Method: null, Type.IsValueType: false } cast =>
            (cast.Operand, member => Cast(member, cast.Type)),
        _ => null,
    };

    public StoredMember Locate(Expression place) => Find(place) ?? throw Refuse(place, "it is not a stored field");

    public StoredMember? Find(Expression place) => Unwrap(place) == lambda.Parameters[0] ? root
        : LastStep(Unwrap(place)) is var (owner, enter) && Find(owner) is { } parent ? enter(parent) : null;

    private static StoredMember? Cast(StoredMember member, Type type) =>
        TypeMarker.In(member.Contract, type) is null ? null : member with { Type = type };

    /// <summary>For a member, an anonymous object of members, or a Select of those from a list.</summary>
    public IEnumerable<string> PathsOf(Expression members) => Unwrap(members) switch
    {
        NewExpression { Members: not null } several => several.Arguments.SelectMany(PathsOf),
        MethodCallExpression { Method.Name: "Select", Arguments: [var list, LambdaExpression each] }
            when Locate(list) is { Kind: JsonTypeInfoKind.Enumerable } items => new Places(each, items.Element()).PathsOf(each.Body),
        _ => [FieldPath.Parse(Locate(members).FullPath).Text],
    };
}
