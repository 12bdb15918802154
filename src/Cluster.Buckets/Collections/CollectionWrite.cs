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
            ? await channel.WriteAsync(Command, Arguments, cancellation).ConfigureAwait(false)
            : (await SendCheckedAsync(channel, [this], isBatch: false, cancellation).ConfigureAwait(false))[0]);

    private static async Task<BsonDocument[]> SendCheckedAsync(
        IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, bool isBatch, CancellationToken cancellation)
    {
        BsonArray? sent = null;
        int equalChecks = 0;
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            using var rehearsal = new Rehearsal(channel, writes);
            var steps = new List<(int Write, CollectionWrite Step)>();
            int position = 0;
            try
            {
                for (; position < writes.Count; position++)
                {
                    var write = writes[position];
                    if (write.Guard is { } guard) steps.Add((position, guard));
                    if (write.Check is { } check)
                    {
                        var source = await rehearsal.StateBeforeAsync(position, cancellation).ConfigureAwait(false);
                        var update = await check.RunAsync(source, widens: sent is not null, cancellation).ConfigureAwait(false);
                        write = write with { Arguments = new BsonDocument(write.Arguments.Elements).Set("update", update) };
                    }

                    steps.Add((position, write));
                }

                BsonArray commands = [.. steps.Select(own => own.Step.AsStep())];
                equalChecks = commands.Equals(sent) ? equalChecks + 1 : 1;
                sent = commands;
                var reply = await channel.WriteAsync("transaction", new("commands", commands), cancellation).ConfigureAwait(false);
                var replies = new BsonDocument[writes.Count];
                foreach (var (step, result) in steps.Zip(reply["results"].AsBsonArray)) replies[step.Write] = result.AsBsonDocument;
                return replies;
            }
            catch (BucketException e) when (e.IsFinal && (position < writes.Count || e.CommandIndex is not null))
            {
                bool isOutdated = e.Message.Contains(ResultCheck.Outdated, StringComparison.Ordinal);
                if (isOutdated && e.CommandIndex is not null && equalChecks < EqualChecksMax) continue;
                position = position < writes.Count ? rehearsal.Failed ?? position : steps[e.CommandIndex!.Value].Write;
                string reason = e.CommandIndex is null ? e.Message : e.Message.Split("): ", 2)[^1];
                string message = isBatch ? $"command {position + 1} ({writes[position].Command}): {reason}" : reason;
                throw new BucketException(isOutdated ? BucketError.Conflict : e.Error, message, e)
                {
                    CommandIndex = isBatch ? position : null, DocumentIndex = e.DocumentIndex, DocumentId = e.DocumentId,
                };
            }
        }
    }

    private BsonDocument AsStep() => new BsonDocument(Arguments.Elements).Add("command", Command);

    private BsonDocument Finish(BsonDocument reply) => Complete is null ? reply : AfterCommit(() =>
    {
        Complete(reply);
        return reply;
    });
}
