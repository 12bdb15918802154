using System.Globalization;

namespace Cluster.Buckets.Computations;

/// <summary>How a <see cref="Computation"/> compares strings.</summary>
internal sealed record TextRules(CultureInfo Culture, CompareOptions Options)
{
    public static readonly TextRules Ordinal = new(CultureInfo.InvariantCulture, CompareOptions.Ordinal);

    /// <summary>False in .NET's invariant mode, where every culture compares by code units.</summary>
    public static bool HasCultures { get; } = CultureInfo.InvariantCulture.CompareInfo.Compare("a", "B") < 0;

    public static TextRules Of(string culture, CompareOptions options)
    {
        if (options is CompareOptions.Ordinal or CompareOptions.OrdinalIgnoreCase) return Ordinal with { Options = options };
        return HasCultures ? new(CultureInfo.GetCultureInfo(culture, predefinedOnly: true), options) : throw BucketException.Invalid(
            "this node has no cultures; compare as Ordinal or OrdinalIgnoreCase, or start it with DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=0");
    }

    public int Compare(object? a, object? b) => Culture.CompareInfo.Compare((string?)a, (string?)b, Options);

    /// <summary>Null if there is no such method.</summary>
    public object? Search(string name, string text, string part) => name switch
    {
        "StartsWith" => Culture.CompareInfo.IsPrefix(text, part, Options),
        "EndsWith" => Culture.CompareInfo.IsSuffix(text, part, Options),
        "Contains" => Culture.CompareInfo.IndexOf(text, part, Options) >= 0,
        "IndexOf" => Culture.CompareInfo.IndexOf(text, part, Options),
        "LastIndexOf" => Culture.CompareInfo.LastIndexOf(text, part, Options),
        _ => null,
    };
}
