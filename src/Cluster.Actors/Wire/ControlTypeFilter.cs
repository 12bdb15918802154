using System.Collections.Frozen;
using Hyperion;

namespace Cluster.Actors.Wire;

/// <summary>
/// The allowlist of types in control messages. The serializer passes assembly-qualified names when writing, and short names before loading
/// a type (no version; the core library is <c>,%core%</c>). Whole names are compared, so a generic over a listed type is rejected.
/// </summary>
internal sealed class ControlTypeFilter : ITypeFilter
{
    public static readonly ControlTypeFilter Instance = new();

    private static readonly Type[] Listed = [typeof(ControlFields), typeof(object[]), typeof(string[]), typeof(Guid[])];

    private static readonly FrozenSet<string> Names = Listed.SelectMany(NamesOf).ToFrozenSet(StringComparer.Ordinal);

    private ControlTypeFilter()
    {
    }

    public bool IsAllowed(string typeName) => Names.Contains(typeName);

    private static IEnumerable<string> NamesOf(Type type)
    {
        string plain = $"{type.FullName}, {type.Assembly.GetName().Name}";
        return type.Assembly == typeof(object).Assembly
            ? [type.AssemblyQualifiedName!, plain, plain + ",%core%"]
            : [type.AssemblyQualifiedName!, plain];
    }
}
