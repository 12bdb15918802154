using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Finds the stored values from which a member loads as equal to given ones. A member with a converter may load from what an older class
/// has stored, such as the number of an enum. So each form that a change of the class can leave is put to the converter itself.
/// </summary>
/// <param name="source">The expression that a refusal names.</param>
internal sealed class EqualForms(StoredMember member, Expression source)
{
    /// <summary>A converter that throws on one value of another BSON type is not asked again for each value of a long list.</summary>
    private readonly HashSet<BsonType> _rejected = [];

    public BsonArray Of(IEnumerable<object?> values)
    {
        var forms = new BsonArray();
        foreach (object? given in values)
        {
            object? value = given;
            if (value is not null) CheckComparable(ref value);
            var own = member.StoreOne(value);
            if (value is null || !member.HasOtherForms) forms.Add(own);
            else forms.AddRange(Candidates(value, own).Distinct().Where(form => LoadsAs(form, value, own.BsonType)));
        }

        return forms;
    }

    /// <summary>Those that compare as different from the form that the member stores.</summary>
    public List<BsonValue> OthersOf(object value)
    {
        var own = member.StoreOne(value);
        var others = Candidates(value, own).Where(form => form.CompareTo(own) != 0).Distinct();
        return [.. others.Where(form => LoadsAs(form, value, own.BsonType))];
    }

    /// <summary>The name of an enum's value, and what the usual naming policies make of it.</summary>
    public static IEnumerable<string> Spellings(string name) => name is []
        ? []
        : [name, name.ToLowerInvariant(), name.ToUpperInvariant(), JsonNamingPolicy.CamelCase.ConvertName(name),
            char.ToUpperInvariant(name[0]) + name[1..]];

    /// <summary>An equal value that a converter may store differently.</summary>
    private static object Twin(object value) => value switch
    {
        decimal number => number + 0.000000m,
        DateTimeOffset { Year: > 1 and < 9999 } time => time.ToOffset(TimeSpan.FromHours(time.Offset == TimeSpan.Zero ? 1 : 0)),
        _ => value,
    };

    private void CheckComparable(ref object? value)
    {
        if (member.Kind != JsonTypeInfoKind.None) throw Refuse(source, "compare its members or elements");
        if (!TryNarrow(ref value, member.ValueType)) throw Refuse(source, $"{value} is not a {member.ValueType.Name}");
        var type = value!.GetType();
        bool hasEquality = type.IsValueType || value is string or byte[]
            || type.GetMethod("Equals", [typeof(object)])!.DeclaringType != typeof(object);
        if (value is JsonElement || member.Type == typeof(object) || !hasEquality)
            throw Refuse(source, "C# compares it by reference, so no loaded object would match");
        if (!member.HasOtherForms) return;
        if (member.StoreOne(value).CompareTo(member.StoreOne(Twin(value))) != 0)
            throw Refuse(source, "its converter stores equal values differently");
    }

    private IEnumerable<BsonValue> Candidates(object value, BsonValue own)
    {
        yield return own;
        if (value is DateTime time)
            foreach (var kind in Enum.GetValues<DateTimeKind>()) yield return member.StoreOne(DateTime.SpecifyKind(time, kind));
        if (member.Property?.CustomConverter is not null && new StoredMember(member.Type).TryStore(value) is { } unconverted)
            yield return unconverted;
        if (value is Enum)
        {
            var names = Enum.GetNames(member.ValueType).Where(name => Enum.Parse(member.ValueType, name).Equals(value));
            foreach (string name in names.Concat(own.IsString ? [own.AsString] : []).SelectMany(Spellings)) yield return name;
            own = ((Enum)value).ToString("D");
            yield return own;
        }

        if (TypedIds.ValueIn(value) is { } inner)
            foreach (var form in TypedIds.FormsOf(inner, member)) yield return form;
        if (own.IsNumeric) yield return JsonText.OfValue(own, JsonForm.Plain);
        if (BucketQuery.ById(own).OtherId is { } id) yield return id;
        if (own is not BsonString { Value: var text }) yield break;
        if (long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long whole)) yield return whole;
        else if (Decimal128.TryParse(text, out var number)) yield return number;
    }

    private bool LoadsAs(BsonValue form, object value, BsonType written)
    {
        if (_rejected.Contains(form.BsonType)) return false;
        try
        {
            object? loaded = member.Load(form);
            return value is byte[] bytes ? loaded is byte[] other && bytes.SequenceEqual(other) : value.Equals(loaded);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The converter refuses that form, in whichever way it likes. A document that has it does not load.
            if (form.BsonType != written && value is not Enum) _rejected.Add(form.BsonType);
            return false;
        }
    }
}
