using MongoDB.Bson;
using static Cluster.Buckets.Typed.MemberConditions;

namespace Cluster.Buckets.Typed;

/// <summary>
/// The BSON types that the plain operators of one condition expect. Most members load from no other type, so a document with one only
/// fails a filter that examines it. A member with other forms may load from it. Such documents get a branch of their own, which an index
/// finds as well, and which the planner drops while an index shows that there are none.
/// </summary>
internal sealed class AssumedForms
{
    private readonly BsonDocument _checks = [];
    private readonly List<BsonDocument> _others = [];

    /// <summary>The condition was refused because stored values do not show which loaded ones are equal.</summary>
    public bool IsInexact { get; set; }

    public void Expect(StoredMember member, BsonValue sample)
    {
        if (member.FullPath is [_, ..] path) _checks[path] = new BsonDocument(TypeCheck.Operator, sample);
    }

    /// <param name="stored">All that the operators compare the member with.</param>
    public void ExpectOneOf(StoredMember member, BsonArray stored)
    {
        if (member.HasOneType && stored.FirstOrDefault(value => !value.IsBsonNull) is { } sample) Expect(member, sample);
        if (!member.HasOtherForms || stored.All(value => value.IsBsonNull)) return;
        if (!stored.Any(value => value.IsNumeric)) _others.Add(On(member.FullPath, new("$gte", double.NegativeInfinity)));
        if (!stored.Any(value => value.IsString)) _others.Add(On(member.FullPath, new("$gte", "")));
    }

    /// <param name="computed">The same condition as a computation, which reads every form. It throws if there is none.</param>
    public BsonDocument Guard(BsonDocument filter, Func<BsonDocument> computed)
    {
        if (_checks.ElementCount > 0) filter = Join("$and", _checks, filter);
        if (_others is []) return filter;
        BsonDocument[] others = [.. _others.Distinct()];
        var otherwise = OrRefusal(computed);
        return Join("$or", [Join("$and", filter, Negate(Join("$or", others))), .. others.Select(other => Join("$and", other, otherwise))]);
    }

    private BsonDocument OrRefusal(Func<BsonDocument> computed)
    {
        try
        {
            return computed();
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            string paths = string.Join(" or ", _others.Select(other => other.GetElement(0).Name).Distinct());
            return TypeCheck.Refusal($"a document has {paths} in another form than its converter writes; load and save the older objects");
        }
    }
}
