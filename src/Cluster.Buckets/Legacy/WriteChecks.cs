using System.Linq.Expressions;
using MongoDB.Bson;
using static Cluster.Buckets.Legacy.MemberConditions;

namespace Cluster.Buckets.Legacy;

/// <summary>Collects the filters that fail a write on a match which it may not have meant.</summary>
internal sealed class WriteChecks(LambdaExpression lambda, ClassMap map) : ExpressionVisitor
{
    private readonly Dictionary<string, BsonDocument> _checks = [];

    public BsonDocument? Filter => _checks.Count == 0 ? null : Join("$and", [.. _checks.Values]);

    /// <summary>Fails on the document that an upsert has stored under an unset id.</summary>
    public static BsonDocument HasKey() =>
        Join("$or", On(RawBson.IdName, new("$nin", new BsonArray(IdMember.Unset))), TypeCheck.Refusal(IdMember.Overwrite));

    /// <summary>All objects without an id have the same one.</summary>
    public void AddUnsetId(StoredMember id) => Add(
        id, Negate(Join("$and", id.Has("$in", new BsonArray(IdMember.Unset)), On(RawBson.IdName, new("$gte", ObjectId.Empty)))),
        $"the write selects every object whose {id.Name} is unset; use ById with the _id, or Convert to Version3, which generates ids");

    /// <summary>Visits a condition in which missing members have defaults. Only a marker tells an older object from another type.</summary>
    protected override Expression VisitMember(MemberExpression node)
    {
        if (node.Expression is null || ExpressionValues.Unwrap(node.Expression) != lambda.Parameters[0]) return base.VisitMember(node);
        var member = map.Root.Member(node.Member.Name);
        if (member is { Id: not null }) AddUnsetId(member);
        else if (member is { IsAlwaysStored: true })
        {
            Add(member, Join("$or", HasAny([member]), map.Marker is { } marker ? map.Root.Is(marker) : Always(false)),
                $"the write matches a document without {member.Name}, which may be no {map.Type.Name}; "
                + "load and save the older objects, or filter in JSON");
        }

        return node;
    }

    private void Add(StoredMember member, BsonDocument isSafe, string reason) =>
        _checks[member.Name] = Join("$or", isSafe, TypeCheck.Refusal(reason));
}
