using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>One write of a collection, which is sent alone or as a step of a batch.</summary>
/// <param name="Complete">Gets the reply after the commit, and gives new objects their numbers.</param>
internal sealed record CollectionWrite(string Command, BsonDocument Arguments, Action<BsonDocument>? Complete = null)
{
    /// <summary>That of the writer's class.</summary>
    public ObjectForm? Form { get; init; }

    /// <summary>Adds guards to its steps before each attempt.</summary>
    public StrayKeys? Strays { get; init; }

    /// <summary>For a write by id: those that the application has given, in their present form.</summary>
    public IReadOnlyList<BsonValue>? GivenIds { get; init; }

    /// <summary>A step just before it, which changes nothing and may fail the transaction.</summary>
    public CollectionWrite? Guard { get; init; }

    /// <summary>Set for a step that only checks something.</summary>
    public StepFailure? Failure { get; init; }

    /// <summary>Runs before each attempt, and makes the steps that are sent in place of this one.</summary>
    public IDecidedWrite? Decided { get; init; }

    /// <inheritdoc cref="RenamedFields.RulesFor"/>
    public BsonDocument? RenameRules { get; init; }

    public string? Collection => Arguments.GetValue(CollectionCommands.Argument, null)?.AsString;

    /// <summary>Commits all writes or none. Returns their replies.</summary>
    public static async Task<BsonDocument[]> CommitAsync(
        IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, CancellationToken cancellation)
    {
        var replies = await new WriteAttempts(channel, writes, isBatch: true).RunAsync(cancellation).ConfigureAwait(false);
        foreach (var (write, reply) in writes.Zip(replies)) write.Finish(reply);
        return replies;
    }

    /// <summary>Runs what follows a commit. Its failure must not look like a refusal, after which a program may write again.</summary>
    public static T AfterCommit<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            string message = $"the write was committed, but its result cannot be returned: {e.Message}";
            throw new BucketException(BucketError.UnknownOutcome, message, e) { DocumentId = (e as BucketException)?.DocumentId };
        }
    }

    public async Task<BsonDocument> RunAsync(IBucketChannel channel, CancellationToken cancellation) =>
        Finish(Guard is null && Decided is null && Strays?.Concerns(this) != true
            ? await channel.WriteAsync(Command, WithRules(Arguments, AddRulesTo([])), cancellation).ConfigureAwait(false)
            : (await new WriteAttempts(channel, [this], isBatch: false).RunAsync(cancellation).ConfigureAwait(false))[0]);

    /// <summary>The arguments of a write that first adds load rules, by collection, to the unique indexes.</summary>
    public static BsonDocument WithRules(BsonDocument arguments, BsonDocument rules) =>
        rules.ElementCount == 0 ? arguments : new BsonDocument(arguments.Elements).Add(LoadedKeys.Added, rules);

    /// <param name="rules">By collection.</param>
    public BsonDocument AddRulesTo(BsonDocument rules)
    {
        foreach (var own in (ReadOnlySpan<BsonDocument?>)[Form?.TextRules, RenameRules])
            if (own?.ElementCount > 0) rules[Collection] = rules.GetValue(Collection, new BsonDocument()).AsBsonDocument.Merge(own);
        return rules;
    }

    private BsonDocument Finish(BsonDocument reply) => Complete is null ? reply : AfterCommit(() =>
    {
        Complete(reply);
        return reply;
    });
}
