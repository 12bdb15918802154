using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;

namespace Cluster.Buckets;

/// <summary>Reads the getter of a computed member, to prove that an update leaves its value as it is.</summary>
internal static class ComputedMembers
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <summary>False only if the getter reads nothing of its object but the fields of other stored members.</summary>
    public static bool MayDependOn(this StoredMember computed, StoredMember changed)
    {
        // A setter with a body may change any field.
        if ((changed.Property?.AttributeProvider as PropertyInfo)?.SetMethod?.IsDefined(typeof(CompilerGeneratedAttribute)) == false)
            return true;
        var others = computed.Parent!.Members.Where(member => member.Name != changed.Name && !member.IsComputed)
            .Select(member => MemberRules.NameOf(member.Property!)).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var seen = new HashSet<MethodInfo>();
        return !ReadsOthers(((PropertyInfo)computed.Property!.AttributeProvider!).GetMethod);

        bool ReadsOthers(MemberInfo? used) => used switch
        {
            FieldInfo field => others.Contains(field.Name.TrimStart('<', '_').Split('>')[0]),
            MethodInfo { IsStatic: false } method when method.GetParameters() is [] => !seen.Add(method)
                || (UsesOfThis(method).All(ReadsOthers)
                    && (!method.IsVirtual || ReadsOthers(computed.Parent.ValueType.GetMethod(method.Name, Instance, Type.EmptyTypes)))),
            _ => false,
        };
    }

    /// <summary>The field or method that takes each load of <c>this</c>; null for any other use.</summary>
    private static IEnumerable<MemberInfo?> UsesOfThis(MethodInfo method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        if (body is []) yield return null;
        for (var (at, last) = (0, OpCodes.Nop); at < body.Length;)
        {
            var code = Codes[body[at] == 0xFE ? (short)(0xFE00 | body[at + 1]) : body[at]];
            at += code.Size;
            if (last == OpCodes.Ldarg_0)
            {
                yield return code.Name is "ldfld" or "ldflda" or "call" or "callvirt"
                    ? method.Module.ResolveMember(
                        BitConverter.ToInt32(body, at), method.DeclaringType!.GenericTypeArguments, method.GetGenericArguments())
                    : null;
            }

            at += (last = code).OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + 4 * BitConverter.ToInt32(body, at),
                _ => 4,
            };
        }
    }
}
