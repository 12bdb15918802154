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

    /// <summary>False if the member is known to get the stored value itself.</summary>
    public static bool MayChange(JsonTypeInfo type, JsonPropertyInfo member) =>
        (member.AttributeProvider is PropertyInfo { SetMethod: { } setter } own && !(IsGenerated(setter) && IsGenerated(own.GetMethod)))
        || (IsParameter(member) && !IsPassedOn(type, member))
        || (member.ObjectCreationHandling ?? type.PreferredPropertyObjectCreationHandling) == JsonObjectCreationHandling.Populate;

    /// <summary>Whether its getter uses more of its object than one field, as in <c>field ?? Name</c>.</summary>
    public static bool ReadsOthers(JsonPropertyInfo member)
    {
        if (member.AttributeProvider is not PropertyInfo { GetMethod: { } getter } || IsGenerated(getter)) return false;
        var code = MethodCode.Of(getter);
        return code.Zip(code.Skip(1)).Where(pair => pair.First.LoadsArgument(0)).Select(pair => pair.Second.Member)
            .OfType<MemberInfo>().Distinct().Count() > 1;
    }

    private static bool IsParameter(JsonPropertyInfo member) => member.AssociatedParameter is { IsMemberInitializer: false };

    private static bool IsGenerated(MemberInfo? method) => method?.IsDefined(typeof(CompilerGeneratedAttribute)) == true;

    /// <summary>Whether the constructor always runs <c>this.Member = parameter</c>, and nothing else that may set the member.</summary>
    private static bool IsPassedOn(JsonTypeInfo type, JsonPropertyInfo member)
    {
        if (ExpressionValues.IsOfFramework(type.Type)) return true;
        if (type.ConstructorAttributeProvider is not ConstructorInfo constructor) return false;
        var property = member.AttributeProvider as PropertyInfo;
        var field = member.AttributeProvider as FieldInfo ?? property?.DeclaringType!.GetField($"<{property.Name}>k__BackingField", Own);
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
