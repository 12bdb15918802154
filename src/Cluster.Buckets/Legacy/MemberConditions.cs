using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>Writes the filters that test a member as the loaded object has it.</summary>
internal static class MemberConditions
{
    public static BsonDocument Negate(BsonDocument filter) => new("$nor", new BsonArray { filter });

    public static BsonDocument Always(bool matches) => matches ? [] : Negate([]);

    /// <summary>Flattens, so that a long chain of conditions stays within the limit of nesting.</summary>
    public static BsonDocument Join(string name, params BsonDocument[] filters) => new(name, new BsonArray(
        filters.SelectMany(filter => filter.ElementCount == 1 && filter.Contains(name) ? filter[0].AsBsonArray : [filter])));

    public static BsonDocument On(string path, BsonDocument condition) => path is ['$', ..]
        ? new(FilterParser.Field, new BsonDocument(path, condition))
        : new(path == "" ? FilterParser.This : path, condition);

    /// <summary>An index serves the test for null.</summary>
    public static BsonDocument Absent(string path) => On(path, new() { ["$eq"] = BsonNull.Value, ["$exists"] = false });

    /// <summary>Whether a document has a field of one of the members.</summary>
    public static BsonDocument HasAny(IEnumerable<StoredMember> members) => Join("$or", [Always(false), ..
        from member in members
        from name in new[] { member.Name, member.OtherName, member.IgnoresCase ? MemberRules.NameOf(member.Property!) : null }
        where name is [not '$', ..] && !name.Contains('.')
        select On(name, new("$exists", true))]);

    /// <summary>Any document would load, with defaults. One without any field of the type does not count as one.</summary>
    public static BsonDocument IsOfType(StoredMember root) =>
        root.Members.Where(member => member.Id is null).ToList() is { Count: > 1 } members && members.Exists(own => own.IsAlwaysStored)
            ? HasAny(members)
            : Always(true);

    /// <summary>Fails on an object whose document lacks this computed member. Null for any other member.</summary>
    public static BsonDocument? CheckComputed(this StoredMember member) =>
        member is { Parent: { Class: { } map } root, Id: null, IsComputed: true, IsAlwaysStored: true, Contracts.Mapping.IsStrict: true }
        && root.Type == map.Type
            ? Join("$or", HasAny([member]), Negate(IsOfType(root)),
                TypeCheck.Refusal($"a document lacks the computed field {member.Name}; load and save the older objects"))
            : null;

    /// <summary>Whether the object in that place is of a subclass.</summary>
    public static BsonDocument Is(this StoredMember member, TypeMarker marker) =>
        Loaded(member.Steps, "", path => On(Below(path, marker.Name), new("$in", marker.Values)));

    public static BsonDocument Has(this StoredMember member, string name, BsonValue operand) => member.Has(new(name, operand));

    /// <param name="ofId">The same condition for the forms that an _id can have.</param>
    public static BsonDocument Has(this StoredMember member, BsonDocument condition, BsonDocument? ofId = null)
    {
        var (own, id) = (On(member.Path, condition), On(RawBson.IdName, ofId ?? condition));
        bool isStrict = member.Contracts.Mapping.IsStrict;
        // A program of 0.3.0 finds the documents that lack a member by comparing it with null.
        bool hasDefaults = isStrict || condition.GetValue("$eq", null) is not BsonNull;
        if (member.Id is null && !member.Contracts.Mapping.IsOf030 && (isStrict || !member.OmitsDefault))
            return Loaded(member.Steps, "", path => On(path, condition), hasDefaults);
        if (member.Id?.Name == RawBson.IdName) return id;
        if (member.OmitsDefault && new FilterParser().Parse(On("v", condition))
            .Matches(new BsonDocument("v", member.Store([Activator.CreateInstance(member.Type)])[0])))
            own = Join("$or", own, On(member.Path, new("$exists", false)));
        if (member.Id is not { IsKey: true }) return own;
        var readsId = member.Id.ReadsId();
        return Join("$or", Join("$and", own, Negate(readsId)), Join("$and", id, readsId));
    }

    public static BsonDocument IsAnyOf(this StoredMember member, BsonArray values)
    {
        // Only $eq takes everything for data.
        if (values.Count > 1 && values.Any(value => value is BsonRegularExpression or BsonDocument))
            return Join("$or", [.. values.Select(value => member.IsAnyOf([value]))]);
        BsonDocument condition = values is [var only] ? new("$eq", only) : new("$in", values);
        if (member.Kind == JsonTypeInfoKind.Enumerable) condition.Add("$not", new BsonDocument("$any", new BsonDocument()));
        BsonArray others = [.. values.Select(value => BucketQuery.ById(value).OtherId).OfType<BsonValue>()];
        if (member.Id is null)
        {
            var test = member.Has(member.MayBeObjectId && others is not [] ? new("$in", others.AddRange(values)) : condition);
            // An upsert takes no fields from alternatives.
            bool hasAlternatives = test.Contains("$or") || (member.MayBeObjectId && others is not []);
            return hasAlternatives && values is [var value] ? test.Add(FilterParser.OnInsert, new BsonDocument(member.Path, value)) : test;
        }

        BsonDocument ofId = others is [] ? condition : new("$in", others.AddRange(values));
        var filter = member.Has(condition, ofId);
        if (member.Id is { IsGenerated: true, Name: not RawBson.IdName } && !values.Any(IdMember.IsUnset))
        {
            filter = Join("$and", On(RawBson.IdName, ofId), filter); // for the index of _id
            if (values is [var key] && others is []) return filter.Add(FilterParser.OnInsert, new BsonDocument(member.Path, key));
        }

        if (!member.Id.IsKey) return filter;
        if (values is not [var id and not (BsonNull or BsonArray)] || (member.Path == RawBson.IdName && others is [])) return filter;
        return filter.Add(FilterParser.OnInsert, new BsonDocument(RawBson.IdName, id).Set(member.Path, id));
    }

    private static string Below(string path, string name) => path == "" ? name : $"{path}.{name}";

    /// <summary>Applies a test at the end of a path, on which a missing field has another name or stands for a default.</summary>
    private static BsonDocument Loaded(
        StoredMember[] steps, string parent, Func<string, BsonDocument> test, bool hasDefaults = true, bool byOtherName = false)
    {
        if (steps is not [var step, .. var rest]) return test(parent);
        string path = Below(parent, byOtherName ? step.OtherName! : step.Name);
        var stored = Loaded(rest, path, test, hasDefaults);
        var absent = Absent(path);
        if (parent != "") absent = Join("$and", absent, On(parent, new("$ne", BsonNull.Value)));
        if (!byOtherName && step.OtherName is not null)
            return Join("$or", Join("$and", stored, Negate(absent)), Join("$and", absent, Loaded(steps, parent, test, hasDefaults, true)));
        bool matchesAbsent = new FilterParser().Parse(test("v")).Matches(new BsonDocument());
        // Before Version3 a default only takes a match away, because programs rely on a missing field to tell types apart.
        if (!hasDefaults || (!step.Contracts.Mapping.IsStrict && matchesAbsent == step.IsNegated)) return stored;
        if (step.Default() is not { IsBsonNull: false } value) return stored;
        if (new FilterParser().Parse(Loaded(rest, "v", test)).Matches(new BsonDocument("v", value)) == matchesAbsent) return stored;
        return matchesAbsent ? Join("$and", stored, Negate(absent)) : Join("$or", stored, absent);
    }
}
