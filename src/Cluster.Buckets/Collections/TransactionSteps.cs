using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>One request with the writes of a batch. A write may take several steps.</summary>
internal sealed class TransactionSteps
{
    private readonly List<(int Position, CollectionWrite Step)> _steps = [];
    private readonly BsonDocument _addedRules = [];

    public BsonArray Commands { get; } = [];

    /// <param name="position">That of the write in its batch.</param>
    public void Add(int position, params IEnumerable<CollectionWrite> steps)
    {
        foreach (var step in steps)
        {
            _steps.Add((position, step));
            Commands.Add(new BsonDocument(step.Arguments.Elements).Add("command", step.Command));
            step.AddRulesTo(_addedRules);
        }
    }

    /// <summary>Returns the reply of each step. The CommandIndex of a refusal is the position of the write.</summary>
    public async Task<List<(int Position, BsonDocument Reply)>> SendAsync(IBucketChannel channel, CancellationToken cancellation)
    {
        try
        {
            var arguments = CollectionWrite.WithRules(new("commands", Commands), _addedRules);
            var reply = await channel.WriteAsync("transaction", arguments, cancellation).ConfigureAwait(false);
            return [.. _steps.Select(own => own.Position).Zip(reply["results"].AsBsonArray.Cast<BsonDocument>())];
        }
        catch (BucketException e) when (e.IsFinal && e.CommandIndex is { } index)
        {
            var (position, step) = _steps[index];
            var (error, message) = step.Failure ?? new(e.Error, e.Cause);
            throw new BucketException(error, message, e)
            {
                CommandIndex = position, DocumentIndex = e.DocumentIndex, DocumentId = e.DocumentId,
                IsOutdated = step.Failure == StepFailure.Outdated,
            };
        }
    }
}

/// <summary>What the failure of a step means that only checks something.</summary>
internal sealed record StepFailure(BucketError Error, string Message)
{
    public static readonly StepFailure Outdated = new(BucketError.Conflict, "other writers keep changing the documents of the write");

    public static readonly StepFailure ChangedInBatch = new(
        BucketError.InvalidInput,
        "the client must read the documents of this write, but an earlier write of the batch changes them; commit that one first");
}
