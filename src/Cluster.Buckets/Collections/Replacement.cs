using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>A replace or an upsert, which keeps the <see cref="UnknownMembers"/> of the stored document.</summary>
/// <param name="ifVersion">Null for an upsert.</param>
internal sealed class Replacement(CollectionHandle collection, BsonDocument written, string? ifVersion) : IDecidedWrite
{
    public BsonValue Id => written[RawBson.IdName];

    public async Task<Decision> DecideAsync(ReplacedDocuments replaced, CancellationToken cancellation)
    {
        if (await replaced.GetAsync(collection, Id, cancellation).ConfigureAwait(false) is not var (stored, version))
        {
            var isMissing = collection.Expecting(CollectionHandle.WithIds([Id]), 0);
            return new([isMissing], [StepOver(stored: null)]) { MayFollowOwnWrites = true };
        }

        // With another version than the caller's, the step fails with the conflict.
        bool conflicts = ifVersion is not (null or DocumentVersion.Any) && ifVersion != version;
        var step = conflicts ? Step(written) with { RenameRules = RenamedFields.RulesFor(collection.Form.Root, stored) } : StepOver(stored);
        var merged = step.Arguments["document"];
        bool keepsNothing = merged == written || merged == collection.Form.AsNew(written);
        return new([collection.Unchanged(Id, version)], [step]) { MayFollowOwnWrites = keepsNothing };
    }

    /// <summary>The step that puts the object in the place of that document. Null stands for none.</summary>
    public CollectionWrite StepOver(BsonDocument? stored)
    {
        if (stored is null) return Step(collection.Form.AsNew(written));
        var merged = collection.Form.Keep(stored, written);
        MovedObjects.Check(collection.Form, stored, written, merged);
        return Step(merged) with { RenameRules = RenamedFields.RulesFor(collection.Form.Root, stored) };
    }

    private CollectionWrite Step(BsonDocument document) => collection.ReplaceWhole(document, ifVersion);
}
