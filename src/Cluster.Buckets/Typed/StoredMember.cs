using System.Collections;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A place in the stored form of a type. Its name and its values come from the contracts that write the documents.
/// It is immutable, and keeps what it has worked out for all later queries.
/// </summary>
internal sealed class StoredMember(Type type)
{
    private const JsonNumberHandling AsText = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.WriteAsString;

    private bool? _hasOwnComparer, _hasOwnConverter, _hasOtherForms;

    public Type Type => type;

    public Type ValueType { get; } = Nullable.GetUnderlyingType(type) ?? type;

    /// <summary>Null for the document, or the element, that a filter tests.</summary>
    public StoredMember? Parent { get; private init; }

    /// <summary>Set for an element.</summary>
    public StoredMember? List { get; private init; }

    public string Name { get; private init; } = "";

    /// <summary>The field that it loads from if its own is missing.</summary>
    public string? FormerName { get; private init; }

    /// <summary>The stored values that it loads from.</summary>
    public BsonValue Shape => field ??= Shapes.Of(this);

    /// <inheritdoc cref="Typed.FormCheck.Of"/>
    public BsonDocument FormCheck => field ??= Typed.FormCheck.Of(IsTimeField ? Parent! : this, checksSpelling: true);

    /// <summary>The same for a request that does not take a field of another spelling for a missing one.</summary>
    public BsonDocument FormCheckInAnySpelling => field ??= Typed.FormCheck.Of(IsTimeField ? Parent! : this, checksSpelling: false);

    /// <summary>Whether a filter can name its field.</summary>
    public bool HasPlainName => IsPlain(Name);

    /// <summary>Null for the document and for an element.</summary>
    public JsonPropertyInfo? Property { get; private init; }

    /// <summary>Set for the document, if it has an id.</summary>
    public KeyMember? Key { get; init; }

    /// <summary>It is the <see cref="Compared"/> place of a date.</summary>
    public bool IsTimeField { get; private init; }

    /// <summary>Set if the expression casts this place to a subclass.</summary>
    public TypeMarker? Cast { get; private init; }

    public bool IsDocument => Parent is null && List is null;

    public bool IsKey => Parent?.Key is not null && Name == RawBson.IdName;

    public string Path => field ??= Parent is null ? "" : Below(Parent.Path, Name);

    /// <summary>The path from the document. An element that a filter tests has that of its list.</summary>
    public string FullPath => field ??= Parent is null ? List?.FullPath ?? "" : Below(Parent.FullPath, Name);

    /// <summary>The places on its path, ending with itself.</summary>
    public StoredMember[] Steps => field ??= Parent is null ? [] : [.. Parent.Steps, this];

    /// <summary>The places on its full path.</summary>
    public StoredMember[] FullSteps => Parent is null ? List?.FullSteps ?? [] : [.. Parent.FullSteps, this];

    /// <summary>The place that filters, sorts and indexes use. For a date, that is one field of its stored form.</summary>
    public StoredMember Compared => field ??= !IsTimeField && StoredTime.FieldOf(ValueType) is { } name && !HasOwnConverter
        ? new(type) { Parent = this, Name = name, IsTimeField = true }
        : this;

    public bool IsSet => type.GetInterfaces().Append(type).Any(own => own.Name is "ISet`1" or "IReadOnlySet`1" or "IImmutableSet`1");

    /// <summary>It is an element of a list, at a position.</summary>
    public bool IsAtPosition => Property is null && Parent?.Kind == JsonTypeInfoKind.Enumerable;

    public JsonTypeInfo Contract => field ??= Contracts.Writing.GetTypeInfo(ValueType);

    /// <summary>None for a single value, and for whatever a converter writes.</summary>
    public JsonTypeInfoKind Kind => Property?.CustomConverter is null ? Contract.Kind : JsonTypeInfoKind.None;

    /// <summary>An application's converter may keep equality, but nothing is known of its order or its text.</summary>
    public bool HasOwnConverter => _hasOwnConverter ??= Property?.CustomConverter is not null || new[] { type, ValueType }
        .Select(own => Contracts.Writing.GetTypeInfo(own).Converter.GetType().Assembly)
        .Any(owner => owner != typeof(JsonConverter).Assembly && owner != typeof(Bucket).Assembly);

    /// <summary>A number that is stored as text or loads from text, or an enum that is stored as names.</summary>
    public bool MayBeText => ValueType.IsEnum
        ? Enum.GetValues(ValueType).Cast<object>().Any(value => TryStore(value) is BsonString)
        : (Numbers & AsText) > 0 && Type.GetTypeCode(ValueType) is >= TypeCode.SByte and <= TypeCode.Decimal;

    /// <summary>Only its converter knows which stored values it loads from.</summary>
    public bool IsOpaque => HasOwnConverter && !MayBeText;

    /// <summary>Whether one value may load from several stored ones, such as those that an older class has written.</summary>
    public bool HasOtherForms => _hasOtherForms ??= HasOwnConverter || MayBeText;

    /// <summary>Whether it may load as something other than null although its field is missing.</summary>
    public bool HasFallback => Steps.Any(step => step.FormerName is not null || !step.Default().IsBsonNull);

    /// <summary>Those that are stored in fields of their own.</summary>
    public StoredMember[] Members => field ??= Kind != JsonTypeInfoKind.Object ? [] :
    [
        .. from member in Contract.Properties
           where !member.IsExtensionData && Contracts.IsStored(member) && !IsNeverWritten(member)
           let isKey = member.Name == Key?.Name
           select new StoredMember(member.PropertyType)
           {
               Parent = this, Name = isKey ? RawBson.IdName : member.Name, FormerName = isKey ? null : FormerNames.Of(Contract, member),
               Property = member, Numbers = member.NumberHandling ?? Contract.NumberHandling,
           },
    ];

    public StoredMember Element => field ??= new(Contract.ElementType!) { Numbers = Numbers, List = this };

    private JsonNumberHandling? Numbers { get; init; }

    private Contracts.Form Form => new(type, Property?.CustomConverter, Numbers);

    public StoredMember? Member(string name)
    {
        var found = Array.Find(Members, member => MemberRules.NameOf(member.Property!) == name);
        return found is not null && (found._hasOwnComparer ??= Initializers.HasOwnComparer(Contract, found.Property!))
            ? throw BucketException.Invalid($"cannot translate {name}: it has its own comparer")
            : found;
    }

    /// <summary>An element of a list, or a value of a dictionary whose equal keys have one text. Otherwise null.</summary>
    public StoredMember? Item(object? key) => (Kind, key) switch
    {
        (JsonTypeInfoKind.Enumerable, int position and >= 0) => ElementAt($"{position}"),
        (JsonTypeInfoKind.Dictionary, string name) => ElementAt(ExactConverters.EscapeKey(name)),
        (JsonTypeInfoKind.Dictionary, sbyte or byte or short or ushort or int or uint or long or ulong or Enum or Guid or bool or DateOnly)
            => ElementAt(TextOf(key)),
        _ => null,
    };

    /// <summary>The same place after a cast. Null unless its type lists that subclass.</summary>
    public StoredMember? As(Type subclass) => TypeMarker.In(Contract, subclass) is not { } marker ? null : new(subclass)
    {
        Parent = Parent, List = List, Name = Name, FormerName = FormerName, Property = Property, Key = Key, Numbers = Numbers,
        Cast = marker,
    };

    /// <summary>What the documents have in this place for those values.</summary>
    /// <param name="isWritten">Fail unless each value would come back.</param>
    public BsonArray Store(IEnumerable<object?> values, bool isWritten = false)
    {
        var stored = new BsonArray();
        foreach (object? value in values)
        {
            if (isWritten) CheckComesBack(value);
            stored.Add(StoreOne(value));
        }

        return stored;
    }

    public BsonValue StoreOne(object? value) => value switch
    {
        null when type == ValueType && type.IsValueType => BsonNull.Value,
        _ when IsTimeField => Parent!.StoreOne(value) is BsonDocument time ? time[Name] : BsonNull.Value,
        int number when ValueType == typeof(int) && !HasOtherForms => number,
        string text when type == typeof(string) && !HasOtherForms => ExactConverters.Whole(text),
        _ => Contracts.Store(Form, value),
    };

    /// <summary>Null if the value cannot be stored.</summary>
    public BsonValue? TryStore(object? value)
    {
        try
        {
            return value is null ? BsonNull.Value : StoreOne(value);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null; // The application's getter or converter refuses a blank object, in whichever way it likes.
        }
    }

    public object? Load(BsonValue stored) => Contracts.Load(Form, stored);

    /// <summary>What it would store after loading that value; null if it does not load.</summary>
    public BsonValue? TryReload(BsonValue stored)
    {
        try
        {
            return TryStore(Load(stored));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null; // The application's converter or setter refuses that value, in whichever way it likes.
        }
    }

    /// <summary>The stored form of the value with which it loads if its field is missing.</summary>
    public BsonValue Default() => Property is null || IsKey ? BsonNull.Value : Initializers.DefaultOf(this);

    /// <summary>The field that the serializer writes for a key that is no string.</summary>
    private static string TextOf(object key)
    {
        var entries = (IDictionary)Activator.CreateInstance(typeof(Dictionary<,>).MakeGenericType(key.GetType(), typeof(int)))!;
        entries.Add(key, 0);
        return Contracts.Serialize(entries, Contracts.Writing.GetTypeInfo(entries.GetType())).GetElement(0).Name;
    }

    private static bool IsPlain(string name) => name is not ("" or ['$', ..]) && !name.Contains('.');

    private static string Below(string path, string name) => !IsPlain(name)
        ? throw BucketException.Invalid($"a filter cannot name the field '{name}': it is empty, has a dot or begins with $")
        : path == "" ? name : $"{path}.{name}";

    private static bool IsNeverWritten(JsonPropertyInfo member) =>
        MemberRules.AttributeOf<JsonIgnoreAttribute>(member)?.Condition == JsonIgnoreCondition.WhenWriting;

    private StoredMember ElementAt(string name) =>
        new(Contract.ElementType!) { Numbers = Numbers, List = this, Parent = this, Name = name };

    private void CheckComesBack(object? value)
    {
        if (value is null) return;
        if (Comparers.UnusualIn(value).Any()) throw BucketException.Invalid($"{FullPath} would load without its comparer");
        if (Kind == JsonTypeInfoKind.Object) Contracts.Write(value, Contract);
        else if (Kind != JsonTypeInfoKind.None && ((value as IDictionary)?.Values ?? value as IEnumerable) is { } items)
            foreach (object? item in items) Element.CheckComesBack(Contract.ElementType!.IsInstanceOfType(item) ? item : null);
    }
}
