using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Maps the application's types to documents through System.Text.Json.</summary>
internal sealed class TypedDocuments(JsonSerializerOptions? options, bool native)
{
    private readonly MemberRules _rules = new(options ?? JsonSerializerOptions.Web, native);
    private readonly ConcurrentDictionary<Type, IdMember?> _ids = [];

    /// <summary>Objects whose id member was given by an insert, or is not their document's _id.</summary>
    private readonly ConditionalWeakTable<object, Origin> _origins = [];

    /// <summary>A generated _id precedes the type discriminator.</summary>
    private JsonSerializerOptions Reading => field ??= With(ValueConverters.ForReading(native), new(options ?? JsonSerializerOptions.Web)
    {
        AllowOutOfOrderMetadataProperties = true,
        IncludeFields = true,
        NumberHandling = (options ?? JsonSerializerOptions.Web).NumberHandling | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        TypeInfoResolver = (options?.TypeInfoResolver ?? new DefaultJsonTypeInfoResolver()).WithAddedModifier(_rules.Apply),
    });

    /// <summary>Fails if two fields that differ in case meet in one member.</summary>
    private JsonSerializerOptions Strict => field ??= With([], new(Reading) { AllowDuplicateProperties = false });

    private JsonSerializerOptions Writing => field ??= With(ValueConverters.ForWriting(native, Reading.NumberHandling), new(Reading));

    public static bool IsMapped([NotNullWhen(true)] object? value) => value is not (null or BsonValue or string or byte[]);

    public BsonDocument ToDocument<T>(T value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (value is BsonValue bson) return JsonInput.AsDocument(bson, "a document");
        if (value is string json) return JsonInput.ParseDocument(json);
        if (value is byte[] bytes)
        {
            RawBson.Validate(bytes);
            return RawBson.Decode(bytes);
        }

        MemberRules.NeedsTrial = false;
        var document = Serialize(value, typeof(T));
        if (MemberRules.NeedsTrial) CheckComesBack(document, typeof(T), value);
        if (document.TryGetValue(RawBson.IdName, out var id) && (id.IsBsonNull || id == BsonObjectId.Empty))
            document.Remove(RawBson.IdName);
        return document;
    }

    public BsonDocument FilterOf(LambdaExpression filter) => TranslatorOf(filter).TranslateChecked(filter.Body);

    public string FieldOf(LambdaExpression member) => FieldPath.Parse(TranslatorOf(member).Locate(member.Body).Path).Text;

    public byte[] Encode<T>(T value) => value as byte[] ?? RawBson.Encode(ToDocument(value));

    /// <summary>Inserts an object under its own id, or gives it a new one.</summary>
    public BsonValue Insert<T>(DocumentWriter writer, [DisallowNull] T value) =>
        Insert(value, id => IsTaken(writer, id), document => writer.Insert(RawBson.Encode(document)));

    /// <summary>The document for an insert that runs later. The object gets its id now, and an id that is taken will be refused.</summary>
    public BsonDocument ForInsert<T>(T value)
    {
        if (!IsMapped(value)) return ToDocument(value);
        BsonDocument? result = null;
        Insert(value, isTaken: _ => false, document => result = document);
        return result!;
    }

    private BsonValue Insert<T>([DisallowNull] T value, Func<BsonValue, bool> isTaken, Func<BsonDocument, BsonValue> insert)
    {
        var document = ToDocument(value);
        if (IdOf(value.GetType()) is not { } member || (member.Name != RawBson.IdName && document.Contains(RawBson.IdName)))
            return insert(document);
        var own = document.GetValue(member.Name, BsonNull.Value);
        bool isReused = _origins.TryGetValue(value, out var origin) && origin.IsGiven && origin.Own == own && isTaken(own);
        if (isReused) document.Remove(RawBson.IdName);
        if (document.Contains(RawBson.IdName)) return insert(document);
        bool isUnset = isReused || IdMember.IsUnset(own);
        var id = isUnset || (!member.IsUnique && isTaken(own)) ? ObjectId.GenerateNewId() : own;
        var given = isUnset ? member.FormOf(id.AsObjectId) : null;
        if (given is not null && member.Name != RawBson.IdName) document[member.Name] = given;
        document.InsertAt(0, new BsonElement(RawBson.IdName, id));
        insert(document);
        if (given is not null) member.Assign(value, given);
        if (id != own) _origins.AddOrUpdate(value, new Origin(given ?? own, id, IsGiven: given is not null));
        return id;
    }

    /// <summary>The _id of the document that is meant when an object is saved under an id. Null unless it is mapped.</summary>
    public BsonValue? StoredIdOf(object? value, BsonValue id) =>
        !IsMapped(value) ? null : _origins.TryGetValue(value, out var origin) && origin.Own.CompareTo(id) == 0 ? origin.Stored : id;

    public T Decode<T>(byte[] bson)
    {
        if (typeof(T) == typeof(byte[])) return (T)(object)bson;
        if (typeof(T) == typeof(BsonDocument)) return (T)(object)RawBson.Decode(bson);
        if (typeof(T) == typeof(string)) return (T)(object)JsonText.Of(RawValue.Document(bson));
        if (IdOf(typeof(T)) is not { Name: not RawBson.IdName } member || !RawBson.IdOf(bson).Exists) return (T)Read(bson, typeof(T))!;
        var id = RawBson.Decode(RawBson.IdOf(bson));
        var own = RawValue.Document(bson).Field(Encoding.UTF8.GetBytes(member.Name)) is { Exists: true } raw ? RawBson.Decode(raw) : null;
        if (IdMember.IsUnset(own) && member.Takes(id) && RawBson.Decode(bson) is var document
            && (own is not null || !document.Names.Contains(member.Name, StringComparer.OrdinalIgnoreCase)))
            bson = RawBson.Encode(document.Set(member.Name, own = id));
        object value = Read(bson, typeof(T))!;
        if (own is not null && id.IsObjectId && own.ToString() != id.ToString()) _origins.AddOrUpdate(value, new Origin(own, id));
        return (T)value;
    }

    /// <summary>The application's own converters come first.</summary>
    public static JsonSerializerOptions With(IEnumerable<JsonConverter> converters, JsonSerializerOptions result)
    {
        foreach (var converter in converters) result.Converters.Add(converter);
        result.MakeReadOnly();
        return result;
    }

    private static bool IsTaken(DocumentWriter writer, BsonValue id)
    {
        using var holder = writer.Query(new CompiledQuery(BucketQuery.ById(id)));
        return holder.MoveNext();
    }

    /// <summary>The paths of the values that differ.</summary>
    private static IEnumerable<string> Differences(BsonValue written, BsonValue? read) => (written, read) switch
    {
        (BsonDocument a, BsonDocument b) =>
            a.SelectMany(part => Differences(part.Value, b.GetValue(part.Name, null)), (part, below) => $".{part.Name}{below}"),
        (BsonArray a, BsonArray b) when a.Count == b.Count => a.Zip(b, Differences).SelectMany(paths => paths),
        _ => written.Equals(read) ? [] : [""],
    };

    private IdMember? IdOf(Type type) =>
        _ids.GetOrAdd(type, static (type, json) => json.TryGetTypeInfo(type, out var info) ? IdMember.Of(info) : null, Strict);

    private TypedFilter TranslatorOf(LambdaExpression expression)
    {
        ArgumentNullException.ThrowIfNull(expression);
        var document = expression.Parameters[0];
        return new TypedFilter(document, new StoredMember("", document.Type, Writing), IdOf(document.Type));
    }

    private BsonDocument Serialize(object? value, Type type) =>
        JsonInput.AsDocument(JsonInput.Parse(JsonSerializer.SerializeToUtf8Bytes(value, type, Writing), exact: true), "a document");

    private void CheckComesBack(BsonDocument written, Type declared, object value)
    {
        var actual = value.GetType();
        object? copy;
        try
        {
            copy = Read(RawBson.Encode(written), actual);
        }
        catch (Exception e) when (e is NotSupportedException or NotImplementedException or InvalidOperationException)
        {
            return; // The type can only be written. Each read of it fails with this error, so nothing is lost unnoticed.
        }

        var read = Serialize(copy, declared);
        StoredTypes.Restore(read, written);

        // A member that varies by itself, such as an age, shows no loss.
        if (Differences(written, read).ToList() is { Count: > 0 } paths
            && paths.Except(Differences(written, Serialize(value, declared))).FirstOrDefault() is { } path)
        {
            throw BucketException.Invalid(
                $"{actual.Name}{path} would not come back as it is; give it a private setter, a JsonConverter or [JsonIgnore]");
        }
    }

    private object? Read(byte[] bson, Type type)
    {
        var contract = Strict.GetTypeInfo(type);
        try
        {
            if (_rules.OtherNames.IsEmpty) return PlainJson.Read(bson, type, Strict);
        }
        catch (JsonException)
        {
            // Unless the names were the cause, the second attempt throws it again.
        }

        var document = RawBson.Decode(bson);
        SettleNames(document, contract);
        return PlainJson.Read(RawBson.Encode(document), type, Reading);
    }

    /// <summary>A member gets the field of exactly its name, which filters see too. Only without one does another name count.</summary>
    private void SettleNames(BsonValue value, JsonTypeInfo type)
    {
        if (Nullable.GetUnderlyingType(type.Type) is { } inner) type = Strict.GetTypeInfo(inner);
        if (type.ElementType is { } element)
        {
            foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? [])
                SettleNames(part, Strict.GetTypeInfo(element));
        }

        if (value is not BsonDocument document) return;
        if (type.PolymorphismOptions is { } kinds && document.TryGetValue(kinds.TypeDiscriminatorPropertyName, out var kind)
            && kinds.DerivedTypes.FirstOrDefault(other => $"{other.TypeDiscriminator}" == $"{kind}").DerivedType is { } derived)
            type = Strict.GetTypeInfo(derived);
        foreach (var member in type.Properties.Where(member => member.Get is not null))
        {
            if (!document.Contains(member.Name) && _rules.OtherNames.TryGetValue((type.Type, member.Name), out string? former)
                && document.IndexOfName(former) is >= 0 and var at && !type.Properties.Any(other => other.Name == former))
                document.SetElement(at, new BsonElement(member.Name, document[at]));
            if (!document.TryGetValue(member.Name, out var own)) continue;
            // Of several fields for one member, the serializer takes the last.
            document.Remove(member.Name);
            document.Add(member.Name, own);
            if (member.CustomConverter is null) SettleNames(own, Strict.GetTypeInfo(member.PropertyType));
        }
    }

    private sealed record Origin(BsonValue Own, BsonValue Stored, bool IsGiven = false);
}
