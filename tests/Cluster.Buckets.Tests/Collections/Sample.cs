using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Cluster.Buckets.Tests.Collections;

/// <summary>A member of each type that queries can name, with its extreme values.</summary>
internal sealed class Sample
{
    [Flags]
    public enum Rights { None, Read, Write }

    public int Id { get; set; }

    public int Int;
    public long Long;
    public byte Byte;
    public uint UInt;
    public ulong ULong;
    public float Float;
    public double Double;
    public decimal Decimal;
    public int? Maybe;
    public bool Flag;
    public char Char;
    public string? Text;
    public Guid Guid;
    public DateTime Time;
    public DateTimeOffset At;
    public DateOnly Day;
    public TimeOnly Clock;
    public TimeSpan Span;
    public Rights Kind;
    public List<long>? List;
    public Dictionary<string, int> Map = [];
    public byte[] Bytes = [];
    public Version? Version;
    public Point? Pair;

    public Uri? Address { get; set; }

    public JsonNode? Node { get; set; }

    [JsonConverter(typeof(OneDigit))]
    public double Rounded { get; set; }

    [JsonConverter(typeof(AsText))]
    public decimal Digits { get; set; }

    public static Sample Number(int n)
    {
        var noon = new DateTime(2026, 1, 31, 12, 0, 0);
        return new()
        {
            Int = Of(0, -1, 7, int.MaxValue, int.MinValue), Long = Of(7, -3, long.MaxValue, (1L << 53) + 1, long.MinValue, 0),
            Byte = Of<byte>(0, 7, 255), UInt = Of(0u, 7u, uint.MaxValue), ULong = Of(0ul, ulong.MaxValue, ulong.MaxValue - 1, 7ul),
            Float = Of(0.1f, -0f, 2.5f, float.NaN, 16777216f, float.MaxValue), Maybe = Of<int?>(null, 7, -1, 0), Flag = Of(true, false),
            Double = Of(0.1, -0.0, 0, 2.5, -1.25, double.NaN, double.NegativeInfinity, 1e19, double.Epsilon),
            Char = Of('a', 'Z', 'é', '\0'),
            Decimal = Of(1.5m, 1.50m, -2.25m, decimal.MaxValue, 1e-28m, 0.1m, 0.1000000000000000000001m),
            Text = Of(null, "", " k ", "k", "K", "\u212A", "Istanbul", "İı i", "ſ", "s(k", "µß", "\n"),
            Guid = Of(Guid.Empty, Guid.AllBitsSet, new Guid(256, 0, 0, new byte[8]), new Guid(1, -1, 0, new byte[8])),
            Time = Of(noon, DateTime.SpecifyKind(noon, DateTimeKind.Utc), noon.AddTicks(2), noon.AddTicks(1), DateTime.MaxValue, default),
            At = Of(new DateTimeOffset(noon, default), new(noon.AddHours(1), TimeSpan.FromHours(1)), new(noon, TimeSpan.FromHours(9))),
            Day = Of(default, DateOnly.MaxValue, new(2026, 2, 28)), Clock = Of(default, TimeOnly.MaxValue, new(9, 0), new(9, 0, 0, 5)),
            Span = Of(default, TimeSpan.MinValue, TimeSpan.FromHours(-25), TimeSpan.FromTicks(1)), Kind = (Rights)(n % 5),
            List = Of<List<long>?>(null, [], [7], [-1, 7, 7], [(1L << 53) + 1, 1, 1], [long.MaxValue, 1]),
            Map = Of(new(), new Dictionary<string, int> { ["a"] = n }),
            Bytes = Of<byte[]>([], [7]), Version = Of<Version?>(null, new(1, 0), new(1, 0, 0)),
            Pair = Of<Point?>(null, new(7, "k"), new(7, null)),
            Rounded = Of(0.5, 0.6),
        };

        T Of<T>(params T[] values) => values[n % values.Length];
    }

    public sealed record Point(int X, string? Name);

    private sealed class OneDigit : JsonConverter<double>
    {
        public override double Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetDouble();

        public override void Write(Utf8JsonWriter writer, double value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(Math.Round(value, 1));
    }

    private sealed class AsText : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            decimal.Parse(reader.GetString()!, CultureInfo.InvariantCulture);

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString(CultureInfo.InvariantCulture));
    }
}
