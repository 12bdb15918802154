using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>One write of a collection, which is sent alone or as a step of a batch.</summary>
/// <param name="Complete">Gets the reply after the commit, and gives new objects their numbers.</param>
internal sealed record CollectionWrite(string Command, BsonDocument Arguments, Action<BsonDocument>? Complete = null)
{
    /// <summary>
    /// For checks in a row that give the same update. One that gives another has seen a writer succeed, so it is repeated without limit.
    /// </summary>
    private const int EqualChecksMax = 100;

    /// <summary>A step just before it, which changes nothing and may fail the transaction.</summary>
    public CollectionWrite? Guard { get; init; }

    /// <summary>Runs before each attempt, and makes the update that is sent.</summary>
    public ResultCheck? Check { get; init; }

    /// <summary>What the texts of the writer's class stand for. A unique index may be from a class that stores numbers.</summary>
    public BsonDocument? TextRules { get; init; }

    public string? Collection => Arguments.GetValue(CollectionCommands.Argument, null)?.AsString;

    /// <summary>Commits all writes or none. Returns their replies.</summary>
    public static async Task<BsonDocument[]> CommitAsync(
        IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, CancellationToken cancellation)
    {
        var replies = await SendCheckedAsync(channel, writes, isBatch: true, cancellation).ConfigureAwait(false);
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
        Finish(Guard is null && Check is null
            ? await channel.WriteAsync(Command, WithRules(Arguments, AddRulesTo([])), cancellation).ConfigureAwait(false)
            : (await SendCheckedAsync(channel, [this], isBatch: false, cancellation).ConfigureAwait(false))[0]);

    /// <summary>The arguments of a write that first adds load rules, by collection, to the unique indexes.</summary>
    public static BsonDocument WithRules(BsonDocument arguments, BsonDocument rules) =>
        rules.ElementCount == 0 ? arguments : new BsonDocument(arguments.Elements).Add(LoadedKeys.Added, rules);

    /// <param name="rules">By collection.</param>
    public BsonDocument AddRulesTo(BsonDocument rules) => TextRules is { ElementCount: > 0 }
        ? rules.Set(Collection, rules.GetValue(Collection, new BsonDocument()).AsBsonDocument.Merge(TextRules))
        : rules;

    private static async Task<BsonDocument[]> SendCheckedAsync(
        IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, bool isBatch, CancellationToken cancellation)
    {
        BsonArray? sent = null;
        int equalChecks = 0;
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            int? checking = null;
            try
            {
                var rehearsed = await Rehearsal.RunAsync(channel, writes, cancellation).ConfigureAwait(false);
                var steps = new TransactionSteps();
                foreach (var (position, write) in writes.Index())
                {
                    checking = position;
                    var matches = rehearsed.TryGetValue(position, out var found)
                        ? found.ToAsyncEnumerable()
                        : write.Check?.ReadMatchesAsync(channel, cancellation);
                    bool widens = sent is not null;
                    steps.Add(position, matches is null ? write : await write.CheckedAsync(matches, widens).ConfigureAwait(false));
                }

                checking = null;
                equalChecks = steps.Commands.Equals(sent) ? equalChecks + 1 : 1;
                sent = steps.Commands;
                var replies = new BsonDocument[writes.Count];
                foreach (var step in await steps.SendAsync(channel, cancellation).ConfigureAwait(false))
                    replies[step.Position] = step.Reply;
                return replies;
            }
            catch (BucketException e) when (e.IsFinal && (checking ?? e.CommandIndex) is { } failed)
            {
                bool isOutdated = e.Message.Contains(ResultCheck.Outdated, StringComparison.Ordinal);
                if (isOutdated && checking is null && equalChecks < EqualChecksMax) continue;
                string message = isBatch ? $"command {failed + 1} ({writes[failed].Command}): {e.Message}" : e.Message;
                throw new BucketException(isOutdated ? BucketError.Conflict : e.Error, message, e)
                {
                    CommandIndex = isBatch ? failed : null, DocumentIndex = e.DocumentIndex, DocumentId = e.DocumentId,
                };
            }
        }
    }

    private async Task<CollectionWrite> CheckedAsync(IAsyncEnumerable<byte[]> matches, bool widens)
    {
        var update = await Check!.RunAsync(matches, widens).ConfigureAwait(false);
        return this with { Arguments = new BsonDocument(Arguments.Elements).Set("update", update) };
    }

    private BsonDocument Finish(BsonDocument reply) => Complete is null ? reply : AfterCommit(() =>
    {
        Complete(reply);
        return reply;
    });
}
