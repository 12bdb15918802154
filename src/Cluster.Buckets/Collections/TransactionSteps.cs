using Cluster.Buckets.Client;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>One request with the writes of a batch. A write may take several steps.</summary>
internal sealed class TransactionSteps
{
    /// <summary>For each step: the position of its write.</summary>
    private readonly List<int> _positions = [];
    private readonly BsonDocument _addedRules = [];

    public BsonArray Commands { get; } = [];

    public void Add(int position, CollectionWrite write)
    {
        if (write.Guard is { } guard) Add(position, guard);
        _positions.Add(position);
        Commands.Add(new BsonDocument(write.Arguments.Elements).Add("command", write.Command));
        write.AddRulesTo(_addedRules);
    }

    /// <summary>Returns the reply of each step. The CommandIndex of a refusal is the position of the write.</summary>
    public async Task<List<(int Position, BsonDocument Reply)>> SendAsync(IBucketChannel channel, CancellationToken cancellation)
    {
        try
        {
            var arguments = CollectionWrite.WithRules(new("commands", Commands), _addedRules);
            var reply = await channel.WriteAsync("transaction", arguments, cancellation).ConfigureAwait(false);
            return [.. _positions.Zip(reply["results"].AsBsonArray.Cast<BsonDocument>())];
        }
        catch (BucketException e) when (e.IsFinal && e.CommandIndex is { } step)
        {
            throw new BucketException(e.Error, e.Message.Split("): ", 2)[^1], e)
            {
                CommandIndex = _positions[step], DocumentIndex = e.DocumentIndex, DocumentId = e.DocumentId,
            };
        }
    }
}
