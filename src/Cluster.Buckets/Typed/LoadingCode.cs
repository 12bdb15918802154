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
    public static bool Runs(JsonTypeInfo type, JsonPropertyInfo member) =>
        HasAccessorCode(member) || MayChange(type, member) || type.OnDeserialized is not null
        || (IsParameter(member) && type.Type.GetMethod("PrintMembers", Own) is null); // no record

    /// <summary>Whether the load of an object runs any such code.</summary>
    public static bool RunsIn(JsonTypeInfo type) => type.Properties.Any(member => IsLoaded(member) && Runs(type, member));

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

    /// <summary>Whether its getter uses more of its object than one field, as in <c>field ?? Name</c>.</summary>
    public static bool ReadsOthers(JsonPropertyInfo member)
    {
        if (member.AttributeProvider is not PropertyInfo { GetMethod: { } getter } || IsGenerated(getter)) return false;
        var code = MethodCode.Of(getter);
        return code.Zip(code.Skip(1)).Where(pair => pair.First.LoadsArgument(0)).Select(pair => pair.Second.Member)
            .OfType<MemberInfo>().Distinct().Count() > 1;
    }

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
        var stores = code.Index().Where(step => targets.Any(step.Item.Names)).ToList();
        if (stores is not [(>= 2 and var at, var store)] || !code[at - 2].LoadsArgument(0) || !code[at - 1].LoadsArgument(argument))
            return false;
        return !code.Exists(step => (step.IsBranch && step.Offset < store.Offset && step.Number > code[at - 2].Offset)
            || (step.Code == OpCodes.Ret && step.Offset < store.Offset)
            || ((step.Code == OpCodes.Starg_S || step.Code == OpCodes.Starg) && step.Number == argument)
            || (step is { IsCall: true, Member: MethodInfo { IsStatic: false } called } && !IsGenerated(called)
                && called.DeclaringType != typeof(object) && called.DeclaringType!.IsAssignableFrom(type.Type)));
    }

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
