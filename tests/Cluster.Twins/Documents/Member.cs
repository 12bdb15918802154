using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Twins.Documents;

public enum State { Open, Paid, Sent }

[JsonConverter(typeof(JsonStringEnumConverter))]
public enum NamedState { Open, Paid, Sent }

[JsonConverter(typeof(JsonStringEnumConverter))]
public enum MoreStates { Open, Paid, Sent, Lost }

/// <summary>A value as the reference keeps it: every number is a decimal, and the name of an enum is a string.</summary>
internal sealed record Stored(string Field, object? Value);

/// <summary>A property in one version of a class, with the manual's rules for the values that it loads.</summary>
/// <param name="Slot">Its identity in all versions: the name that it had first.</param>
internal sealed record Member(string Slot, Type Type)
{
    public string Name { get; init; } = Slot;

    public string? JsonName { get; init; }

    /// <summary>A number with <see cref="JsonNumberHandling.WriteAsString"/>.</summary>
    public bool IsText { get; init; }

    public object? Initial { get; init; }

    public string Field => JsonName ?? JsonNamingPolicy.CamelCase.ConvertName(Name);

    public Type Plain => Nullable.GetUnderlyingType(Type) ?? Type;

    private bool HasNames => Plain.IsDefined(typeof(JsonConverterAttribute), inherit: false);

    private bool IsNumber => Type.GetTypeCode(Plain) is >= TypeCode.Int32 and <= TypeCode.Decimal;

    public Stored Store(object? value) => new(Field, value switch
    {
        null => null,
        _ when HasNames || IsText => Convert.ToString(value, CultureInfo.InvariantCulture),
        _ when IsNumber => Convert.ToDecimal(value, CultureInfo.InvariantCulture),
        _ => value,
    });

    /// <summary>False if the manual does not say that the value loads.</summary>
    public bool TryLoad(Stored stored, out object? value)
    {
        value = stored.Value switch
        {
            string name when HasNames => Enum.TryParse(Plain, name, out object? named) ? named : null,
            string digits when IsText => FromNumber(decimal.Parse(digits, CultureInfo.InvariantCulture)),
            decimal number when IsNumber => FromNumber(number),
            var other => Plain.IsInstanceOfType(other) ? other : null,
        };

        return value is not null || (stored.Value is null && (Plain != Type || !Type.IsValueType));
    }

    public override string ToString() => (JsonName is null ? "" : $"[JsonPropertyName({JsonName})] ") + (IsText ? "[WriteAsString] " : "")
        + $"{Plain.Name}{(Plain == Type ? "" : "?")} {Name}" + (Initial is null ? "" : $" = {Values.Show(Initial)}");

    private object? FromNumber(decimal number)
    {
        if (Plain == typeof(decimal)) return number;
        if (Plain == typeof(double)) return (double)number;
        if (!decimal.IsInteger(number)) return null;
        if (Plain == typeof(long)) return (long)number;
        if (number > int.MaxValue) return null;
        return Plain.IsEnum ? Enum.ToObject(Plain, (int)number) : (int)number;
    }
}
