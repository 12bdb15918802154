using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>Writes the filters that test a member as the loaded object has it.</summary>
internal static class MemberConditions
{
    public static BsonDocument Negate(BsonDocument filter) => new("$nor", new BsonArray { filter });

    public static BsonDocument Neither(BsonDocument first, BsonDocument second) => new("$nor", new BsonArray { first, second });

    public static BsonDocument Always(bool matches) => matches ? [] : Negate([]);

    /// <summary>Flattens, so that a long chain of conditions stays within the limit of nesting.</summary>
    public static BsonDocument Join(string name, params BsonDocument[] filters) => new(name, new BsonArray(
        filters.SelectMany(filter => filter.ElementCount == 1 && filter.Contains(name) ? filter[0].AsBsonArray : [filter])));

    public static BsonDocument On(string path, BsonDocument condition) => path is ['$', ..]
        ? new(FilterParser.Field, new BsonDocument(path, condition))
        : new(path == "" ? FilterParser.This : path, condition);

    /// <summary>Whether the object in that place is of a subclass.</summary>
    public static BsonDocument Is(this StoredMember member, TypeMarker marker) =>
        Loaded(member.Steps, "", path => On(Below(path, marker.Name), new("$in", marker.Values)));

    /// <summary>Filters that match everything, but fail where a cast on the way to this place would throw.</summary>
    public static BsonDocument[] CheckCasts(this StoredMember member)
    {
        var outer = member.Parent?.CheckCasts() ?? [];
        if (member.Cast is not { } marker) return outer;
        var isNull = member.IsDocument ? Always(false) : member.Has("$eq", BsonNull.Value);
        return [.. outer, Join("$or", member.Is(marker), isNull, TypeCheck.Refusal(member.CastFailure()))];
    }

    public static string CastFailure(this StoredMember member) =>
        $"{(member.FullPath is [_, ..] path ? path : "an object")} is cast to {member.Type.Name}, but one is of another class; "
        + $"test `is {member.Type.Name}` first";

    public static string UnknownFormer(this StoredMember member) =>
        $"a document has {member.FormerName} in place of {member.Name}, which only its converter reads; load and save the older objects";

    public static BsonDocument Has(this StoredMember member, string name, BsonValue operand) => member.Has(new(name, operand));

    public static BsonDocument Has(this StoredMember member, BsonDocument condition) =>
        Loaded(member.Steps, "", path => On(path, condition));

    public static BsonDocument IsAnyOf(this StoredMember member, BsonArray values)
    {
        // Only $eq takes everything for data.
        if (values.Count > 1 && values.Any(value => value is BsonRegularExpression or BsonDocument))
            return Join("$or", [.. values.Select(value => member.IsAnyOf([value]))]);
        BsonDocument condition = values is [var only] ? new("$eq", only) : new("$in", values);
        // An operator would take an array for a match if one of its elements is.
        if (member.Kind == JsonTypeInfoKind.Enumerable || (member.Type == typeof(BsonValue) && !values.Any(value => value.IsBsonArray)))
            condition.Add("$not", new BsonDocument("$any", new BsonDocument()));
        return member.Has(condition);
    }

    /// <summary>Whether this step is the first on the path to a place that a document lacks.</summary>
    public static BsonDocument Lacks(StoredMember step, StoredMember place)
    {
        var rest = place.Steps[step.Steps.Length..];
        var absent = AbsentAbove(step.Path, rest);
        return step.Parent!.Path == "" ? absent : Join("$and", absent, On(step.Parent.Path, new("$exists", true)));
    }

    /// <summary>Whether the former field of a member has a value that the member takes.</summary>
    public static BsonDocument TakesFormer(this StoredMember member) => Loaded(member.Parent!.Steps, "", path => StandsIn(member, path));

    /// <summary>Whether the former field fits the member's shape. A range has only values of its bound's type.</summary>
    private static BsonDocument StandsIn(StoredMember member, string parent)
    {
        string path = Below(parent, member.FormerName!);
        var exists = On(path, new("$exists", true));
        var fits = Riders.Of(Riders.Shaped, new(path, member.Shape));
        if (FormerNames.SamplesOf(member) is not [_, ..] samples) return Join("$and", exists, fits);
        var isList = Join("$or", On(path, new("$any", new BsonDocument())), On(path, new("$size", 0)));
        return Join("$and", exists, Join("$or", [.. samples.Select(IsLike)]), fits);

        BsonDocument IsLike(BsonValue sample) => sample switch
        {
            BsonArray => isList,
            BsonNull => Join("$and", Negate(isList), On(path, new("$eq", sample))),
            _ => Join("$and", Negate(isList), Join("$or", On(path, new("$gte", sample)), On(path, new("$lt", sample)))),
        };
    }

    /// <summary>Whether a field is missing, in a form that an index on the end of the path serves.</summary>
    private static BsonDocument AbsentAbove(string path, StoredMember[] rest) => Join(
        "$and", On(rest.Aggregate(path, (above, step) => Below(above, step.Name)), new("$eq", BsonNull.Value)),
        On(path, new("$exists", false)));

    private static string Below(string path, string name) => path == "" ? name : $"{path}.{name}";

    /// <summary>The result of a test for all documents in which a step has its default.</summary>
    private static BsonDocument OfDefault(BsonValue value, StoredMember[] rest, Func<string, BsonDocument> test)
    {
        if (value.IsBsonNull) return Always(new FilterParser().Parse(test("v")).Matches(new BsonDocument()));
        if (Initializers.IsUnknown(value, out string? reason)) return TypeCheck.Refusal(reason);
        return Always(new FilterParser().Parse(Loaded(rest, "v", test)).Matches(new BsonDocument("v", value)));
    }

    /// <summary>Applies a test at the end of a path, on which a missing field has another name or stands for a default.</summary>
    private static BsonDocument Loaded(StoredMember[] steps, string parent, Func<string, BsonDocument> test)
    {
        if (steps is not [var step, .. var rest]) return test(parent);
        string path = Below(parent, step.Name);
        var stored = Loaded(rest, path, test);
        if (step.FormerName is { } former)
        {
            var standsIn = StandsIn(step, parent);
            var older = Join("$and", standsIn, Loaded(rest, Below(parent, former), test));
            var byDefault = OfDefault(step.Default(), rest, test);
            // The member has its default too if a converter rejects the former field, which the store cannot know.
            var lacks = step.IsOpaque && byDefault != Always(false)
                ? Join("$or", Negate(standsIn), TypeCheck.Refusal(step.UnknownFormer()))
                : Negate(standsIn);
            var otherwise = Join("$or", older, Join("$and", lacks, byDefault));
            return Join("$or", Join("$and", stored, Negate(Absent())), Join("$and", Absent(), otherwise));
        }

        if (step.Default() is not { IsBsonNull: false } value) return stored;
        var absent = Absent();
        bool matchesAbsent = new FilterParser().Parse(test("v")).Matches(new BsonDocument());
        if (Initializers.IsUnknown(value, out string? reason))
        {
            var present = matchesAbsent ? Join("$and", stored, Negate(absent)) : stored;
            return Join("$or", present, Join("$and", absent, TypeCheck.Refusal(reason)));
        }

        if (new FilterParser().Parse(Loaded(rest, "v", test)).Matches(new BsonDocument("v", value)) == matchesAbsent) return stored;
        return matchesAbsent ? Join("$and", stored, Negate(absent)) : Join("$or", stored, absent);

        BsonDocument Absent() =>
            parent == "" ? AbsentAbove(path, rest) : Join("$and", AbsentAbove(path, rest), On(parent, new("$ne", BsonNull.Value)));
    }
}
