using System.Linq.Expressions;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Finds the fields that a store need not send for some expressions.
/// Invariant: an object that loads without those fields gives these expressions the same values as the whole object.
/// </summary>
internal sealed class UnreadMembers(StoredMember root, ParameterExpression item, HashSet<StoredMember> read) : ExpressionVisitor
{
    private bool _needsAll;

    /// <summary>Null if an expression or the load of the class needs the whole object.</summary>
    public static string[]? Of(StoredMember root, IEnumerable<LambdaExpression> lambdas)
    {
        if (!Initializers.KindsOf(root.Contract).TrueForAll(LoadingCode.IsIndependent)) return null;
        var read = new HashSet<StoredMember>();
        foreach (var lambda in lambdas)
        {
            var search = new UnreadMembers(root, lambda.Parameters[0], read);
            search.Visit(lambda.Body);
            if (search._needsAll) return null;
        }

        if (read.Any(member => !PlainMembers.KeepsItsValue(member) || Initializers.IsUnknown(member.Default(), out _))) return null;
        return [.. root.Members.Except(read).Where(own => own.HasPlainName && !own.IsKey && !IsRequired(own)).Select(own => own.Name)];

        bool IsRequired(StoredMember member) =>
            Initializers.KindsOf(root.Contract).Exists(kind => kind.Properties.Any(own => own.Name == member.Name && own.IsRequired));
    }

    protected override Expression VisitMember(MemberExpression node)
    {
        if (node.Expression != item || node.Member.DeclaringType!.IsInterface) return base.VisitMember(node);
        if (Array.Find(root.Members, own => MemberRules.NameOf(own.Property!) == node.Member.Name) is { } member) read.Add(member);
        else _needsAll = true;
        return node;
    }

    protected override Expression VisitParameter(ParameterExpression node)
    {
        _needsAll |= node == item;
        return node;
    }
}
