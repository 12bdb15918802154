using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Writes the filters that test a member as the loaded object has it.</summary>
internal static class MemberConditions
{
    public static BsonDocument Negate(BsonDocument filter) => new("$nor", new BsonArray { filter });

    public static BsonDocument Always(bool matches) => matches ? [] : Negate([]);

    /// <summary>Flattens, so that a long chain of conditions stays within the limit of nesting.</summary>
    public static BsonDocument Join(string name, params BsonDocument[] filters) => new(name, new BsonArray(
        filters.SelectMany(filter => filter.ElementCount == 1 && filter.Contains(name) ? filter[0].AsBsonArray : [filter])));

    public static BsonDocument Has(this StoredMember member, string name, BsonValue operand) => member.Has(new(name, operand));

    /// <param name="ofId">The same condition for the forms that an _id can have.</param>
    public static BsonDocument Has(this StoredMember member, BsonDocument condition, BsonDocument? ofId = null)
    {
        var (own, id) = (On(member.Path, condition), On(RawBson.IdName, ofId ?? condition));
        if (member.Id?.Name == RawBson.IdName) return id;
        if (member.OmitsDefault && new FilterParser().Parse(On("v", condition))
            .Matches(new BsonDocument("v", member.Store([Activator.CreateInstance(member.Type)])[0])))
            own = Join("$or", own, On(member.Path, new("$exists", false)));
        if (member.Id is null) return own;

        // An id member without a value of its own is loaded from _id, unless that was generated and does not fit it.
        var readsId = On(member.Path, new("$in", new BsonArray(IdMember.Unset)));
        if (!member.Id.Takes(ObjectId.Empty)) readsId.AddRange(Negate(On(RawBson.IdName, new("$gte", ObjectId.Empty))));
        return Join("$or", Join("$and", own, Negate(readsId)), Join("$and", id, readsId));
    }

    public static BsonDocument IsAnyOf(this StoredMember member, BsonArray values)
    {
        // Only $eq takes everything for data.
        if (values.Count > 1 && values.Any(value => value is BsonRegularExpression or BsonDocument))
            return Join("$or", [.. values.Select(value => member.IsAnyOf([value]))]);
        BsonDocument condition = values is [var only] ? new("$eq", only) : new("$in", values);
        if (member.Kind == JsonTypeInfoKind.Enumerable) condition.Add("$not", new BsonDocument("$any", new BsonDocument()));
        if (member.Id is null) return member.Has(condition);
        BsonArray others = [.. values.Select(value => BucketQuery.ById(value).OtherId).OfType<BsonValue>()];
        var filter = member.Has(condition, others is [] ? null : new("$in", others.AddRange(values)));
        if (values is not [var id and not (BsonNull or BsonArray)] || (member.Path == RawBson.IdName && others is [])) return filter;
        return filter.Add(FilterParser.OnInsert, new BsonDocument(RawBson.IdName, id).Set(member.Path, id));
    }

    private static BsonDocument On(string path, BsonDocument condition) => new(path == "" ? FilterParser.This : path, condition);
}
