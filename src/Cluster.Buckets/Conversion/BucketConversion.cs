using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Cluster.Buckets.Client;
using Cluster.Buckets.Collections;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Conversion;

/// <summary>
/// Copies the documents of a bucket into staged collections, which no reader sees. One last write publishes those and removes the old
/// documents, unless these have changed. A crash before it leaves the bucket's documents as they were, beside staged collections that the
/// next conversion removes.
/// </summary>
/// <param name="status">The bucket's, before its documents are read.</param>
internal sealed class BucketConversion(
    IBucketChannel channel, BucketStatus status, JsonSerializerOptions? json, Func<BsonDocument, Type> typeOf,
    Func<Type, CollectionHandle> collectionOf)
{
    private const int BytesPerStep = 2 << 20;

    private readonly ObjectLoader _old = new(json ?? JsonSerializerOptions.Web);
    private readonly string _prefix = $"{CollectionList.StagedMark}{Guid.NewGuid():N}";
    private readonly Dictionary<Type, Target> _targets = [];
    private int _waitingBytes;

    public async Task RunAsync(CancellationToken cancellation)
    {
        if (status.Indexes.FirstOrDefault(index => index.ExpireAfterSeconds is not null) is { } expiring)
            throw BucketException.Invalid($"documents expire by {expiring.Fields}, but a collection has no expiry; end it first");
        try
        {
            // Numbers are generated last, so that none takes the id of a later document.
            if (await CopyAsync(withIds: true, cancellation).ConfigureAwait(false) > 0)
                await CopyAsync(withIds: false, cancellation).ConfigureAwait(false);
            if (status.Documents == 0) TargetOf(typeOf([]) ?? throw BucketException.Invalid("the indexes of the bucket need a type"));
            var indexes = _targets.Values.SelectMany(IndexesOf).ToList();
            if (status.Indexes.Skip(1).FirstOrDefault(old => old.Unique && !indexes.Exists(own => own.Fields == old.Fields)) is { } lost)
                throw BucketException.Invalid($"no converted class has the members of the unique index {lost.Fields}; drop it first");
            foreach (var index in indexes) await index.Write.RunAsync(channel, cancellation).ConfigureAwait(false);
            var staged = _targets.Values.Where(target => target.Count > 0 || indexes.Count > 0);
            var counts = new BsonDocument(staged.Select(target => new BsonElement(target.Name, target.Count)));
            await EndAsync(new() { ["after"] = status.LastChange, ["counts"] = counts }, cancellation).ConfigureAwait(false);
        }
        catch (Exception) when (_targets.Count > 0)
        {
            // If this fails too, the first error is the one to report, and the next conversion removes what is left.
            await EndAsync([], CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>The place of a field of an old index in a type; null if the type has no such member.</summary>
    /// <param name="old">How that owner was stored; null if a converter wrote it.</param>
    private StoredMember? PlaceOf(StoredMember owner, JsonTypeInfo? old, string[] names)
    {
        if (names is not [var name, .. var rest]) return Places.Indexed(owner);
        if (old is { ElementType: { } element } && old.Kind == owner.Kind)
        {
            return old.Kind == JsonTypeInfoKind.Enumerable
                ? PlaceOf(owner.Element, _old.ContractOf(element), names)
                : PlaceOf(owner.Item(name)!, _old.ContractOf(element), rest);
        }

        if (old is not { Kind: JsonTypeInfoKind.Object } || _old.MemberOf(old, name) is not { } before) return null;
        var after = owner.Members.FirstOrDefault(member => MemberRules.NameOf(member.Property!) == MemberRules.NameOf(before));
        return after is null ? null : PlaceOf(after, before.CustomConverter is null ? _old.ContractOf(before.PropertyType) : null, rest);
    }

    /// <summary>Copies the fields that the classes lack from an old document to the one that was written for its object.</summary>
    private static void KeepUnknown(Type declared, BsonValue stored, BsonValue written)
    {
        var type = Contracts.ContractOf(declared, written);
        if (stored is BsonArray old && written is BsonArray items && type.ElementType is not null)
            foreach (var (before, after) in old.Zip(items)) KeepUnknown(type.ElementType, before, after);
        if (stored is not BsonDocument source || written is not BsonDocument target || source.Contains("$ref")) return;
        foreach (var field in target)
        {
            var member = type.Properties.FirstOrDefault(own => own.Name == field.Name && own.CustomConverter is null);
            if ((type.ElementType ?? member?.PropertyType) is { } part && source.TryGetValue(field.Name, out var before))
                KeepUnknown(part, before, field.Value);
        }

        if (type.Kind == JsonTypeInfoKind.Object && !type.Properties.Any(member => member.IsExtensionData))
            AddFields(target, source, name => type.Properties.All(member => member.Name != name));
    }

    /// <summary>Adds stored fields to the target, which then has the stored order.</summary>
    private static void AddFields(BsonDocument target, BsonDocument stored, Func<string, bool> isKept)
    {
        if (!stored.Names.Any(isKept)) return;
        var merged = new BsonDocument(
            from field in stored
            where target.Contains(field.Name) || isKept(field.Name)
            select new BsonElement(field.Name, target.GetValue(field.Name, null) ?? field.Value.DeepClone())).Merge(target);
        target.Clear();
        target.AddRange(merged);
    }

    private Task EndAsync(BsonDocument arguments, CancellationToken cancellation) =>
        CollectionWrite.CommitAsync(channel, [new(CollectionCommands.EndConversion, arguments.Add("prefix", _prefix))], cancellation);

    /// <summary>Copies the documents that have an id, or those that get a number. Returns how many it has left out.</summary>
    private async Task<long> CopyAsync(bool withIds, CancellationToken cancellation)
    {
        long leftOut = 0;
        await foreach (byte[] bson in channel.ReadAsync("find", [], cancellation).ConfigureAwait(false))
        {
            var (target, document) = Convert(bson);
            if (document.Contains(RawBson.IdName) != withIds)
            {
                leftOut++;
                continue;
            }

            target.Waiting.Add(document);
            _waitingBytes += bson.Length;
            if (_waitingBytes >= BytesPerStep) await SendAsync(cancellation).ConfigureAwait(false);
        }

        await SendAsync(cancellation).ConfigureAwait(false);
        return leftOut;
    }

    private async Task SendAsync(CancellationToken cancellation)
    {
        foreach (var target in _targets.Values.Where(target => target.Waiting.Count > 0))
        {
            var arguments = new BsonDocument("documents", new BsonArray(target.Waiting)).Add("idMax", target.Staged.Form.Key?.NumberMax);
            await target.Staged.Write("insert", arguments).RunAsync(channel, cancellation).ConfigureAwait(false);
            target.Count += target.Waiting.Count;
            target.Waiting.Clear();
        }

        _waitingBytes = 0;
    }

    private Target TargetOf(Type type) =>
        _targets.TryGetValue(type, out var target) ? target : _targets[type] = new Target(collectionOf(type), _prefix);

    private (Target Target, BsonDocument Document) Convert(byte[] bson)
    {
        var stored = RawBson.Decode(bson);
        var oldId = stored[RawBson.IdName];
        var type = typeOf(RawBson.Decode(bson)) ?? throw BucketException.Invalid($"the document {oldId} needs a type");
        var target = TargetOf(type);
        var form = target.Staged.Form;
        object value = ObjectForm.Checked(
            () => $"the document {oldId} does not load as a {type.Name}", () => _old.LoadObject(type, stored));
        var id = IdOf(form, value, oldId);
        var document = form.Write(value);
        KeepUnknown(form.Root.Type, stored, document);
        document.Remove(RawBson.IdName);
        if (id is not null) document.InsertAt(0, new BsonElement(RawBson.IdName, id));
        return (target, document);
    }

    /// <summary>The object's id replaces a generated _id. One that the application has chosen stays. Null asks for a number.</summary>
    private BsonValue? IdOf(ObjectForm form, object value, BsonValue oldId)
    {
        if (form.Key is not { } key) return oldId;
        if (!key.IsUnset(value))
        {
            var own = form.StoreId(key.Get(value)!);
            if (oldId.IsObjectId || own.Equals(Retyped(form, oldId))) return own;
            throw BucketException.Invalid($"an object has the id {own}, but the _id {oldId}; a collection keeps only one");
        }

        if (!oldId.IsObjectId || key.Type == typeof(string) || key.Type == typeof(ObjectId)) return Retyped(form, oldId);
        if (key.NumberMax is not null) return null;
        return form.StoreId(key.Generate() ?? throw BucketException.Invalid($"the document {oldId} has no id of its type"));
    }

    /// <summary>An old _id in the form of the id member, such as the text of an ObjectId.</summary>
    private BsonValue Retyped(ObjectForm form, BsonValue oldId) => form.StoreId(ObjectForm.Checked(
        () => $"the id {oldId} does not load", () => _old.LoadValue(form.Key!.Type, form.Key.Property.CustomConverter, oldId)!));

    /// <summary>A collection gets each index of the bucket whose fields are all members of its type.</summary>
    private IEnumerable<(string Fields, CollectionWrite Write)> IndexesOf(Target target)
    {
        var root = target.Staged.Form.Root;
        foreach (var index in status.Indexes.Where(index => index.Fields != RawBson.IdName))
        {
            var fields = OrderedField.ReadList(index.Fields).Select(field => field.Path.Text == RawBson.IdName ? $"{field}"
                : PlaceOf(root, _old.ContractOf(root.Type), field.Path.Names) is { } place
                    ? (field.IsDescending ? "-" : "") + place.FullPath
                    : null).ToList();
            if (fields.Contains(null)) continue;
            var arguments = new BsonDocument { ["fields"] = string.Join(',', fields), ["unique"] = index.Unique };
            yield return (index.Fields, target.Staged.Write("index", arguments));
        }
    }

    private sealed class Target(CollectionHandle collection, string prefix)
    {
        public string Name => collection.Name;

        public CollectionHandle Staged { get; } = collection with { Name = prefix + collection.Name, Strays = null };

        public List<BsonDocument> Waiting { get; } = [];

        public long Count { get; set; }
    }
}
