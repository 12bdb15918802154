using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Cluster.Buckets.Typed;

/// <summary>Finds the members whose load runs code of the application, which may change a stored value on its way.</summary>
internal static class LoadingCode
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>Whether its load runs an accessor, constructor or callback of the application, or adds to an initial value.</summary>
    public static bool Runs(JsonTypeInfo type, JsonPropertyInfo member) => HasCode(type, member) || IsWrittenParameter(type, member);

    /// <summary>Whether the load of an object runs any such code, apart from a constructor that only stores its parameters.</summary>
    public static bool RunsIn(JsonTypeInfo type) => type.Properties.Where(IsLoaded).Any(member => HasCode(type, member)
        || (IsWrittenParameter(type, member) && !(type.ConstructorAttributeProvider is ConstructorInfo own && OnlyStores(own))));

    /// <summary>Whether no code of the application can notice that a document lacks a member.</summary>
    public static bool IsIndependent(JsonTypeInfo type) => !RunsIn(type)
        && (type.ConstructorAttributeProvider is not ConstructorInfo own || own.GetParameters() is [] || OnlyStores(own));

    /// <summary>Whether the setter of a stored member uses another field, so that the order of a document's fields matters.</summary>
    public static bool DependsOnOrder(JsonTypeInfo type) => type.Properties.Where(Contracts.IsStored).Where(HasAccessorCode)
        .Select(member => (member.AttributeProvider as PropertyInfo)?.SetMethod).OfType<MethodInfo>()
        .Any(setter => MethodCode.ReachedFrom([setter], type.Type).Select(step => step.Member).OfType<FieldInfo>()
            .Where(field => !field.IsStatic).Distinct().Count() > 1);

    /// <summary>False if the member is known to get the stored value itself, and to return it.</summary>
    public static bool MayChange(JsonTypeInfo type, JsonPropertyInfo member) =>
        (HasAccessorCode(member) && !OnlyValidates(type, member))
        || (IsParameter(member) && !IsPassedOn(type, member))
        || (member.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling) == JsonObjectCreationHandling.Populate;

    /// <summary>Whether a callback, or the setter of another member, may set this one or change what it holds.</summary>
    public static bool Reaches(JsonTypeInfo type, JsonPropertyInfo member)
    {
        var setters = type.Properties.Where(other => other != member && IsLoaded(other) && HasAccessorCode(other))
            .Select(other => (other.AttributeProvider as PropertyInfo)?.SetMethod).OfType<MethodInfo>();
        var callbacks = new[] { typeof(IJsonOnDeserializing), typeof(IJsonOnDeserialized) }.Where(type.Type.IsAssignableTo)
            .SelectMany(callback => type.Type.GetInterfaceMap(callback).TargetMethods);
        var field = FieldOf(member);
        bool holdsOthers = member.PropertyType != typeof(string) && !member.PropertyType.IsValueType;
        return MethodCode.ReachedFrom([.. setters, .. callbacks], type.Type).Any(step =>
            (step.Names(field) && (holdsOthers || step.Code != OpCodes.Ldfld))
            || step.Member is MethodBase { Name: "SetValue" or "Invoke", DeclaringType.Namespace: "System.Reflection" });
    }

    /// <summary>Whether the setter of one property may use the field of a member.</summary>
    public static bool Sets(JsonTypeInfo type, JsonPropertyInfo property, JsonPropertyInfo member) =>
        property.AttributeProvider is PropertyInfo { SetMethod: { } setter } && FieldOf(member) is { } field
        && MethodCode.ReachedFrom([setter], type.Type).Any(step => step.Names(field));

    /// <summary>Whether its getter uses more of its object than one field, as in <c>field ?? Name</c>.</summary>
    public static bool ReadsOthers(JsonPropertyInfo member)
    {
        if (member.AttributeProvider is not PropertyInfo { GetMethod: { } getter } || IsGenerated(getter)) return false;
        var code = MethodCode.Of(getter);
        return code.Zip(code.Skip(1)).Where(pair => pair.First.LoadsArgument(0)).Select(pair => pair.Second.Member)
            .OfType<MemberInfo>().Distinct().Count() > 1;
    }

    private static bool HasCode(JsonTypeInfo type, JsonPropertyInfo member) =>
        HasAccessorCode(member) || MayChange(type, member) || type.OnDeserialized is not null;

    private static bool IsWrittenParameter(JsonTypeInfo type, JsonPropertyInfo member) =>
        IsParameter(member) && type.Type.GetMethod("PrintMembers", Own) is null; // no record

    /// <summary>Whether it can neither reject nor compute with a parameter. An initializer such as an empty list takes none.</summary>
    private static bool OnlyStores(MethodBase constructor) => MethodCode.Of(constructor).TrueForAll(step => step.Member switch
    {
        MethodBase next when IsChained(step, constructor) => OnlyStores(next),
        MethodBase called when ExpressionValues.IsOfFramework(called.DeclaringType) =>
            called.GetParameters() is [] && (called.IsStatic || called.IsConstructor),
        MethodBase called => called.IsSpecialName && IsGenerated(called),
        _ => !step.IsBranch && !step.IsArithmetic && step.Code != OpCodes.Throw,
    });

    /// <summary>Whether it is the call <c>base(…)</c> or <c>this(…)</c> of that method.</summary>
    private static bool IsChained(Instruction step, MethodBase method) => method.IsConstructor && step.Code == OpCodes.Call
        && step.Member is ConstructorInfo next && next != method && next.DeclaringType!.IsAssignableFrom(method.DeclaringType);

    private static bool IsLoaded(JsonPropertyInfo member) => member.Set is not null || member.AssociatedParameter is not null
        || Contracts.IsStored(member);

    /// <summary>Whether an accessor does more than to pass the value of one field.</summary>
    private static bool HasAccessorCode(JsonPropertyInfo member) => member.AttributeProvider is PropertyInfo property
        && !ExpressionValues.IsOfFramework(property.DeclaringType)
        && !(IsGenerated(property.GetMethod) && (property.SetMethod is null || IsGenerated(property.SetMethod)))
        && (FieldOf(member) is not { } field
            || (property.SetMethod is { } setter && !(CodeOf(setter) is [var self, var value, var store, _]
                && self.LoadsArgument(0) && value.LoadsArgument(1) && store.Code == OpCodes.Stfld && store.Names(field))));

    /// <summary>Whether its setter either throws or stores its argument, which it cannot have changed.</summary>
    private static bool OnlyValidates(JsonTypeInfo type, JsonPropertyInfo member) =>
        member.AttributeProvider is PropertyInfo { SetMethod: { } setter } && FieldOf(member) is { } field
        && (member.PropertyType == typeof(string) || member.PropertyType.IsValueType)
        && !MethodCode.Of(setter).Exists(step => step.Code == OpCodes.Ldarga_S) && AlwaysStores(type, setter, argument: 1, field);

    /// <summary>The field that the member is, or that its getter returns, perhaps as a read-only view. Otherwise null.</summary>
    private static FieldInfo? FieldOf(JsonPropertyInfo member)
    {
        if (member.AttributeProvider is not PropertyInfo { GetMethod: { } getter }) return member.AttributeProvider as FieldInfo;
        var code = CodeOf(getter).FindAll(step => step.Member?.Name != "AsReadOnly");
        return code is [var self, var load, _] && self.LoadsArgument(0) && load.Code == OpCodes.Ldfld ? load.Member as FieldInfo : null;
    }

    private static List<Instruction> CodeOf(MethodInfo accessor) => MethodCode.Of(accessor).FindAll(step => !step.IsPadding);

    private static bool IsParameter(JsonPropertyInfo member) => member.AssociatedParameter is { IsMemberInitializer: false };

    private static bool IsGenerated(MemberInfo? method) => method?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    private static bool IsPassedOn(JsonTypeInfo type, JsonPropertyInfo member) => ExpressionValues.IsOfFramework(type.Type)
        || (type.ConstructorAttributeProvider is ConstructorInfo constructor && AlwaysStores(
            type, constructor, member.AssociatedParameter!.Position + 1, FieldOf(member),
            (member.AttributeProvider as PropertyInfo)?.SetMethod));

    /// <summary>Whether a method throws or runs <c>this.Member = argument</c>, and nothing else that may set the member.</summary>
    /// <param name="targets">The field and the setter of the member.</param>
    private static bool AlwaysStores(JsonTypeInfo type, MethodBase method, int argument, params MemberInfo?[] targets)
    {
        var code = WithoutNullChecks(MethodCode.Of(method));
        bool mayInterfere = code.Exists(step => ((step.Code == OpCodes.Starg_S || step.Code == OpCodes.Starg) && step.Number == argument)
            || (step is { IsCall: true, Member: MethodInfo { IsStatic: false } called } && !IsGenerated(called)
                && called.DeclaringType != typeof(object) && called.DeclaringType!.IsAssignableFrom(type.Type)));
        if (mayInterfere) return false;
        var stores = code.Index().Where(step => targets.Any(step.Item.Names)).ToList();
        if (stores is not [])
        {
            return stores is [(>= 2 and var at, _)] && code[at - 2].LoadsArgument(0) && code[at - 1].LoadsArgument(argument)
                && AlwaysRuns(code, at - 2, at);
        }

        int call = code.FindIndex(step => IsChained(step, method));
        if (call < 0 || code[call].Member is not MethodBase next) return false;
        // From the last argument backwards, as long as each is one instruction.
        for (int position = next.GetParameters().Length, load = call - 1; position > 0 && IsOneValue(code[load]); position--, load--)
            if (code[load].LoadsArgument(argument) && AlwaysRuns(code, load, call) && AlwaysStores(type, next, position, targets))
                return true;
        return false;
    }

    private static bool IsOneValue(Instruction step) =>
        step.Code.StackBehaviourPop == StackBehaviour.Pop0 && step.Code.StackBehaviourPush != StackBehaviour.Push0;

    /// <summary>Whether a method that does not throw runs all instructions between these two positions.</summary>
    private static bool AlwaysRuns(List<Instruction> code, int first, int last) =>
        !code.Take(last).Any(step => step.Code == OpCodes.Ret || (step.IsBranch && step.Number > code[first].Offset));

    /// <summary>Removes each <c>?? throw …</c>, which leaves its value as it is.</summary>
    private static List<Instruction> WithoutNullChecks(List<Instruction> code)
    {
        for (int at = code.Count - 2; at >= 0; at--)
        {
            if (code[at].Code != OpCodes.Dup || code[at + 1].Code != OpCodes.Brtrue_S) continue;
            int target = code[at + 1].Number;
            int end = code.FindIndex(at + 2, step => step.IsBranch || step.Offset == target);
            if (end > 0 && code[end].Offset == target && code[end - 1].Code == OpCodes.Throw) code.RemoveRange(at, end - at);
        }

        return code;
    }
}
