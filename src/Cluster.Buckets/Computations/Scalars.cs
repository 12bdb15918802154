using System.Globalization;
using System.Numerics;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets.Computations;

/// <summary>The .NET values of a <see cref="Computation"/>, and their stored forms.</summary>
internal static class Scalars
{
    /// <summary>One value of each type, by the type's name.</summary>
    public static readonly Dictionary<string, object> Samples = new object[]
    {
        1, 1L, 1u, 1ul, 1f, 1d, 1m, "a", 'a', true, DateTime.UnixEpoch, TimeSpan.Zero, Guid.Empty, ObjectId.Empty,
    }.ToDictionary(sample => sample.GetType().Name);

    /// <summary>Reads a stored value as a member of that type reads it.</summary>
    public static object? Load(string type, object? stored)
    {
        try
        {
            return (type, stored) switch
            {
                (_, null or BsonNull) => null,
                ("List", BsonArray items) => items.ToArray<object?>(),
                ("List", BsonDocument entries) => entries.Values.ToArray<object?>(),
                (nameof(Object), _) => true,
                (nameof(String), BsonString text) => text.Value,
                (nameof(Int32), BsonInt32 number) => number.Value,
                (nameof(Int64), BsonValue number and (BsonInt32 or BsonInt64)) => number.ToInt64(),
                (nameof(Double), BsonValue number and (BsonInt32 or BsonDouble)) => number.ToDouble(),
                (nameof(Decimal), BsonDecimal128 number) when TryConvert(number.Value, out decimal same) => same,
                (nameof(Boolean), BsonBoolean flag) => flag.Value,
                (nameof(DateTime), BsonDocument time) => StoredTime.Compared(time),
                (nameof(DateTime), BsonInt64 ticks) => new DateTime(ticks.Value),
                (nameof(TimeSpan), BsonValue ticks and (BsonInt32 or BsonInt64)) => new TimeSpan(ticks.ToInt64()),
                (nameof(ObjectId), BsonValue id) => ObjectId.Parse($"{id}"),
                (_, BsonValue value and not (BsonDocument or BsonArray)) when Samples.TryGetValue(type, out object? sample) =>
                    JsonSerializer.Deserialize(JsonText.OfValue(value, JsonForm.Plain), sample.GetType(), JsonSerializerOptions.Web) switch
                    {
                        DateTime { Kind: DateTimeKind.Local } => throw new FormatException(), // It would depend on this machine's zone.
                        var loaded => loaded,
                    },
                _ => throw new FormatException(),
            };
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            throw BucketException.Invalid($"the expression reads a {type}, but a document has a {(stored as BsonValue)?.BsonType} there");
        }
    }

    public static BsonValue Store(object? value) => value switch
    {
        null => BsonNull.Value,
        float number => Store(double.Parse(number.ToString(CultureInfo.InvariantCulture), CultureInfo.InvariantCulture)),
        double number => new BsonDouble(number),
        ulong number => (decimal)number,
        char or Guid => $"{value}",
        DateTime time => new BsonDateTime(DateTime.SpecifyKind(time, DateTimeKind.Utc)),
        TimeSpan span => span.Ticks,
        object?[] => throw BucketException.Invalid($"the result of {Computation.Operator} must not be a list"),
        _ => BsonValue.Create(value),
    };

    /// <summary>The number of an enum that may be stored as names.</summary>
    public static object? NumberOf(object? stored, BsonDocument names) => stored is not BsonString text ? stored
        : new BsonInt64(text.Value.Split(',', StringSplitOptions.TrimEntries).Aggregate(0L, (flags, name) => flags
            | ((NamedIn(names, name) as BsonInt64)?.Value ?? throw BucketException.Invalid($"the enum has no value {name}"))));

    /// <summary>A cast between numbers. As in C#, only one from or to a decimal is checked.</summary>
    public static object? Convert(string type, object? value) => type switch
    {
        _ when value is null => null,
        nameof(Int32) => Cast<int>(value),
        nameof(UInt32) => Cast<uint>(value),
        nameof(Int64) => Cast<long>(value),
        nameof(UInt64) => Cast<ulong>(value),
        nameof(Single) => Cast<float>(value),
        nameof(Double) => Cast<double>(value),
        nameof(Decimal) => value is float or double ? System.Convert.ToDecimal(value, CultureInfo.InvariantCulture) : Cast<decimal>(value),
        _ => throw BucketException.Invalid($"a number does not convert to {type}"),
    };

    /// <summary>As in the serializer, a name may have any case.</summary>
    private static BsonValue? NamedIn(BsonDocument names, string name) =>
        names.GetValue(name, null) ?? names.FirstOrDefault(own => own.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Value;

    /// <summary>False unless a decimal has the same digits and the same scale.</summary>
    private static bool TryConvert(Decimal128 stored, out decimal number)
    {
        // From the highest bit: the sign, 14 bits of a biased exponent, and 113 of the coefficient.
        ulong high = stored.GetIEEEHighBits(), low = stored.GetIEEELowBits();
        int scale = JsonText.DecimalBias - (int)((high >> 49) & 0x3FFF);
        bool fits = ((high >> 32) & 0x1FFFF) == 0 && scale is >= 0 and <= 28;
        number = fits ? new decimal((int)low, (int)(low >> 32), (int)high, isNegative: high >> 63 == 1, (byte)scale) : 0;
        return fits;
    }

    private static object Cast<T>(object value)
        where T : INumberBase<T> => value switch
        {
            char or int or uint or long => T.CreateTruncating(System.Convert.ToInt64(value, CultureInfo.InvariantCulture)),
            ulong number => T.CreateTruncating(number),
            float or double => T.CreateTruncating(System.Convert.ToDouble(value, CultureInfo.InvariantCulture)),
            decimal number => T.CreateChecked(number),
            _ => throw BucketException.Invalid($"a {value.GetType().Name} does not convert to {typeof(T).Name}"),
        };
}
