using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Cluster.Hosting.Tests;

/// <summary>Lists public types and members, one per line, with all that a caller's source can depend on but without the assembly.</summary>
internal static class ApiListing
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    public static IEnumerable<string> MembersOf(Type type) => type.GetInterfaces().Append(type.BaseType ?? typeof(object))
        .Where(parent => parent.IsVisible && parent != typeof(object)).Select(parent => $"is {NameOf(parent)}")
        .Concat(type is { IsClass: true, IsSealed: false } ? ["can be derived from"] : [])
        .Concat(Visible(type).Select(Describe))
        .Concat(type.GetMembers(Declared).Where(member => member is not Type && member.IsDefined(typeof(RequiredMemberAttribute)))
            .Select(member => $"required {member.Name}"))
        .Select(member => $"{type.FullName}: {member}");

    /// <summary>These types, and the product's types that their signatures lead to.</summary>
    public static HashSet<Type> Reach(IEnumerable<Type> roots)
    {
        var reached = new HashSet<Type>();
        for (var open = new Stack<Type>(roots); open.TryPop(out var type);)
        {
            Type?[] next = [type.GetElementType(), .. type.GenericTypeArguments];
            if (type.IsConstructedGenericType) next[0] = type.GetGenericTypeDefinition();
            else if (type.IsTypeDefinition && type.IsVisible && type.Assembly.FullName!.Contains("Cluster.") && reached.Add(type))
                next = [type.BaseType, .. type.GetInterfaces(), .. Visible(type).SelectMany(TypesOf)];
            foreach (var other in next.OfType<Type>()) open.Push(other);
        }

        return reached;
    }

    /// <summary>Properties and events appear as their accessors. Of what a record generates, IEquatable stands for the rest.</summary>
    private static IEnumerable<MemberInfo> Visible(Type type) => type.GetMembers(Declared).Where(member => member switch
    {
        { Name: "Equals" or "GetHashCode" or "ToString" or "PrintMembers" or "op_Inequality" or "value__" } => false,
        MethodBase method => method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly,
        FieldInfo field => field.IsPublic || field.IsFamily,
        _ => false,
    });

    private static IEnumerable<Type?> TypesOf(MemberInfo member) => member is MethodBase method
        ? [(method as MethodInfo)?.ReturnType, .. method.GetParameters().Select(parameter => parameter.ParameterType)]
        : [((FieldInfo)member).FieldType];

    private static string Describe(MemberInfo member)
    {
        if (member is FieldInfo field)
            return $"{NameOf(field.FieldType)} {field.Name}{(field.DeclaringType!.IsEnum ? $" = {field.GetRawConstantValue()}" : "")}";
        var method = (MethodBase)member;
        var result = (method as MethodInfo)?.ReturnParameter;
        bool isInit = result?.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit)) == true;
        return (method.IsAbstract ? "abstract " : method.IsStatic ? "static " : "")
            + $"{(result is null ? "new" : isInit ? "init" : NameOf(result.ParameterType))} {method.Name}"
            + $"({string.Join(", ", method.GetParameters().Select(Describe))})";
    }

    private static string Describe(ParameterInfo parameter) => $"{NameOf(parameter.ParameterType)} {parameter.Name}"
        + (parameter.IsOptional ? string.Create(CultureInfo.InvariantCulture, $" = {parameter.RawDefaultValue ?? "default"}") : "");

    private static string NameOf(Type type) => type.IsConstructedGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(NameOf))}>"
        : type.Name;
}
