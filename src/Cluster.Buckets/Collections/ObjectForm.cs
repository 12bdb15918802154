using System.Buffers.Binary;
using System.Linq.Expressions;
using System.Reflection;
using System.Text;
using System.Text.Json;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Turns the objects of one type into the documents of a collection, and back. It remembers nothing of either.</summary>
internal sealed class ObjectForm
{
    private readonly byte[] _keyName;
    private readonly StoredMember? _storedKey;

    /// <summary>Set for a listed subclass that is opened by itself. The collection may have objects of its siblings too.</summary>
    private readonly TypeMarker? _subclass;

    private readonly byte[]? _markerName;

    public ObjectForm(Type type)
    {
        if (!Contracts.IsModel(type)) throw BucketException.Invalid($"a collection needs a class or record with members, not {type.Name}");
        Root = new StoredMember(type) { Key = KeyMember.Of(Contracts.Writing.GetTypeInfo(type)) };
        if (Key is null && type.GetMember("Id", MemberTypes.Property, BindingFlags.Instance | BindingFlags.Public) is not [])
            throw BucketException.Invalid($"{type.Name}.Id is not stored; give it a setter, or mark another member with [Key]");
        if (Key is { HasRival: true })
            throw BucketException.Invalid($"{type.Name} marks several members as its id; use one id, and a unique index on those members");
        _keyName = Encoding.UTF8.GetBytes(Key?.Name ?? RawBson.IdName);
        _subclass = TypeMarker.OfSubclass(type);
        _markerName = _subclass is null ? null : Encoding.UTF8.GetBytes(_subclass.Name);
        _storedKey = Root.Members.FirstOrDefault(member => member.IsKey);
        if (_storedKey?.Compared.IsTimeField == true)
            throw BucketException.Invalid($"the id of {type.Name} cannot be a {Key!.Type.Name}; give that member a unique index instead");
    }

    public StoredMember Root { get; }

    public KeyMember? Key => Root.Key;

    /// <summary>What the texts of the class stand for. A unique index may be from a class that stores numbers.</summary>
    public BsonDocument TextRules => field ??= LoadRules.OfTexts(Root);

    /// <summary>The places that a unique index could name, and whose keys the class may change when it loads. By their paths.</summary>
    public Dictionary<string, StoredMember> ChangingMembers => field ??= LoadRules.PlacesBelow(Root).Select(Places.Indexed)
        .Where(PlainMembers.HasCodeThatChangesKeys).DistinctBy(place => place.FullPath).ToDictionary(place => place.FullPath);

    /// <summary>The id, if its converter may read texts that <see cref="OlderFormsOf"/> does not list.</summary>
    public StoredMember? IdWithOwnTexts => _storedKey is { IsOpaque: true } id && TypedIds.MayReadOwnTexts(id) ? id : null;

    /// <summary>Filters that match everything, but fail on a document of another subclass.</summary>
    public BsonDocument[] SubclassChecks => _subclass is null ? [] :
    [
        MemberConditions.Join(
            "$or",
            MemberConditions.On(_subclass.Name, new("$in", new BsonArray(_subclass.Values).Add(BsonNull.Value))),
            TypeCheck.Refusal(OtherSubclass)),
    ];

    private string OtherSubclass => $"a document is of another subclass than {Root.Type.Name}; open the collection with the base class";

    public KeyMember RequiredKey => Key ?? throw BucketException.Invalid($"{Root.Type.Name} has no id; give it a member Id");

    /// <summary>Runs the serializer, whose errors become those of a bucket.</summary>
    public static TResult Checked<TResult>(Func<string> describe, Func<TResult> serialize)
    {
        try
        {
            return serialize();
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw new BucketException(BucketError.InvalidInput, $"{describe()}: {Describe(e)}", e);
        }
    }

    /// <summary>The document, with the object's id as it is.</summary>
    public BsonDocument Write(object value)
    {
        ArgumentNullException.ThrowIfNull(value, "document");
        return WithStoredId(Checked(() => $"a {Root.Type.Name} cannot be saved", () => Contracts.Write(value, Root.Contract)));
    }

    /// <summary>The same for an object that was just loaded, without a trial.</summary>
    public BsonDocument Serialize(object value) =>
        WithStoredId(Checked(() => $"a {Root.Type.Name} cannot be saved", () => Contracts.Serialize(value, Root.Contract)));

    /// <summary>A written document as it is inserted. The base class can then tell its subclass.</summary>
    public BsonDocument AsNew(BsonDocument written) =>
        _subclass?.Own is { } kind ? new BsonDocument(written.Elements).Set(_subclass.Name, kind) : written;

    /// <summary>A written document as it replaces a stored one.</summary>
    public BsonDocument Keep(BsonDocument stored, BsonDocument written)
    {
        var merged = UnknownMembers.Keep(Root, stored, written);
        if (_subclass is null || !stored.TryGetValue(_subclass.Name, out var kind)) return merged;
        return _subclass.Values.Contains(kind)
            ? merged.Set(_subclass.Name, kind)
            : throw new BucketException(BucketError.InvalidInput, OtherSubclass) { DocumentId = stored[RawBson.IdName] };
    }

    /// <summary>Whatever fails the load, also a setter or a constructor, the error names the document.</summary>
    public object Read(byte[] bson)
    {
        try
        {
            return Contracts.Read(WithOwnIdName(bson), Root.Type)!;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var id = RawBson.IdOf(bson);
            string message = $"the document {JsonText.Of(id)} does not load as a {Root.Type.Name}: {Describe(e)}";
            throw new BucketException(BucketError.InvalidInput, message, e) { DocumentId = RawBson.Decode(id) };
        }
    }

    /// <summary>The _id for a value of the id member. A number may have another size, and a BsonValue is the _id itself.</summary>
    public BsonValue StoreId(object id)
    {
        ArgumentNullException.ThrowIfNull(id);
        if (id is BsonValue stored) return stored;
        object own = Narrowed(id);
        return Checked(() => "the id cannot be stored", () => _storedKey!.StoreOne(own));
    }

    /// <summary>The other values of _id that load as this id, such as those that were stored before it had its converter.</summary>
    public BsonArray OlderFormsOf(object id) => id is BsonValue || _storedKey is not { HasOtherForms: true } key
        ? []
        : new(Checked(() => "the id cannot be stored", () => new EqualForms(key, Expression.Constant(id)).OthersOf(Narrowed(id))));

    /// <summary>An _id as the id member has it, or as a plain value if there is none.</summary>
    public object LoadId(BsonValue id) => Key is null
        ? BsonTypeMapper.MapToDotNetValue(id)
        : Checked(() => $"the id {id} does not load", () => _storedKey!.Load(id)!);

    private static string Describe(Exception e) => e switch
    {
        JsonException { Path: ['$', _, ..] path } when !e.Message.Contains(path) => $"{e.Message} (at {path[1..]})",
        TargetInvocationException { InnerException: { } inner } => inner.Message,
        _ => e.Message,
    };

    /// <summary>Returns the number of bytes. The target has zeros.</summary>
    private static int Write(Span<byte> target, RawValue value, ReadOnlySpan<byte> name)
    {
        target[0] = (byte)value.Type;
        name.CopyTo(target[1..]);
        value.Bytes.CopyTo(target[(name.Length + 2)..]);
        return name.Length + 2 + value.Bytes.Length;
    }

    private object Narrowed(object id)
    {
        var type = RequiredKey.Type;
        object? narrow = id;
        if (!type.IsInstanceOfType(id) && !(id.GetType().IsPrimitive && type.IsPrimitive && ExpressionValues.TryNarrow(ref narrow, type)))
            throw BucketException.Invalid($"the ids of {Root.Type.Name} have the type {type.Name}, but {id} is a {id.GetType().Name}");
        return narrow!;
    }

    private BsonDocument WithStoredId(BsonDocument document)
    {
        if (Key is null) return document;
        var id = document[Key.Name];
        document.Remove(Key.Name);
        document.InsertAt(0, new BsonElement(RawBson.IdName, id));
        return document;
    }

    private byte[] WithOwnIdName(byte[] bson)
    {
        byte[] renamed = new byte[bson.Length + (RawBson.IdOf(bson).Exists ? _keyName.Length - RawBson.IdName.Length : 0)];
        int length = sizeof(int);
        foreach (var element in RawValue.Document(bson))
        {
            bool isId = element.Name.SequenceEqual("_id"u8);
            if (_subclass is not null && element.Name.SequenceEqual(_markerName))
            {
                if (!_subclass.Values.Contains(RawBson.Decode(element))) throw new JsonException(OtherSubclass);
            }
            else if (isId && Key is not null) length += Write(renamed.AsSpan(length), element, _keyName);
            else if (!isId && !element.Name.SequenceEqual(_keyName)) length += Write(renamed.AsSpan(length), element, element.Name);
        }

        Array.Resize(ref renamed, length + 1);
        BinaryPrimitives.WriteInt32LittleEndian(renamed, renamed.Length);
        return renamed;
    }
}
