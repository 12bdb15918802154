using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;

namespace Cluster.Buckets.Typed;

/// <summary>Finds the comparers of sets and dictionaries. No document stores one.</summary>
internal static class Comparers
{
    private const int DepthMax = 8;

    private static readonly ConcurrentDictionary<Type, bool> MayHave = [];
    private static readonly ConcurrentDictionary<Type, PropertyInfo?> Properties = [];

    /// <summary>Whether a member of that type may hold a set or a dictionary, itself or as an element.</summary>
    public static bool MayBeIn(Type type) => MayHave.GetOrAdd(type, static type => MayBeIn(type, depth: 0));

    /// <summary>Describes each comparer other than the default, of a value and of the collections in it.</summary>
    public static IEnumerable<string> UnusualIn(object? value, int depth = 0)
    {
        if (value is not IEnumerable items || depth > DepthMax || !MayBeIn(value.GetType())) yield break;
        if (!IsUsualIn(value) && Of(value) is { } comparer) yield return Describe(comparer);
        if (!PartsOf(value.GetType()).Any(MayBeIn)) yield break;
        foreach (object? item in (value as IDictionary)?.Values ?? items)
            foreach (string inner in UnusualIn(item, depth + 1)) yield return inner;
    }

    public static bool IsUsualIn(object values)
    {
        object? comparer = Of(values);
        return comparer is null || comparer == StringComparer.Ordinal
            || comparer == comparer.GetType().BaseType?.GetProperty("Default")?.GetValue(null);
    }

    public static object? Of(object values) => PropertyOf(values.GetType())?.GetValue(values);

    /// <summary>A copy of a loaded value with the comparer of the initial one, which is not refilled because it may be shared.</summary>
    public static object? Adopt(object? loaded, object? initial) =>
        loaded is IEnumerable && initial?.GetType().GetProperty("Comparer") is { } order
            ? initial.GetType().GetConstructor([loaded.GetType(), order.PropertyType])?.Invoke([loaded, order.GetValue(initial)]) ?? loaded
            : loaded;

    /// <summary>The same, without a copy if the two have one comparer.</summary>
    public static object? AdoptIfOther(object? loaded, object? initial) =>
        loaded is null || initial is null || Of(initial) == Of(loaded) ? loaded : Adopt(loaded, initial);

    private static PropertyInfo? PropertyOf(Type type) =>
        Properties.GetOrAdd(type, static type => type.GetProperty("Comparer") ?? type.GetProperty("KeyComparer"));

    private static bool MayBeIn(Type type, int depth) => type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable))
        && depth <= DepthMax && (type.IsInterface || PropertyOf(type) is not null || PartsOf(type).Any(part => MayBeIn(part, depth + 1)));

    private static Type[] PartsOf(Type type) => type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;

    private static string Describe(object comparer) =>
        comparer is StringComparer text && StringComparer.IsWellKnownCultureAwareComparer(text, out var culture, out var options)
            ? $"{culture.Name} {options}"
            : $"{comparer.GetType()}";
}
