using System.Globalization;

namespace Cluster.Buckets.Computations;

/// <summary>How a <see cref="Computation"/> compares strings.</summary>
internal sealed record TextRules(CultureInfo Culture, CompareOptions Options)
{
    public static readonly TextRules Ordinal = new(CultureInfo.InvariantCulture, CompareOptions.Ordinal);

    /// <summary>The order of a sort, for clients of release 0.6.0.</summary>
    public static readonly TextRules ByCodePoints = Ordinal with { Name = "code-points" };

    public string Name { get; private init; } = Culture.Name;

    /// <summary>False in .NET's invariant mode, where every culture compares by code units.</summary>
    public static bool HasCultures { get; } = CultureInfo.InvariantCulture.CompareInfo.Compare("a", "B") < 0;

    public static TextRules Of(string culture, CompareOptions options)
    {
        if (culture == ByCodePoints.Name) return ByCodePoints;
        if (options is CompareOptions.Ordinal or CompareOptions.OrdinalIgnoreCase) return Ordinal with { Options = options };
        return HasCultures ? new(CultureInfo.GetCultureInfo(culture, predefinedOnly: true), options) : throw BucketException.Invalid(
            "this node has no cultures; compare as Ordinal or OrdinalIgnoreCase, or start it with DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=0");
    }

    public int Compare(object? a, object? b)
    {
        // .NET orders by code points if it ignores the case.
        if (Options == CompareOptions.OrdinalIgnoreCase) return ByCodePoints.Compare(InUpperCase(a), InUpperCase(b));
        int order = Culture.CompareInfo.Compare((string?)a, (string?)b, Options);
        if (Name != ByCodePoints.Name || a is not string first || b is not string second) return order;

        // A surrogate begins a character above all others, but its unit is below U+E000.
        int at = first.AsSpan().CommonPrefixLength(second);
        if (at == first.Length || at == second.Length || char.IsSurrogate(first[at]) == char.IsSurrogate(second[at])) return order;
        return char.IsSurrogate(first[at]) ? 1 : -1;
    }

    /// <summary>Null if there is no such method.</summary>
    public object? Search(string name, string text, string part) => name switch
    {
        _ when Options == CompareOptions.OrdinalIgnoreCase => Ordinal.Search(name, LetterCases.Upper.Of(text), LetterCases.Upper.Of(part)),
        "StartsWith" => Culture.CompareInfo.IsPrefix(text, part, Options),
        "EndsWith" => Culture.CompareInfo.IsSuffix(text, part, Options),
        "Contains" => Culture.CompareInfo.IndexOf(text, part, Options) >= 0,
        "IndexOf" => Culture.CompareInfo.IndexOf(text, part, Options),
        "LastIndexOf" => Culture.CompareInfo.LastIndexOf(text, part, Options),
        _ => null,
    };

    private static string? InUpperCase(object? text) => text is null ? null : LetterCases.Upper.Of((string)text);
}
