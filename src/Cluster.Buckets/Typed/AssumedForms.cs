using MongoDB.Bson;
using static Cluster.Buckets.Typed.MemberConditions;

namespace Cluster.Buckets.Typed;

/// <summary>
/// What the translation of one condition assumes of the stored values. Most members load from one form, so a document with another only
/// fails a filter that examines it. A member with other forms may load from it. Such documents get a branch of their own, which an index
/// finds as well, and which the planner drops while an index shows that there are none.
/// </summary>
internal sealed class AssumedForms
{
    private readonly List<BsonDocument> _others = [];

    /// <summary>The condition was refused because stored values do not show which loaded ones are equal.</summary>
    public bool HidesEquality { get; set; }

    /// <summary>The places that the condition reads.</summary>
    public List<StoredMember> Named { get; } = [];

    /// <summary>The condition depends on the application's equality, or on the duplicates that a set drops at its load.</summary>
    public bool NeedsObjects { get; set; }

    /// <summary>Whether the store's result is that of C#.</summary>
    public bool IsExact => !NeedsObjects && Named.TrueForAll(PlainMembers.IsPlain);

    /// <param name="stored">All that the operators compare the member with.</param>
    public void ExpectOneOf(StoredMember member, BsonArray stored)
    {
        if (!member.HasOtherForms || stored.All(value => value.IsBsonNull)) return;
        if (!stored.Any(value => value.IsNumeric)) _others.Add(On(member.FullPath, new("$gte", double.NegativeInfinity)));
        if (!stored.Any(value => value.IsString)) _others.Add(On(member.FullPath, new("$gte", "")));
    }

    /// <summary>The name of an enum's value loads in any case, but the operators list only its usual spellings.</summary>
    public void ExpectSpellings(StoredMember member, BsonArray stored)
    {
        if (!member.ValueType.IsEnum || !member.MayBeText) return;
        _others.AddRange(NameRanges.Around(member, stored).Select(range => On(member.FullPath, new("$between", range))));
    }

    /// <param name="computed">The same condition as a computation, which reads every form. It throws if there is none.</param>
    public BsonDocument Guard(BsonDocument filter, Func<BsonDocument> computed)
    {
        if (_others is []) return filter;
        BsonDocument[] others = [.. _others.Distinct()];
        var otherwise = OrRefusal(computed);
        return Join("$or", [Join("$and", filter, Negate(Join("$or", others))), .. others.Select(other => Join("$and", other, otherwise))]);
    }

    /// <summary>The filter behind the checks of all that it reads.</summary>
    public BsonDocument Checked(BsonDocument filter) =>
        Named.Select(member => member.FormCheck).Where(check => check.ElementCount > 0).Distinct().ToList() is [_, ..] checks
            ? Join("$and", [.. checks, filter])
            : filter;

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
