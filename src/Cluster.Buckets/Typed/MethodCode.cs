using System.Reflection;
using System.Reflection.Emit;

namespace Cluster.Buckets.Typed;

/// <summary>One instruction of a compiled method.</summary>
/// <param name="Member">The field or method that it names.</param>
/// <param name="Number">The argument that it names, or the offset to which it branches.</param>
internal readonly record struct Instruction(int Offset, OpCode Code, MemberInfo? Member, int Number)
{
    public bool IsBranch => Code.FlowControl is FlowControl.Branch or FlowControl.Cond_Branch;

    public bool IsCall => Code == OpCodes.Call || Code == OpCodes.Callvirt;

    public bool IsArithmetic => Code.StackBehaviourPop == StackBehaviour.Pop1_pop1 && Code.StackBehaviourPush == StackBehaviour.Push1;

    /// <summary>A build for debugging has these around the result of every accessor with a body.</summary>
    public bool IsPadding => Code == OpCodes.Nop || Code == OpCodes.Stloc_0 || Code == OpCodes.Ldloc_0
        || (Code == OpCodes.Br_S && Number == Offset + 2);

    /// <summary>Argument 0 is <c>this</c>.</summary>
    public bool LoadsArgument(int position) =>
        Code.Name == $"ldarg.{position}" || ((Code == OpCodes.Ldarg_S || Code == OpCodes.Ldarg) && Number == position);

    public bool Names(MemberInfo? member) => member is not null && Member?.HasSameMetadataDefinitionAs(member) == true;
}

/// <summary>Reads the instructions of an application's methods.</summary>
internal static class MethodCode
{
    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(field => (OpCode)field.GetValue(null)!).ToDictionary(code => code.Value);

    /// <summary>Empty if the method has no body that can be read.</summary>
    public static List<Instruction> Of(MethodBase method)
    {
        byte[] body = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        var instructions = new List<Instruction>();
        for (int offset = 0; offset < body.Length;)
        {
            var code = Codes[body[offset] == 0xFE ? (short)(0xFE00 | body[offset + 1]) : body[offset]];
            int operand = offset + code.Size;
            int next = operand + SizeOf(code, body, operand);
            int number = code.OperandType switch
            {
                OperandType.ShortInlineVar => body[operand],
                OperandType.InlineVar => BitConverter.ToUInt16(body, operand),
                OperandType.ShortInlineBrTarget => next + (sbyte)body[operand],
                OperandType.InlineBrTarget => next + BitConverter.ToInt32(body, operand),
                OperandType.InlineSwitch => body.Length,
                _ => 0,
            };
            var member = code.OperandType is OperandType.InlineField or OperandType.InlineMethod
                ? Resolve(method, BitConverter.ToInt32(body, operand))
                : null;
            instructions.Add(new(offset, code, member, number));
            offset = next;
        }

        return instructions;
    }

    /// <summary>The instructions of these methods, and of all methods of the application that they may call.</summary>
    /// <param name="owner">The class whose overrides a virtual call may reach.</param>
    public static IEnumerable<Instruction> ReachedFrom(IEnumerable<MethodBase> methods, Type owner)
    {
        var open = new Queue<MethodBase>(methods);
        var seen = new HashSet<(Module, int)>();
        var overrides = owner.GetMethods(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(own => own.IsVirtual).ToLookup(own => own.Name.Split('.')[^1]);
        while (open.TryDequeue(out var method))
        {
            if (ExpressionValues.IsOfFramework(method.DeclaringType) || !seen.Add((method.Module, method.MetadataToken))) continue;
            foreach (var step in Of(method))
            {
                yield return step;
                if (step.Member is not MethodBase called) continue;
                open.Enqueue(called);
                if (!called.IsVirtual || called.DeclaringType?.IsAssignableFrom(owner) != true) continue;
                foreach (var own in overrides[called.Name]) open.Enqueue(own);
            }
        }
    }

    private static MemberInfo? Resolve(MethodBase method, int token)
    {
        try
        {
            return method.Module.ResolveMember(
                token, method.DeclaringType!.GenericTypeArguments, method.IsGenericMethod ? method.GetGenericArguments() : null);
        }
        catch (Exception e) when (e is IOException or TypeLoadException or MissingMemberException)
        {
            return null; // It lies in an assembly that the application does not ship, so it is none of the object's own.
        }
    }

    private static int SizeOf(OpCode code, byte[] body, int operand) => code.OperandType switch
    {
        OperandType.InlineNone => 0,
        OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
        OperandType.InlineVar => 2,
        OperandType.InlineI8 or OperandType.InlineR => 8,
        OperandType.InlineSwitch => 4 + 4 * BitConverter.ToInt32(body, operand),
        _ => 4,
    };
}
