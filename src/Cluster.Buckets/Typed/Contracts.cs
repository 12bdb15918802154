using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>The serializer's contracts for collections. Every name and value that a query uses comes from them.</summary>
internal static class Contracts
{
    private static readonly ConcurrentDictionary<Form, JsonTypeInfo> Holders = [], Loaders = [];
    private static readonly JsonSerializerOptions Reading = OptionsWith(MemberRules.Apply);

    public static JsonSerializerOptions Writing { get; } = ReadOnly(new(Reading) { Converters = { ValueConverters.ForWriting() } });

    public static JsonSerializerOptions OptionsWith(Action<JsonTypeInfo> rules)
    {
        var options = new FieldRules(ExactConverters.Options()).Apply(rules);
        foreach (var converter in ValueConverters.ForReading()) options.Converters.Add(converter);
        return ReadOnly(options);
    }

    /// <summary>Whether the type has members, and a name by which it can be loaded.</summary>
    public static bool IsModel(Type type) => Writing.GetTypeInfo(type).Kind == JsonTypeInfoKind.Object
        && !type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);

    public static bool IsStored(JsonPropertyInfo member) =>
        member.Get is not null && !MemberRules.IsIgnored(member) && !MemberRules.IsComputed(member);

    /// <summary>The contract of the subclass that a stored value names, or else the declared one.</summary>
    public static JsonTypeInfo ContractOf(Type declared, BsonValue value)
    {
        var type = Writing.GetTypeInfo(Nullable.GetUnderlyingType(declared) ?? declared);
        return type.PolymorphismOptions is { } kinds && value is BsonDocument document
            && document.TryGetValue(kinds.TypeDiscriminatorPropertyName, out var kind)
            && kinds.DerivedTypes.FirstOrDefault(other => $"{other.TypeDiscriminator}" == $"{kind}").DerivedType is { } derived
                ? Writing.GetTypeInfo(derived)
                : type;
    }

    /// <summary>Fails unless the value would come back.</summary>
    public static BsonDocument Write(object value, JsonTypeInfo declared)
    {
        MemberRules.NeedsTrial = false;
        var document = Serialize(value, declared);
        if (!MemberRules.NeedsTrial) return document;
        try
        {
            MemberRules.IsInTrial = true;
            CheckComesBack(value, declared);
            return document;
        }
        finally
        {
            MemberRules.IsInTrial = false;
        }
    }

    /// <summary>Stores one value as a member of that form stores it.</summary>
    public static BsonValue Store(Form form, object? value) =>
        Serialize(new StrongBox<object?>(value), Holders.GetOrAdd(form, static form => HolderOf(form, Writing)))["v"];

    /// <summary>Loads one stored value as a member of that form loads it.</summary>
    public static object? Load(Form form, BsonValue value)
    {
        var holder = Loaders.GetOrAdd(form, static form => HolderOf(form, Reading));
        return ((IStrongBox)PlainJson.Read(RawBson.Encode(new("v", value)), holder)!).Value;
    }

    public static object? Read(byte[] bson, Type type) => PlainJson.Read(FormerNames.Settle(bson, type), Reading.GetTypeInfo(type));

    public static BsonDocument Serialize(object? value, JsonTypeInfo type) =>
        JsonInput.AsDocument(JsonInput.Parse(JsonSerializer.SerializeToUtf8Bytes(value, type), exact: true), "a document");

    /// <summary>The paths of the written values that differ.</summary>
    public static IEnumerable<string> Differences(BsonValue written, BsonValue? read) => (written, read) switch
    {
        (BsonDocument a, BsonDocument b) =>
            a.SelectMany(part => Differences(part.Value, b.GetValue(part.Name, null)), (part, below) => $".{part.Name}{below}"),
        (BsonArray a, BsonArray b) when a.Count == b.Count => a.Zip(b, Differences).SelectMany(paths => paths),
        _ => written.Equals(read) ? [] : [""],
    };

    private static JsonSerializerOptions ReadOnly(JsonSerializerOptions options)
    {
        options.MakeReadOnly();
        return options;
    }

    /// <summary>The contract of a box whose field v has that form.</summary>
    private static JsonTypeInfo<StrongBox<object?>> HolderOf(Form form, JsonSerializerOptions options)
    {
        var holder = JsonTypeInfo.CreateJsonTypeInfo<StrongBox<object?>>(options);
        var field = holder.CreateJsonPropertyInfo(form.Type, "v");
        field.Get = box => ((IStrongBox)box).Value;
        field.Set = (box, loaded) => ((IStrongBox)box).Value = loaded;
        field.CustomConverter = form.Converter;
        holder.NumberHandling = form.Numbers;
        holder.CreateObject = () => new();
        holder.Properties.Add(field);
        return holder;
    }

    private static void CheckComesBack(object value, JsonTypeInfo declared)
    {
        var actual = value.GetType();
        var written = Serialize(value, declared);
        object? copy;
        try
        {
            copy = Read(RawBson.Encode(written), actual);
        }
        catch (Exception e) when (e is NotSupportedException or NotImplementedException or InvalidOperationException)
        {
            if (!IsModel(actual)) return; // Each read fails with this error, so nothing is lost unnoticed.
            throw new BucketException(BucketError.InvalidInput, $"a {actual.Name} could not be loaded again: {e.Message}", e);
        }

        var read = Serialize(copy, declared);
        StoredTypes.Restore(read, written);

        // A member that varies by itself, such as an age, shows no loss.
        if (Differences(written, read).ToList() is { Count: > 0 } paths
            && paths.Except(Differences(written, Serialize(value, declared))).FirstOrDefault() is { } path)
        {
            string advice = HiddenState.AdviceFor(path)
                ?? "give it a private setter, a JsonConverter or [JsonIgnore], and let no setter or constructor change it";
            throw BucketException.Invalid($"{actual.Name}{path} would not come back as it is; {advice}");
        }
    }

    /// <summary>All that decides how a member's values are stored and loaded.</summary>
    public readonly record struct Form(Type Type, JsonConverter? Converter = null, JsonNumberHandling? Numbers = null);
}
