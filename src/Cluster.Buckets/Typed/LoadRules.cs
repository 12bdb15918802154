using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>Writes the rules of <see cref="LoadedKeys"/> for the members of an index.</summary>
internal static class LoadRules
{
    /// <summary>Classes that refer to each other have very many paths. The shortest come first.</summary>
    private const int PlacesMax = 1000;

    /// <param name="renamed">
    /// The places whose other spelling some document has. With such a rule, each new key is compared with all documents that have null.
    /// </param>
    public static BsonDocument Of(IEnumerable<StoredMember> members, IReadOnlyCollection<StoredMember> renamed)
    {
        var rules = new BsonDocument();
        foreach (var step in members.SelectMany(member => member.FullSteps).DistinctBy(step => step.FullPath))
        {
            var rule = new BsonDocument();
            if (renamed.Contains(step)) rule.Add(LoadedKeys.Former, FormerNames.OtherSpellingOf(step)).Add(LoadedKeys.Shape, step.Shape);
            // An initializer that makes a new value each time gives no two objects the same key.
            var value = step.Default();
            rule[LoadedKeys.Default] = !Initializers.IsUnknown(value, out _) && value == step.Default() ? value : BsonNull.Value;
            var single = step.Kind == JsonTypeInfoKind.Enumerable ? step.Element : step;
            if (single.MayBeText) rule[LoadedKeys.Names] = NamesOf(single, EqualForms.Spellings);
            else if (!IsNumber(single)) rule[LoadedKeys.Names] = BsonNull.Value;
            rules[step.FullPath] = rule;
        }

        return rules;
    }

    /// <summary>For the places of a class that have numbers or enums as text.</summary>
    public static BsonDocument OfTexts(StoredMember root)
    {
        var rules = new BsonDocument();
        foreach (var place in PlacesBelow(root))
        {
            var single = place.Kind == JsonTypeInfoKind.Enumerable ? place.Element : place;
            if (single.MayBeText) rules[place.FullPath] = new BsonDocument(LoadedKeys.Names, NamesOf(single, name => [name]));
        }

        return rules;
    }

    /// <summary>The places of a class that an index can name, at any depth.</summary>
    public static IEnumerable<StoredMember> PlacesBelow(StoredMember root)
    {
        var places = new Queue<StoredMember>(MembersBelow(root));
        for (int count = 0; count < PlacesMax && places.TryDequeue(out var place); count++)
        {
            yield return place;
            if (place.FullSteps.SkipLast(1).Any(outer => outer.Type == place.Type)) continue;
            foreach (var member in MembersBelow(place.Kind == JsonTypeInfoKind.Enumerable ? place.Element : place)) places.Enqueue(member);
        }
    }

    /// <summary>Finds the documents that have a place in its other spelling. Null if it has only one.</summary>
    public static BsonDocument? HasOtherSpelling(StoredMember step) => FormerNames.OtherSpellingOf(step) is { } other
        ? new(step.FullPath[..^step.Name.Length] + other, new BsonDocument("$exists", true))
        : null;

    /// <summary>A number or an enum that loads no text has no say in what the texts of another class mean.</summary>
    private static bool IsNumber(StoredMember member) => Type.GetTypeCode(member.ValueType) is >= TypeCode.SByte and <= TypeCode.Decimal;

    /// <summary>Those that an index can name, also of the subclasses.</summary>
    private static IEnumerable<StoredMember> MembersBelow(StoredMember owner) => owner.Kind != JsonTypeInfoKind.Object
        ? []
        : Initializers.KindsOf(owner.Contract).Select(kind => owner.As(kind.Type) ?? owner).SelectMany(kind => kind.Members)
            .Where(member => !member.IsKey && member.HasPlainName).DistinctBy(member => (member.Name, member.Type));

    private static BsonDocument NamesOf(StoredMember member, Func<string, IEnumerable<string>> spell)
    {
        var names = new BsonDocument();
        foreach (object value in member.ValueType.IsEnum ? Enum.GetValues(member.ValueType) : Array.Empty<object>())
        {
            decimal number = Convert.ToDecimal(value, CultureInfo.InvariantCulture);
            if (number > long.MaxValue || member.TryStore(value) is not BsonString own) continue;
            foreach (string name in spell(own.Value).Where(name => !names.Contains(name) || name == own.Value))
                names[name] = (long)number;
        }

        return names;
    }
}
