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
    public static bool Runs(JsonTypeInfo type, JsonPropertyInfo member) => MayChange(type, member) || type.OnDeserialized is not null
        || (IsParameter(member) && type.Type.GetMethod("PrintMembers", Own) is null); // no record

    /// <summary>Whether the load of an object runs any such code.</summary>
    public static bool RunsIn(JsonTypeInfo type) => type.Properties.Any(member => IsLoaded(member) && Runs(type, member));

    /// <summary>False if the member is known to get the stored value itself, and to return it.</summary>
    public static bool MayChange(JsonTypeInfo type, JsonPropertyInfo member) => HasAccessorCode(member)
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

    /// <summary>Whether the constructor always runs <c>this.Member = parameter</c>, and nothing else that may set the member.</summary>
    private static bool IsPassedOn(JsonTypeInfo type, JsonPropertyInfo member)
    {
        if (ExpressionValues.IsOfFramework(type.Type)) return true;
        if (type.ConstructorAttributeProvider is not ConstructorInfo constructor) return false;
        var property = member.AttributeProvider as PropertyInfo;
        var field = FieldOf(member);
        var code = MethodCode.Of(constructor);
        int argument = member.AssociatedParameter!.Position + 1;
        var stores = code.Index().Where(step => step.Item.Names(field) || step.Item.Names(property?.SetMethod)).ToList();
        if (stores is not [(>= 2 and var at, var store)] || !code[at - 2].LoadsArgument(0) || !code[at - 1].LoadsArgument(argument))
            return false;
        return !code.Exists(step => (step.IsBranch && step.Offset < store.Offset && step.Number > code[at - 2].Offset)
            || ((step.Code == OpCodes.Starg_S || step.Code == OpCodes.Starg) && step.Number == argument)
            || (step is { IsCall: true, Member: MethodInfo { IsStatic: false } called } && !IsGenerated(called)
                && called.DeclaringType != typeof(object) && called.DeclaringType!.IsAssignableFrom(type.Type)));
    }
}
