using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Applies an update in the client, to an object as it loads. Its class must then take the result as it is.</summary>
internal sealed class ObjectUpdate(ObjectForm form, TypedUpdate steps, BsonDocument update)
{
    private readonly BsonDocument _conditions = new BucketQuery().And(steps.Conditions).Filter;

    private Filter CastChecks => field ??= new FilterParser().Parse(_conditions);

    private DocumentUpdate Change => field ??= new(update, default) { Takeovers = new(_conditions) };

    /// <summary>Returns the document to store.</summary>
    public BsonDocument Apply(BsonDocument stored, bool isFirst)
    {
        if (!isFirst && steps.RandomRefusal is { } reason) throw BucketException.Invalid(reason);
        var id = stored[RawBson.IdName];
        try
        {
            // A document that does not load stays as it is, because the update may mend it.
            var document = TryReload(stored) ?? stored;
            CastChecks.Matches(document);
            var result = Change.Apply(steps.RemoveEqual(document.DeepClone().AsBsonDocument));
            return ChangedByLoad(result) is [var path, ..]
                ? throw BucketException.Invalid($"it would load with another value in {path[1..]}; load the object and use ReplaceAsync")
                : result;
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            string names = string.Join(", ", steps.Changed.Select(member => member.Path));
            throw new BucketException(e.Error, $"the update of {names} fails in the document {id}: {e.Message}", e) { DocumentId = id };
        }
    }

    private BsonDocument Reload(BsonDocument document) => Saved(form.Read(RawBson.Encode(document)), document);

    private BsonDocument Saved(object value, BsonDocument stored) => form.Keep(stored, form.Serialize(value));

    /// <summary>Null if the document does not load.</summary>
    private BsonDocument? TryReload(BsonDocument document)
    {
        object value;
        try
        {
            value = form.Read(RawBson.Encode(document));
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            return null;
        }

        return Saved(value, document);
    }

    private List<string> ChangedByLoad(BsonDocument document)
    {
        var loaded = Reload(document);
        StoredTypes.Restore(loaded, document);
        // A set may load its elements in another order.
        return
        [
            .. Contracts.Differences(document, loaded)
                .Where(path => !steps.Changed.Any(member => member.IsSet && path.EndsWith($".{member.Name}", StringComparison.Ordinal))),
        ];
    }
}
