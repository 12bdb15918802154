using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Typed;

namespace Cluster.Buckets.Legacy;

/// <summary>Reads the getter of a computed member, to prove that an update leaves its value as it is.</summary>
internal static class ComputedMembers
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConditionalWeakTable<JsonPropertyInfo, string?[]> Fields = [];

    /// <summary>For a computed member, false only if its getter reads nothing but the fields of other stored members.</summary>
    public static bool MayDependOn(this StoredMember member, StoredMember changed)
    {
        // Two members with setters may be views of one field.
        if (!member.IsComputed)
            return member.Name != changed.Name && FieldsOf(member).Intersect(FieldsOf(changed)).Any(own => IsOf(own, [member, changed]));
        // A setter with a body may change any field.
        return (changed.Property?.AttributeProvider as PropertyInfo)?.SetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == false
            || !FieldsOf(member).All(read => IsOf(read, member.Parent!.Members.Where(own => own.Name != changed.Name && !own.IsComputed)));
    }

    private static bool IsOf(string? field, IEnumerable<StoredMember> members) =>
        members.Any(member => string.Equals(field, MemberRules.NameOf(member.Property!), StringComparison.OrdinalIgnoreCase));

    /// <summary>The plain names of the fields that its getter reads; null for any other use of its object.</summary>
    private static string?[] FieldsOf(StoredMember member) => Fields.GetValue(member.Property!, property =>
    {
        var seen = new HashSet<MethodInfo>();
        return [.. Read((property.AttributeProvider as PropertyInfo)?.GetMethod ?? property.AttributeProvider as MemberInfo)];

        IEnumerable<string?> Read(MemberInfo? used) => used switch
        {
            FieldInfo field => [field.Name.TrimStart('<', '_').Split('>')[0]],
            MethodInfo { IsStatic: false } method when method.GetParameters() is [] => !seen.Add(method) ? [] : UsesOfThis(method)
                .Append(method.IsVirtual ? member.Parent!.ValueType.GetMethod(method.Name, 0, Instance, []) : method).SelectMany(Read),
            _ => [null],
        };
    });

    /// <summary>The field or method that takes each load of <c>this</c>; null for any other use.</summary>
    private static IEnumerable<MemberInfo?> UsesOfThis(MethodInfo method)
    {
        var code = MethodCode.Of(method);
        return code is [] ? [null] : code.Zip(code.Skip(1)).Where(pair => pair.First.Code == OpCodes.Ldarg_0)
            .Select(pair => pair.Second.Code.Name is "ldfld" or "ldflda" or "call" or "callvirt" ? pair.Second.Member : null);
    }
}
