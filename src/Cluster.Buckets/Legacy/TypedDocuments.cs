using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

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

    /// <summary>Whether any call has needed the mapping.</summary>
    public bool IsUsed => _contracts.IsValueCreated;

    public ObjectIds Ids { get; } = new();

    public static bool IsMapped([NotNullWhen(true)] object? value) => value is not (null or BsonValue or string or byte[]);

    /// <summary>Gives the untyped values of a loaded object their stored types back.</summary>
    public static void RestoreTypes(object value, BsonDocument document)
    {
        if (Loaded.TryGetValue(value, out byte[]? bson)) StoredTypes.Restore(document, RawBson.Decode(bson));
    }

    public BsonDocument ToDocument<T>(T value, bool addsMarker = true)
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
        var map = Contracts.MapOf(value.GetType());
        map.IsDocument = true;
        return map.Write(value, typeof(T), addsMarker);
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
        map.IsDocument = map.WasLoaded = true;
        if (map.HoldsJson) Loaded.AddOrUpdate(value, bson);
        if (map.IsModel && RawBson.IdOf(bson).Exists) Remember(value, map, bson);
        return (T)value;
    }

    public Replacement ReplacementOf<T>(BsonValue id, T value, bool upsert)
    {
        ArgumentNullException.ThrowIfNull(id);
        if (!IsMapped(value)) return new(id, ToDocument(value), upsert);
        var map = Contracts.MapOf(value.GetType());
        if (upsert) CheckIdsAreFree(map);
        var key = Ids.Origins.TryGetValue(value, out var origin) && origin.Own.CompareTo(id) == 0 ? origin.Stored : id;
        var other = BucketQuery.ById(key).OtherId;
        var source = _sources.TryGetValue(value, out var known) && (known.Id.CompareTo(key) == 0 || known.Id == other) ? known : null;
        var document = ToDocument(value, addsMarker: Mapping.IsStrict || source is not { IsMarked: false });
        if (IdOf(value, document) is { IsGenerated: true, Name: not RawBson.IdName } member)
        {
            var own = document.GetValue(member.Name, null);
            IdMember.CheckSame(own, key);
            if (source is null && upsert) IdMember.CheckUpsert(key);
            if (source is null && IdMember.IsUnset(own) && (member.FormOf(key) ?? member.FormOf(other ?? key)) is { } form)
                document[member.Name] = form;
        }

        if (source is not null || Mapping.IsStrict) Contracts.Unknown.Restore(value, document);
        if (upsert && IdMember.IsUnset(key) && IsNew(value)) return new(id, document, upsert, Replacement.New);
        return new(id, document, upsert, key, Mapping.IsStrict ? UnknownFields.Describe(map, value, document, source is not null) : null);
    }

    /// <summary>After an upsert: the same instance may be saved again under its unset id.</summary>
    public void Saved(object? value)
    {
        if (IsNew(value)) _sources.AddOrUpdate(value, new Source(Replacement.New, IsMarked: true));
    }

    /// <summary>A new object under Version3 could take the id of an older one, after which the file would not convert.</summary>
    public void CheckIdsAreFree(ClassMap map)
    {
        if (map.HasFreeIds || map.Id is not { IsGenerated: true } id) return;
        if (Mapping.WithGeneratedIds.Any(stored => !IdMember.AreSame(stored.GetValue(id.Name, null), stored[RawBson.IdName])))
            throw BucketException.Invalid($"the file has objects of an earlier mapping, with {id.Name} beside a generated _id; convert it");
        map.HasFreeIds = true;
    }

    /// <summary>The member that gives the document its _id.</summary>
    public IdMember? IdOf(object value, BsonDocument document) => Contracts.MapOf(value.GetType()).Id is { IsKey: true } member
        && (member.Name == RawBson.IdName || !document.Contains(RawBson.IdName)) ? member : null;

    public BucketQuery QueryOf(LambdaExpression filter) => TypedFilter.Of(MapOf(filter), filter);

    public string FieldOf(LambdaExpression members) => string.Join(',', new Places(members, MapOf(members).Root).PathsOf(members.Body));

    /// <summary>The update as a document, and its query with the checks of that write.</summary>
    public (BucketQuery Query, BsonDocument Change) UpdateOf<T>(BucketQuery query, T update, bool upsert = false)
    {
        ArgumentNullException.ThrowIfNull(query);
        var (typed, map) = (update as ITypedUpdate, query.Class);
        var change = typed?.Translate(Contracts) ?? ToDocument(update, addsMarker: false);
        if ((map is null && !IsUsed) || change.ElementCount == 0 || (typed is null && Mapping.IsOf030)) return (query, change);
        var own = IsMapped(update) && Contracts.MapOf(typed?.Model ?? update.GetType()) is { IsModel: true } model ? model : null;
        if (typed is null && own is not null && Mapping.IsStrict) change = TypedUpdate.OfObject(change, own);
        else if (own?.Marker?.Name is ['$', ..] name) change.Remove(name); // It would be taken for an operator.
        if (own is not null && own.Type.IsAssignableTo(map?.Type ?? own.Type)) map = own;
        if (map is null) return (query.And([.. Contracts.Documents.SelectMany(known => TypedUpdate.CheckNames(change, known))]), change);
        if (typed is null) change = TypedUpdate.Adapt(change, update!, map);
        if (Mapping.IsStrict && map != query.Class && map.Marker is { } kind) query = query.And(kind.Filter(map));
        if (!upsert) return (query, change);
        CheckIdsAreFree(map);
        if (map.Marker is { } marker) query = query.And(marker.OnInsert());
        if (IsNew(update)) query = query.And(Riders.Of(Riders.OnNew, WriteChecks.HasKey()));
        return (query, map.IsModel && Mapping.IsStrict ? change.Set(UpsertTemplate.Operator, UpsertTemplate.Of(map)) : change);
    }

    /// <summary>Narrows a query without a type to the subclass that is read.</summary>
    public BucketQuery? OfClass<T>(BucketQuery? query) =>
        MapOf<T>() is { Marker: { } kind } map && Mapping.IsStrict && query?.Class != map ? (query ?? new()).And(kind.Filter(map)) : query;

    /// <summary>Whether it has no id, gets none, and is neither a loaded or saved object nor an immutable copy of one.</summary>
    private bool IsNew([NotNullWhen(true)] object? value) => IsMapped(value) && value is not (ValueType or ITypedUpdate) && !Mapping.IsOf030
        && Contracts.MapOf(value.GetType()) is { IsModel: true, Id: { IsGenerated: false, Name: not RawBson.IdName } id } map
        && (id.IsMutable || map is not { IsCopied: true, WasLoaded: true }) && id.IsLeftUnset(value) && !_sources.TryGetValue(value, out _);

    private void Remember(object value, ClassMap map, byte[] bson)
    {
        bool mayHaveUnknown = Mapping.IsStrict ? map.Parts is not [] : !Mapping.FollowsModel && map.Parts.Length + map.FieldNames.Count > 0;
        if (!Mapping.IsStrict && map.Marker is null && !mayHaveUnknown && !IsNew(value)) return;
        if (mayHaveUnknown) Contracts.Unknown.Collect(value, RawBson.Decode(bson));
        _sources.AddOrUpdate(value, new Source(RawBson.Decode(RawBson.IdOf(bson)), map.Marker?.Covers(bson) == true));
    }

    public ClassMap? MapOf<T>() =>
        typeof(T) == typeof(byte[]) || typeof(T) == typeof(BsonDocument) || typeof(T) == typeof(string) ? null : Contracts.MapOf(typeof(T));

    private ClassMap MapOf(LambdaExpression expression)
    {
        ArgumentNullException.ThrowIfNull(expression);
        return Contracts.MapOf(expression.Parameters[0].Type);
    }

    /// <summary>The document from which an instance was loaded.</summary>
    private sealed record Source(BsonValue Id, bool IsMarked);
}
