using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Twins.Documents;

/// <summary>The base of the generated classes.</summary>
public abstract class Entity
{
    public int Id { get; set; }
}

/// <param name="KeepsUnknown">Whether it has a member with <see cref="JsonExtensionDataAttribute"/>.</param>
internal sealed record ClassVersion(string Name, Member[] Members, bool KeepsUnknown)
{
    public Member? Find(string slot) => Array.Find(Members, member => member.Slot == slot);

    /// <summary>Makes an assembly with the class, in the code that the C# compiler gives automatic properties.</summary>
    public Type Compile(string assemblyName)
    {
        var assembly = new PersistedAssemblyBuilder(new AssemblyName(assemblyName), typeof(object).Assembly);
        var type = assembly.DefineDynamicModule(assemblyName)
            .DefineType(Name, TypeAttributes.Public | TypeAttributes.Sealed, typeof(Entity));
        var constructor = type.DefineConstructor(MethodAttributes.Public, CallingConventions.Standard, []).GetILGenerator();
        foreach (var member in Members)
        {
            var (property, field) = AddProperty(type, member.Name, member.Type);
            if (member.JsonName is { } name) property.SetCustomAttribute(Attribute<JsonPropertyNameAttribute>(name));
            if (member.IsText)
            {
                var handling = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString;
                property.SetCustomAttribute(Attribute<JsonNumberHandlingAttribute>(handling));
            }

            if (member.Initial is null) continue;
            constructor.Emit(OpCodes.Ldarg_0);
            if (member.Initial is string text) constructor.Emit(OpCodes.Ldstr, text);
            else constructor.Emit(OpCodes.Ldc_I4, Convert.ToInt32(member.Initial, CultureInfo.InvariantCulture));
            constructor.Emit(OpCodes.Stfld, field);
        }

        if (KeepsUnknown)
        {
            var (rest, _) = AddProperty(type, "Rest", typeof(Dictionary<string, JsonElement>));
            rest.SetCustomAttribute(Attribute<JsonExtensionDataAttribute>());
        }

        constructor.Emit(OpCodes.Ldarg_0);
        constructor.Emit(OpCodes.Call, typeof(Entity).GetConstructors(BindingFlags.Instance | BindingFlags.NonPublic).Single());
        constructor.Emit(OpCodes.Ret);
        type.CreateType();
        using var image = new MemoryStream();
        assembly.Save(image);
        image.Position = 0;
        return AssemblyLoadContext.GetLoadContext(typeof(Entity).Assembly)!.LoadFromStream(image).GetType(Name)!;
    }

    public override string ToString() => KeepsUnknown ? $"{Name} with [JsonExtensionData]" : Name;

    private static CustomAttributeBuilder Attribute<T>(params object[] arguments) =>
        new(typeof(T).GetConstructor([.. arguments.Select(argument => argument.GetType())])!, arguments);

    private static (PropertyBuilder Property, FieldBuilder Field) AddProperty(TypeBuilder owner, string name, Type type)
    {
        const MethodAttributes Accessor = MethodAttributes.Public | MethodAttributes.SpecialName | MethodAttributes.HideBySig;
        var field = owner.DefineField($"<{name}>k__BackingField", type, FieldAttributes.Private);
        field.SetCustomAttribute(Attribute<CompilerGeneratedAttribute>());

        var getter = owner.DefineMethod($"get_{name}", Accessor, type, []);
        getter.SetCustomAttribute(Attribute<CompilerGeneratedAttribute>());
        var code = getter.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldfld, field);
        code.Emit(OpCodes.Ret);

        var setter = owner.DefineMethod($"set_{name}", Accessor, typeof(void), [type]);
        setter.SetCustomAttribute(Attribute<CompilerGeneratedAttribute>());
        code = setter.GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldarg_1);
        code.Emit(OpCodes.Stfld, field);
        code.Emit(OpCodes.Ret);

        var property = owner.DefineProperty(name, PropertyAttributes.None, CallingConventions.HasThis, type, []);
        property.SetGetMethod(getter);
        property.SetSetMethod(setter);
        return (property, field);
    }
}
