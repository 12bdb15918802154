using System.Reflection;
using System.Reflection.Emit;

namespace Cluster.Conventions.Tests;

/// <summary>Finds what a type depends on, whether or not its source names it.</summary>
internal static class CompiledCode
{
    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <summary>The types in its declarations, and in those of every member that its methods use.</summary>
    public static IEnumerable<Type> TypesUsedBy(Type type)
    {
        var own = type.GetMembers(Declared);
        MemberInfo?[] members = [type.BaseType, .. type.GetInterfaces(), .. own, .. own.OfType<MethodBase>().SelectMany(Operands)];
        return members.SelectMany(TypesIn).Distinct();
    }

    /// <summary>The members that its methods use.</summary>
    public static IEnumerable<MemberInfo?> MembersUsedBy(Type type) => type.GetMembers(Declared).OfType<MethodBase>().SelectMany(Operands);

    private static IEnumerable<Type> TypesIn(MemberInfo? member) => member switch
    {
        Type { HasElementType: true } type => TypesIn(type.GetElementType()),
        Type type => [type, .. type.GenericTypeArguments.SelectMany(TypesIn)],
        FieldInfo field => [.. TypesIn(field.DeclaringType), .. TypesIn(field.FieldType)],
        MethodBase method =>
        [
            .. TypesIn(method.DeclaringType), .. TypesIn((method as MethodInfo)?.ReturnType),
            .. method.GetParameters().SelectMany(parameter => TypesIn(parameter.ParameterType)),
        ],
        _ => [],
    };

    private static IEnumerable<MemberInfo?> Operands(MethodBase method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        Type[] ofType = method.DeclaringType!.GetGenericArguments(), ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : [];
        for (int at = 0; at < body.Length;)
        {
            var code = Codes[body[at] == 0xFE ? (short)(0xFE00 | body[at + 1]) : body[at]];
            at += code.Size;
            if (code.OperandType is OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineType or OperandType.InlineTok)
                yield return method.Module.ResolveMember(BitConverter.ToInt32(body, at), ofType, ofMethod);
            at += code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(body, at)),
                _ => 4,
            };
        }
    }
}
