using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// Applies an update in the client, to an object as it loads. Its class must then take the result as it is.
/// Invariant: a field that the update does not name changes only if the document would otherwise not load as that result.
/// </summary>
internal sealed class ObjectUpdate(ObjectForm form, TypedUpdate steps, BsonDocument update)
{
    private readonly BsonDocument _conditions = new BucketQuery().And(steps.Conditions).Filter;

    private Filter CastChecks => field ??= new FilterParser().Parse(_conditions);

    private DocumentUpdate Change => field ??= new(update, default, steps.ElementsInClient()) { Takeovers = new(_conditions) };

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
            var result = Updated(document);
            if (ChangedByLoad(result) is [var path, ..]) throw LoadsOtherwise(path);
            return document == stored ? result : Patch(stored, document, result);
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            string names = string.Join(", ", steps.Changed.Select(member => member.Path));
            throw new BucketException(e.Error, $"the update of {names} fails in the document {id}: {e.Message}", e) { DocumentId = id };
        }
    }

    private static BucketException LoadsOtherwise(string path) =>
        BucketException.Invalid($"it would load with another value in {path[1..]}; load the object and use ReplaceAsync");

    private static IEnumerable<string> Differences(BsonDocument first, BsonDocument second) =>
        Contracts.Differences(first, second).Union(Contracts.Differences(second, first));

    private static BsonValue? At(BsonDocument document, string path) =>
        path.Split('.').Aggregate((BsonValue?)document, DocumentUpdate.Child);

    /// <summary>Copies a field, or the whole list in which it lies. It goes last, so that it wins the load against an old name.</summary>
    private static void Copy(BsonDocument source, BsonDocument target, string[] path)
    {
        var value = source.GetValue(path[0], null);
        if (path.Length > 1 && value is BsonDocument inner && target.GetValue(path[0], null) is BsonDocument own)
        {
            Copy(inner, own, path[1..]);
            return;
        }

        target.Remove(path[0]);
        if (value is not null) target.Add(path[0], value);
    }

    private BsonDocument Updated(BsonDocument document) => Change.Apply(steps.RemoveEqual(document.DeepClone().AsBsonDocument));

    /// <summary>The stored document, with no more changes than it needs to load as the result does.</summary>
    /// <param name="loaded">The stored document as it loads and is saved, from which the result was computed.</param>
    private BsonDocument Patch(BsonDocument stored, BsonDocument loaded, BsonDocument result)
    {
        var patched = TryUpdateAsStored(stored, result) ?? stored.DeepClone().AsBsonDocument;
        var wanted = Reload(result);
        var paths = Differences(wanted, Reload(patched)).ToList();
        if (paths is []) return patched;

        // An initializer may make a new value at each load.
        var varying = Differences(loaded, Reload(stored)).Except(Differences(loaded, result)).ToList();
        foreach (string path in paths.Except(varying)) Copy(result, patched, path[1..].Split('.'));
        return Differences(wanted, Reload(patched)).Except(varying).FirstOrDefault() is { } left ? throw LoadsOtherwise(left) : patched;
    }

    /// <summary>What the store would write, with the computed values of the result. Null if that fails or does not load.</summary>
    private BsonDocument? TryUpdateAsStored(BsonDocument stored, BsonDocument result)
    {
        try
        {
            var patched = Updated(stored);
            foreach (string path in update.GetValue("$set", new BsonDocument()).AsBsonDocument.Names)
                if (At(result, path) is { } value && At(patched, path) is not null) DocumentUpdate.Set(patched, new FieldPath(path), value);
            return TryReload(patched) is null ? null : patched;
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            return null; // The update needs a value that only the load makes.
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
