using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>A replace or an upsert, which keeps the <see cref="UnknownMembers"/> of the stored document.</summary>
/// <param name="ifVersion">Null for an upsert.</param>
internal sealed class Replacement(CollectionHandle collection, BsonDocument written, string? ifVersion) : IDecidedWrite
{
    public BsonValue Id => written[RawBson.IdName];

    /// <summary>It keeps the members that were stored before its batch, whatever the same class has written in it.</summary>
    public bool MayFollowOwnWrites { get; init; }

    public async Task<Decision> DecideAsync(ReplacedDocuments replaced, CancellationToken cancellation)
    {
        if (await replaced.GetAsync(collection, Id, cancellation).ConfigureAwait(false) is not var (stored, version))
        {
            var isMissing = collection.Expecting(CollectionHandle.WithIds([Id]), 0);
            return new([isMissing], [Step(collection.Form.AsNew(written))]) { MayFollowOwnWrites = true };
        }

        // With another version than the caller's, the step fails with the conflict.
        bool conflicts = ifVersion is not (null or DocumentVersion.Any) && ifVersion != version;
        var merged = conflicts ? written : collection.Form.Keep(stored, written);
        if (!conflicts) MovedObjects.Check(collection.Form, stored, written, merged);
        bool keepsNothing = merged == written || merged == collection.Form.AsNew(written);
        var step = Step(merged) with { RenameRules = RenamedFields.RulesFor(collection.Form.Root, stored) };
        return new([collection.Unchanged(Id, version)], [step]) { MayFollowOwnWrites = keepsNothing || MayFollowOwnWrites };
    }

    private CollectionWrite Step(BsonDocument document) => collection.ReplaceWhole(document, ifVersion);
}
