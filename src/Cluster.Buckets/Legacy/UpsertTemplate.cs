using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>What an upsert needs to insert a whole object without having its class (docs/formats/bucket-computation.md).</summary>
internal sealed class UpsertTemplate(BsonDocument template)
{
    public const string Operator = "$new";

    public static BsonDocument Of(ClassMap map)
    {
        BsonDocument fields = [], required = [], result = new() { ["fields"] = fields, ["required"] = required };
        if (map.Marker is { Own: { } kind } marker) fields[marker.Name] = kind;
        else if (map.Type.IsAbstract && map.Root.Contract.PolymorphismOptions is { } kinds)
            required[kinds.TypeDiscriminatorPropertyName] = true;
        var blank = StoredMember.Blank(map.Root.Contract);
        foreach (var member in map.Root.Members.Where(member => !member.IsComputed))
        {
            var value = member.InitialValue(blank);
            if (member.Id is { IsGenerated: true } id)
            {
                result["id"] = id.Name;
                if (!IdMember.IsUnset(value)) result["key"] = value;
                else if (id.NumberMax > 0) result["numberMax"] = id.NumberMax;
                else result.Add("key", id.Generate()).Add("own", id.FormOf(result["key"]));
            }
            else if (member.Property!.IsRequired || (value is null && member.Property.AssociatedParameter is { HasDefaultValue: false }))
                required[member.Name] = true;
            else if (member.Id is null && value is not null && (member.IsAlwaysStored || !value.IsBsonNull)) fields[member.Name] = value;
        }

        return result;
    }

    /// <summary>Without the nulls, so that the update can reach into those members.</summary>
    public BsonDocument Begin() => new(Part("fields").Where(field => !field.Value.IsBsonNull).Select(field => field.DeepClone()));

    public void Finish(BsonDocument document, Func<long, BsonValue> nextNumber)
    {
        if (Part("required").Names.FirstOrDefault(name => !document.Contains(name)) is { } missing)
            throw BucketException.Invalid($"the upsert would insert an object that cannot be loaded without {missing}");
        document.Merge(new(Part("fields").Where(field => field.Value.IsBsonNull)));
        if (template.GetValue("id", null) is not BsonString { Value: var member }) return;
        var (key, own) = (document.GetValue(RawBson.IdName, null), document.GetValue(member, null));
        if (key is not null)
        {
            if (member != RawBson.IdName) IdMember.CheckUpsert(key);
            IdMember.CheckSame(own, key);
            return;
        }

        if (IdMember.IsUnset(key = own))
        {
            key = template.GetValue("numberMax", null) is { } max and (BsonInt32 or BsonInt64)
                ? nextNumber(max.ToInt64())
                : template.GetValue("key", ObjectId.GenerateNewId());
            document[member] = template.GetValue("own", key);
        }

        document[RawBson.IdName] = key;
    }

    private BsonDocument Part(string name) => JsonInput.AsDocument(template.GetValue(name, new BsonDocument()), name);
}
