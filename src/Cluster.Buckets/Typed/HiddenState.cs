using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson.Serialization.Attributes;

namespace Cluster.Buckets.Typed;

/// <summary>
/// What an object of a collection holds beside its stored members: fields that are not public, and the comparers of sets and
/// dictionaries. A trial load writes each as a further member, a <em>witness</em>, so a write fails if one would not come back.
/// </summary>
internal static class HiddenState
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The end of a witness's name. No member of C# has a space in its name.</summary>
    private const string FieldMark = " (not public)", ComparerMark = " (its comparer)";

    private const int DepthMax = 32;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> StateFields = [];

    public static bool IsWitness(JsonPropertyInfo member) => member.AttributeProvider is null && AdviceFor(member.Name) is not null;

    /// <summary>What to do about a difference at the end of that path. Null unless it is a witness.</summary>
    public static string? AdviceFor(string path) =>
        path.EndsWith(FieldMark, StringComparison.Ordinal) ? "mark it [JsonInclude] to store it, or [JsonIgnore] to let it go"
        : path.EndsWith(ComparerMark, StringComparison.Ordinal) ? "it loads with the comparer of its initializer, or else the default one"
        : null;

    /// <summary>Adds the witnesses of a type, and makes its writes ask for a trial where one of them may differ.</summary>
    public static void Watch(JsonTypeInfo type)
    {
        if (ExpressionValues.IsOfFramework(type.Type)) return;
        var stored = type.Properties.Where(member => member.Get is not null && !MemberRules.IsComputed(member)).ToList();
        foreach (var member in stored.Where(member => Comparers.MayBeIn(member.PropertyType) && !IsIgnored(member.AttributeProvider)))
            WatchComparers(type, member);
        var hidden = StateOf(type.Type).Where(field => !field.IsPublic && !stored.Exists(member => Shows(member, field))).ToList();
        foreach (var fields in hidden.GroupBy(NameOf))
            AddWitness(type, fields.Key + FieldMark, owner => Describe(fields.Select(field => field.GetValue(owner))));
        if (hidden.Count > 0) type.OnSerializing += _ => MemberRules.NeedsTrial = true;
    }

    private static void WatchComparers(JsonTypeInfo type, JsonPropertyInfo member)
    {
        var get = member.Get!;
        var hasOwn = new Lazy<bool>(() => Initializers.HasOwnComparer(type, member));
        AddWitness(type, member.Name + ComparerMark, owner => string.Join(", ", Comparers.UnusualIn(get(owner)).Distinct().Order()));
        type.OnSerializing += owner => MemberRules.NeedsTrial |= hasOwn.Value || Comparers.UnusualIn(get(owner)).Any();
    }

    /// <summary>It comes last, after the computed members have filled their caches.</summary>
    private static void AddWitness(JsonTypeInfo type, string name, Func<object, string> describe)
    {
        var witness = type.CreateJsonPropertyInfo(typeof(string), name);
        witness.Get = owner => MemberRules.IsInTrial ? Convert.ToBase64String(Encoding.UTF8.GetBytes(describe(owner))) : null;
        witness.ShouldSerialize = (_, _) => MemberRules.IsInTrial;
        witness.Order = int.MaxValue;
        type.Properties.Add(witness);
    }

    /// <summary>Whether the member is stored with exactly this field's value.</summary>
    private static bool Shows(JsonPropertyInfo member, FieldInfo field) =>
        (member.AttributeProvider as FieldInfo)?.HasSameMetadataDefinitionAs(field) == true
        || ((member.AttributeProvider as PropertyInfo)?.GetMethod is { } getter && Returns(getter, field));

    private static bool Returns(MethodInfo getter, FieldInfo field) =>
        MethodCode.Of(getter) is [var first, var load, var end] && first.LoadsArgument(0) && load.Names(field) && end.Code == OpCodes.Ret;

    /// <summary>The property or constructor parameter for which the compiler has made a field, or else the field's own name.</summary>
    private static string NameOf(FieldInfo field) => field.Name.TrimStart('<').Split('>')[0];

    private static bool IsIgnored(ICustomAttributeProvider? provider) => provider is MemberInfo member
        && (member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition == JsonIgnoreCondition.Always
            || member.IsDefined(typeof(BsonIgnoreAttribute)) || member.IsDefined(typeof(NonSerializedAttribute)));

    /// <summary>The fields of the application's own classes that hold data, and that are neither ignored nor a cache.</summary>
    private static FieldInfo[] StateOf(Type? type) => type is null || ExpressionValues.IsOfFramework(type) ? [] : StateFields.GetOrAdd(
        type, static type =>
        {
            var own = type.GetFields(Own).Where(field => IsData(field.FieldType) && !IsIgnored(field) && !IsCache(field));
            var ignored = type.GetProperties(Own).Where(IsIgnored).ToList();
            return [.. own.Concat(StateOf(type.BaseType)).Where(field => !ignored.Exists(property => IsBehind(field, property)))];
        });

    /// <summary>As for a list of domain events: the property hands out the field, or a view of it.</summary>
    private static bool IsBehind(FieldInfo field, PropertyInfo property) => property.GetMethod is { } getter
        && (field.FieldType.IsAssignableTo(property.PropertyType) || (IsList(field.FieldType) && IsList(property.PropertyType)))
        && MethodCode.Of(getter).Select(step => step.Member).OfType<FieldInfo>().Where(own => !own.IsStatic).Distinct().ToList()
            is [var only]
        && only.HasSameMetadataDefinitionAs(field);

    private static bool IsList(Type type) => type != typeof(string) && type.IsAssignableTo(typeof(IEnumerable));

    private static bool IsData(Type type) => FieldRules.IsData(type) && !type.IsPointer
        && !(type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Lazy<>));

    /// <summary>A cache gets a value only from a getter or query that has found it empty. Anything may empty it.</summary>
    private static bool IsCache(FieldInfo field)
    {
        var type = field.DeclaringType!;
        var writers = type.GetMethods(Own).Concat<MethodBase>(type.GetConstructors(Own))
            .Select(method => (Method: method, Code: MethodCode.Of(method)))
            .Where(own => own.Code.Index().Any(step => step.Item.Code == OpCodes.Stfld && step.Item.Names(field)
                && own.Code[step.Index - 1].Code != OpCodes.Ldnull))
            .ToList();
        return writers.Count > 0 && writers.TrueForAll(own => FillsIfEmpty(own.Method, own.Code, field));
    }

    private static bool FillsIfEmpty(MethodBase method, List<Instruction> code, FieldInfo field)
    {
        if (method is not MethodInfo query || query.GetParameters() is not [] || query.ReturnType == typeof(void)) return false;
        bool canBeEmpty = !field.FieldType.IsValueType || Nullable.GetUnderlyingType(field.FieldType) is not null;
        var before = code.TakeWhile(step => !(step.Code == OpCodes.Stfld && step.Names(field))).SkipWhile(step => !step.Names(field));
        return (canBeEmpty || query.Name == nameof(GetHashCode)) && before.Any(step => step.IsBranch);
    }

    private static string Describe(object? value)
    {
        var text = new StringBuilder();
        Describe(value, text, new HashSet<object>(ReferenceEqualityComparer.Instance), depth: 0);
        return text.ToString();
    }

    /// <summary>Equal data gets equal text. The open objects are those around the value, so a cycle ends there.</summary>
    private static void Describe(object? value, StringBuilder text, HashSet<object> open, int depth)
    {
        if (value is null || depth > DepthMax || !IsData(value.GetType()) || !open.Add(value))
        {
            text.Append(value is null ? "null;" : "-;");
            return;
        }

        if (PartsOf(value) is { } parts)
        {
            text.Append('[');
            foreach (object? part in parts.Cast<object?>().TakeWhile(_ => text.Length < RawBson.SizeMax))
                Describe(part, text, open, depth + 1);
            text.Append(']');
        }
        else
        {
            string? format = value is DateTime or DateTimeOffset or TimeOnly ? "O" : null;
            string? own = value is IFormattable single ? single.ToString(format, CultureInfo.InvariantCulture) : value.ToString();
            text.Append(own?.Length).Append(':').Append(own);
        }

        open.Remove(value);
    }

    /// <summary>Null for a single value of the framework.</summary>
    private static IEnumerable? PartsOf(object value) => value switch
    {
        string or Enum => null,
        IQueryable => Array.Empty<object>(), // Enumerating it would run a query.
        _ when !ExpressionValues.IsOfFramework(value.GetType()) && value is not IEnumerable =>
            StateOf(value.GetType()).Select(field => field.GetValue(value)).Prepend(value.GetType().Name),
        IEnumerable items => items,
        ITuple tuple => Enumerable.Range(0, tuple.Length).Select(position => tuple[position]),
        _ when value.GetType() is { IsGenericType: true } type && type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>) =>
            type.GetProperties().Select(part => part.GetValue(value)),
        _ => null,
    };
}
