using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Loads each object under one mapping, and stores it under another.</summary>
internal sealed class Conversion(BucketTransaction transaction, TypedDocuments from, TypedDocuments to)
{
    /// <summary>The highest number in each id field. It may belong to an object that is not converted yet.</summary>
    private readonly Dictionary<IdMember, long> _highest = [];

    /// <param name="documents">Of the state before the transaction.</param>
    public void Run(IEnumerable<byte[]> documents, Func<BsonDocument, Type?> typeOf)
    {
        transaction.Writer.Initialize();
        transaction.Writer.Mapping = (byte)((byte)to.Mapping.Version | (to.Mapping.IsNative ? Mapping.NativeFlag : 0));
        foreach (byte[] bson in documents)
        {
            var stored = RawBson.Decode(bson);
            if (typeOf(stored) is not { } type) continue;
            if (from.Contracts.MapOf(type).Marker is { } marker && stored.Contains(marker.Name)) type = marker.Base;
            object value = from.Contracts.MapOf(type).Read(bson, out _);
            var map = to.Contracts.MapOf(value.GetType());
            var (id, document) = (stored[RawBson.IdName], map.Write(value, type));
            StoredTypes.Restore(document, stored);
            new UnknownFields(to.Contracts, isConversion: true).Collect(value, stored).Restore(value, document);
            var key = map.Id is { } member ? KeyOf(member, document, id) : id;
            if (map.Id is { IsGenerated: true, Name: not RawBson.IdName } own) IdMember.CheckSame(document.GetValue(own.Name, null), key);
            document.Remove(RawBson.IdName);
            document.InsertAt(0, new BsonElement(RawBson.IdName, key));
            transaction.Transform(BucketQuery.ById(id).Filter, _ => key == id ? document : null);
            if (key != id) transaction.Insert(document);
        }
    }

    /// <summary>An _id that the application has chosen stays. A generated one gives way to the object's id.</summary>
    private BsonValue KeyOf(IdMember member, BsonDocument document, BsonValue id)
    {
        var own = document.GetValue(member.Name, BsonNull.Value);
        if (!id.IsObjectId) return own.IsBsonBinaryData && BucketQuery.ById(own).OtherId == id ? own : id;
        if (!IdMember.IsUnset(own)) return $"{own}" == $"{id}" ? id : own;
        var key = member.NumberMax > 0
            ? to.Ids.Next(member.NumberMax, HighestOf(member))
            : member.Generate() is { IsObjectId: false } uuid ? uuid : id;
        if (member.FormOf(key) is { } form) document[member.Name] = form;
        return key;
    }

    private long HighestOf(IdMember member)
    {
        if (!_highest.TryGetValue(member, out long own)) _highest[member] = own = In(member.Name);
        return Math.Max(own, In(RawBson.IdName));

        long In(string field) => ObjectIds.HighestAsync(member.NumberMax, transaction.FindFirst, field).GetAwaiter().GetResult();
    }
}
