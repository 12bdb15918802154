using System.Collections.Concurrent;
using System.Globalization;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>A node need not have cultures. So a program spells out where the client's culture differs from the invariant one.</summary>
internal static class CultureRules
{
    private static readonly ConcurrentDictionary<(string Culture, bool IsUpper), (char From, char To)[]> Cases = [];

    /// <summary>The characters whose case that culture changes in its own way, such as the Turkish I.</summary>
    public static (char From, char To)[] OwnCasesOf(CultureInfo culture, bool isUpper) => Cases.GetOrAdd((culture.Name, isUpper), _ =>
    {
        string all = new([.. Enumerable.Range(0, char.MaxValue).Select(code => (char)code).Where(own => !char.IsSurrogate(own))]);
        string own = isUpper ? all.ToUpper(culture) : all.ToLower(culture);
        string invariant = isUpper ? all.ToUpperInvariant() : all.ToLowerInvariant();
        return [.. Enumerable.Range(0, all.Length).Where(at => own[at] != invariant[at]).Select(at => (all[at], own[at]))];
    });

    /// <summary>Whether a program compares by a culture. Only the client is sure to have it, and in the application's version.</summary>
    public static bool AreIn(BsonValue program) => program switch
    {
        BsonArray and [BsonString { Value: "culture" }, BsonString name, BsonInt32 options] => name.Value != TextRules.ByCodePoints.Name
            && (CompareOptions)options.Value is not (CompareOptions.Ordinal or CompareOptions.OrdinalIgnoreCase),
        BsonArray parts => parts.Any(AreIn),
        BsonDocument fields => fields.Values.Any(AreIn),
        _ => false,
    };

    /// <summary>The rules that the last arguments of a string's method name; null if the method is ordinal without any.</summary>
    /// <param name="arguments">The values of its StringComparison, CultureInfo and Boolean parameters.</param>
    public static TextRules? Of(string method, object?[] arguments)
    {
        if (arguments is []) return method is "Compare" or "CompareTo" ? TextRules.Ordinal : null;
        var comparison = arguments is [bool] ? StringComparison.Ordinal : (StringComparison?)Array.Find(arguments, own => own is Enum);
        var culture = comparison >= StringComparison.InvariantCulture
            ? CultureInfo.InvariantCulture
            : arguments.OfType<CultureInfo>().FirstOrDefault(CultureInfo.CurrentCulture);
        bool ignoresCase = arguments.Contains(true) || $"{comparison}".EndsWith("IgnoreCase", StringComparison.Ordinal);
        return new(culture, comparison >= StringComparison.Ordinal || !TextRules.HasCultures
            ? ignoresCase ? CompareOptions.OrdinalIgnoreCase : CompareOptions.Ordinal
            : ignoresCase ? CompareOptions.IgnoreCase : CompareOptions.None);
    }
}
