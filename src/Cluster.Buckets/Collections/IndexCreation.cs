using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>Builds an index unless it exists. A unique one compares stored values, so those must stand for the loaded ones.</summary>
internal sealed class IndexCreation(CollectionHandle collection, TypedIndex index, CancellationToken cancellation)
{
    /// <summary>Returns whether it was built.</summary>
    public async Task<bool> RunAsync(bool isUnique)
    {
        if (isUnique && index.WithOwnEquality is { } place)
        {
            throw BucketException.Invalid(
                $"a unique index compares the stored values of {place.FullPath}, but its type has its own equality; "
                + "index a plain member with the form that you mean, or the OriginalString of a Uri");
        }

        await CheckFormsAsync().ConfigureAwait(false);
        var arguments = new BsonDocument("fields", index.Name).Add("unique", isUnique).Add(CollectionCommands.Argument, collection.Name);
        arguments.Add(IndexDefinition.Argument, index.Definition, index.Definition is not null);
        if (isUnique)
        {
            foreach (var member in index.Members.Where(PlainMembers.MayChangeKeys)) await CheckKeysAsync(member).ConfigureAwait(false);
            var rules = await ReadLoadRulesAsync().ConfigureAwait(false);
            arguments.Add(LoadedKeys.Argument, rules, rules.ElementCount > 0);
        }

        var reply = await collection.Channel.WriteAsync("index", arguments, cancellation).ConfigureAwait(false);
        collection.Strays?.ForgetIndexes();
        return reply["created"].AsBoolean;
    }

    private static BucketException Stray(StoredMember member, RawValue id)
    {
        string message = $"the document {JsonText.Of(id)} loads with another {member.FullPath} than it stores, so a unique index "
            + "would accept its duplicate; load and save the older objects first";
        return new BucketException(BucketError.InvalidInput, message) { DocumentId = RawBson.Decode(id) };
    }

    /// <summary>Each start calls this, so an index that exists reads nothing. Its <see cref="FormCounts"/> take over.</summary>
    private async Task CheckFormsAsync()
    {
        BsonDocument[] checks = [.. index.Members.Where(member => !member.IsKey).Select(member => member.FormCheckInAnySpelling)];
        if (Array.TrueForAll(checks, check => check.ElementCount == 0)) return;
        if (await collection.ReadStatusAsync(cancellation).ConfigureAwait(false) is not { } status) return;
        if (status.Indexes.Any(other => other.Fields == index.Name)) return;
        await collection.ReadOneAsync("count", CommandArguments.Query(new BucketQuery().And(checks)), cancellation).ConfigureAwait(false);
    }

    /// <summary>A write stores what its object loads as. An older document may store another value, which no new key equals.</summary>
    private async Task CheckKeysAsync(StoredMember member)
    {
        var start = (await collection.ReadStatusAsync(cancellation).ConfigureAwait(false))?.ChangeCursor ?? default;
        var strays = new StrayDocuments(collection, member);
        BucketQuery[] queries = [new()];
        if (PlainMembers.IsPlain(member))
        {
            // The older form of a typed id has another BSON type, so it is first or last in the order. An older text is in
            // the oldest document.
            var present = new BucketQuery(MemberConditions.On(member.FullPath, new("$ne", BsonNull.Value))) { Limit = 1 };
            queries = [present with { Sort = member.FullPath }, present with { Sort = $"-{member.FullPath}" }, new() { Limit = 1 }];
        }

        foreach (var query in queries)
        {
            await foreach (byte[] bson in collection.ReadAsync("find", CommandArguments.Query(query), cancellation).ConfigureAwait(false))
                if (strays.LoadedKeysOf(bson) is not null) throw Stray(member, RawBson.IdOf(bson));
        }

        if (PlainMembers.HasCodeThatChangesKeys(member)) collection.Strays?.NoteChecked(member, start);
    }

    private async Task<BsonDocument> ReadLoadRulesAsync()
    {
        var renamed = new List<StoredMember>();
        foreach (var step in index.Members.SelectMany(member => member.FullSteps))
        {
            if (LoadRules.HasOtherSpelling(step) is not { } filter) continue;
            var query = new BsonDocument { ["filter"] = filter, ["limit"] = 1 };
            if (await collection.ReadOneAsync("find", query, cancellation).ConfigureAwait(false) is not null) renamed.Add(step);
        }

        return LoadRules.Of(index.Members, renamed);
    }
}
