using System.Text.Json;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>Loads objects under one mapping, and writes them under the newest. Converting a document again changes nothing.</summary>
internal sealed class Conversion(
    JsonSerializerOptions? json, Mapping old, bool nativeValues, Func<BsonDocument, Type?> typeOf, FindFirst find)
{
    /// <summary>Version2 loads whatever any release has stored.</summary>
    private readonly Contracts _from = new(json ?? JsonSerializerOptions.Web, new(BucketMapping.Version2, old.IsNative));

    private readonly HashSet<IdMember> _counted = [];

    /// <summary>The last generated number that both an int and a long can have.</summary>
    private int _lastSmall;

    public TypedDocuments Target { get; } = new(json, () => new(Mapping.Newest, nativeValues || old.IsNative));

    public static void Store(BucketTransaction transaction, BsonValue oldId, BsonDocument converted)
    {
        bool keepsId = converted.GetValue(RawBson.IdName, null) == oldId;
        transaction.Transform(BucketQuery.ById(oldId).Filter, _ => keepsId ? converted : null);
        if (!keepsId) transaction.Insert(converted);
    }

    public async Task<BsonDocument> OfAsync(byte[] bson)
    {
        var stored = RawBson.Decode(bson);
        if (typeOf(stored) is not { } type) return stored;
        if (_from.MapOf(type).Marker is { } marker && stored.Contains(marker.Name)) type = marker.Base;
        object value = _from.MapOf(type).Read(bson, out _);
        var map = Target.Contracts.MapOf(value.GetType());
        var (id, document) = (stored[RawBson.IdName], map.Write(value, type));
        StoredTypes.Restore(document, stored);
        new UnknownFields(Target.Contracts, isConversion: true).Collect(value, stored).Restore(value, document);
        var key = map.Id is { } member ? await KeyOfAsync(member, document, id).ConfigureAwait(false) : id;
        if (map.Id is { IsGenerated: true, Name: not RawBson.IdName } own) IdMember.CheckSame(document.GetValue(own.Name, null), key);
        document.Remove(RawBson.IdName);
        document.InsertAt(0, new BsonElement(RawBson.IdName, key));
        return document;
    }

    /// <summary>An _id that the application has chosen stays. A generated one gives way to the object's id.</summary>
    private async Task<BsonValue> KeyOfAsync(IdMember member, BsonDocument document, BsonValue id)
    {
        var own = document.GetValue(member.Name, BsonNull.Value);
        if (!id.IsObjectId) return own.IsBsonBinaryData && BucketQuery.ById(own).OtherId == id ? own : id;
        if (!IdMember.IsUnset(own)) return $"{own}" == $"{id}" ? id : own;
        var key = member.NumberMax > 0
            ? await NextAsync(member).ConfigureAwait(false)
            : member.Generate() is { IsObjectId: false } uuid ? uuid : id;
        if (member.FormOf(key) is { } form) document[member.Name] = form;
        return key;
    }

    /// <summary>The highest number may be in the id field of an object that is not converted yet.</summary>
    private async Task<BsonValue> NextAsync(IdMember member)
    {
        long highest = _lastSmall;
        foreach (string field in _counted.Add(member) ? [member.Name, RawBson.IdName] : Array.Empty<string>())
            highest = Math.Max(highest, await ObjectIds.HighestAsync(member.NumberMax, find, field).ConfigureAwait(false));
        var next = Target.Ids.Next(member.NumberMax, highest);
        if (next.IsInt32) _lastSmall = next.AsInt32;
        return next;
    }
}
