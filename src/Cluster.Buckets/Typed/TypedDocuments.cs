using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Reads the first match. In a transaction, the task is always complete.</summary>
internal delegate Task<BsonDocument?> FindFirst(BucketQuery query);

/// <summary>Turns the four forms of a document into each other for one open bucket, and remembers which objects it has loaded.</summary>
/// <param name="mapping">May read the file, so it is asked only when an object needs it.</param>
internal sealed class TypedDocuments(JsonSerializerOptions? options, Func<Mapping> mapping)
{
    /// <summary>The documents of the loaded objects that hold untyped JSON, in all buckets, for the types of their values.</summary>
    private static readonly ConditionalWeakTable<object, byte[]> Loaded = [];

    private readonly ConditionalWeakTable<object, Source> _sources = [];

    private readonly Lazy<Contracts> _contracts =
        new(() => new(options ?? JsonSerializerOptions.Web, mapping()), LazyThreadSafetyMode.PublicationOnly);

    public Mapping Mapping => Contracts.Mapping;

    public Contracts Contracts => _contracts.Value;

    public ObjectIds Ids { get; } = new();

    public static bool IsMapped([NotNullWhen(true)] object? value) => value is not (null or BsonValue or string or byte[]);

    /// <summary>Gives the untyped values of a loaded object their stored types back.</summary>
    public static void RestoreTypes(object value, BsonDocument document)
    {
        if (Loaded.TryGetValue(value, out byte[]? bson)) StoredTypes.Restore(document, RawBson.Decode(bson));
    }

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

        if (value is ITypedUpdate) throw BucketException.Invalid("expected a whole document, not an update");
        return Contracts.MapOf(value.GetType()).Write(value, typeof(T));
    }

    public byte[] Encode<T>(T value) => value as byte[] ?? RawBson.Encode(ToDocument(value));

    public T Decode<T>(byte[] bson)
    {
        if (typeof(T) == typeof(byte[])) return (T)(object)bson;
        if (typeof(T) == typeof(BsonDocument)) return (T)(object)RawBson.Decode(bson);
        if (typeof(T) == typeof(string)) return (T)(object)JsonText.Of(RawValue.Document(bson));
        object value = Contracts.MapOf(typeof(T)).Read(bson, out var ownId);
        if (value is null) return default!;
        if (ownId is not null) Ids.Origins.AddOrUpdate(value, new Origin(ownId, RawBson.Decode(RawBson.IdOf(bson))));
        var map = Contracts.MapOf(value.GetType());
        if (map.HoldsJson) Loaded.AddOrUpdate(value, bson);
        if (map.IsModel && RawBson.IdOf(bson).Exists) Remember(value, map, bson);
        return (T)value;
    }

    public Replacement ReplacementOf<T>(BsonValue id, T value, bool upsert)
    {
        ArgumentNullException.ThrowIfNull(id);
        var document = ToDocument(value);
        if (!IsMapped(value)) return new(id, document, upsert);
        var map = Contracts.MapOf(value.GetType());
        var key = Ids.Origins.TryGetValue(value, out var origin) && origin.Own.CompareTo(id) == 0 ? origin.Stored : id;
        var other = BucketQuery.ById(key).OtherId;
        var source = _sources.TryGetValue(value, out var known) && (known.Id.CompareTo(key) == 0 || known.Id == other) ? known : null;
        if (IdOf(value, document) is { IsGenerated: true, Name: not RawBson.IdName } member)
        {
            var own = document.GetValue(member.Name, null);
            IdMember.CheckSame(own, key);
            if (source is null && upsert) IdMember.CheckUpsert(key);
            if (source is null && IdMember.IsUnset(own) && (member.FormOf(key) ?? member.FormOf(other ?? key)) is { } form)
                document[member.Name] = form;
        }

        source?.Unknown?.Restore(value, document);
        if (source is { IsMarked: true } && map.Marker is { Own: { } kind } marker && !document.Contains(marker.Name))
            document.InsertAt(0, new BsonElement(marker.Name, kind));
        return new(id, document, upsert, key, source is not null && Mapping.IsStrict && map.IsClosed ? map.KnownNames : null);
    }

    /// <summary>The member that gives the document its _id.</summary>
    public IdMember? IdOf(object value, BsonDocument document) => Contracts.MapOf(value.GetType()).Id is { IsKey: true } member
        && (member.Name == RawBson.IdName || !document.Contains(RawBson.IdName)) ? member : null;

    public BucketQuery QueryOf(LambdaExpression filter) => TypedFilter.Of(MapOf(filter), filter);

    public string FieldOf(LambdaExpression members) => string.Join(',', new Places(members, MapOf(members).Root).PathsOf(members.Body));

    public BsonDocument UpdateOf<T>(BucketQuery? query, T update, bool upsert = false)
    {
        var (typed, map) = (update as ITypedUpdate, query?.Class);
        var change = typed?.Translate(Contracts) ?? ToDocument(update);
        if ((map is null && !IsMapped(update)) || !Mapping.IsStrict || change.ElementCount == 0) return change;
        var own = IsMapped(update) && Contracts.MapOf(typed?.Model ?? update.GetType()) is { IsModel: true } model ? model : null;
        if (typed is null && own is not null) change = TypedUpdate.OfObject(change, own);
        if (own is not null && own.Type.IsAssignableTo(map?.Type ?? own.Type)) map = own;
        if (typed is null && map is not null) change = TypedUpdate.Adapt(change, update!, map);
        return upsert && map is { IsModel: true } ? change.Set(UpsertTemplate.Operator, UpsertTemplate.Of(map)) : change;
    }

    /// <summary>Narrows a query without a type to the subclass that is read.</summary>
    public BucketQuery? OfClass<T>(BucketQuery? query)
    {
        if (MapOf<T>() is not { Marker: { } marker } map || !Mapping.IsStrict || query?.Class == map) return query;
        query ??= new();
        var filter = query is { OtherId: { } other, Filter.ElementCount: 1 }
            ? MemberConditions.Join("$or", query.Filter, BucketQuery.ById(other).Filter)
            : query.Filter;
        return query with { Filter = MemberConditions.Join("$and", filter, marker.Filter(map)) };
    }

    private void Remember(object value, ClassMap map, byte[] bson)
    {
        bool isMarked = map.Marker?.Covers(bson) == true;
        bool mayHaveUnknown = Mapping.IsStrict ? map.Parts is not [] : !Mapping.FollowsModel && map.Parts.Length + map.FieldNames.Count > 0;
        if (!Mapping.IsStrict && !isMarked && !mayHaveUnknown) return;
        var unknown = mayHaveUnknown ? new UnknownFields(Contracts).Collect(value, RawBson.Decode(bson)) : null;
        _sources.AddOrUpdate(value, new Source(RawBson.Decode(RawBson.IdOf(bson)), isMarked, unknown));
    }

    private ClassMap? MapOf<T>() =>
        typeof(T) == typeof(byte[]) || typeof(T) == typeof(BsonDocument) || typeof(T) == typeof(string) ? null : Contracts.MapOf(typeof(T));

    private ClassMap MapOf(LambdaExpression expression)
    {
        ArgumentNullException.ThrowIfNull(expression);
        return Contracts.MapOf(expression.Parameters[0].Type);
    }

    /// <summary>The document from which an instance was loaded.</summary>
    private sealed record Source(BsonValue Id, bool IsMarked, UnknownFields? Unknown);
}
