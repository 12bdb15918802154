using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>Reduces output to lines that a script may rely on. A later build may add such facts, but must keep each.</summary>
internal static class Facts
{
    /// <summary>Null if all are kept.</summary>
    public static string? Lost(IReadOnlyCollection<string> released, IEnumerable<string> current)
    {
        Assert.NotEmpty(released);
        return released.Except(current).ToArray() is [_, ..] lost ? $"this build lacks:\n{string.Join('\n', lost)}" : null;
    }

    public static void AssertKept(IReadOnlyCollection<string> released, IEnumerable<string> current)
    {
        if (Lost(released, current) is { } lost) Assert.Fail(lost);
    }

    /// <summary>The fields of JSON with their types, metrics with their types and labels, or the names in name=value.</summary>
    /// <param name="exact">Also the values and their order, or the lines of a text.</param>
    public static IEnumerable<string> Of(string text, bool exact = false) => text switch
    {
        ['{' or '[', ..] => Values(text).SelectMany((value, i) => OfJson(value, exact ? $"${i}" : "$", exact)),
        _ when exact => text.Split('\n').Select((line, i) => $"line {i}: {line}"),
        _ when text.Contains("# TYPE ") => text.Split('\n').SelectMany(OfMetric),
        _ => Matches(text, @"\b[a-z_]+="),
    };

    public static IEnumerable<string> Matches(string text, string pattern) =>
        Regex.Matches(text, pattern, RegexOptions.Multiline).Select(match => match.Value);

    private static List<JsonElement> Values(string text)
    {
        List<JsonElement> values = [];
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(text), new JsonReaderOptions { AllowMultipleValues = true });
        while (reader.Read()) values.Add(JsonElement.ParseValue(ref reader));
        return values;
    }

    private static IEnumerable<string> OfJson(JsonElement value, string path, bool exact) => (value.ValueKind switch
    {
        JsonValueKind.Object => value.EnumerateObject().SelectMany(field => OfJson(field.Value, $"{path}.{field.Name}", exact)),
        JsonValueKind.Array => value.EnumerateArray().SelectMany((item, i) => OfJson(item, exact ? $"{path}[{i}]" : $"{path}[]", exact)),
        _ when exact => [$"{path} = {value.GetRawText()}"],
        JsonValueKind.Null => [],
        JsonValueKind.True or JsonValueKind.False => [$"{path} is a Boolean"],
        _ => [$"{path} is a {value.ValueKind}"],
    }).Append(path);

    private static IEnumerable<string> OfMetric(string line)
    {
        if (line is [] or ['#', ..]) return Matches(line, "^# TYPE .*");
        string name = line.Split('{', ' ')[0];
        return [name, .. Matches(line, @"\w+(?=="")").Select(label => $"{name} has the label {label}")];
    }
}
