using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// A write of a batch sees those before it, and so must its <see cref="ResultCheck"/>. The store therefore runs the batch once without a
/// commit, and returns what each such write has matched.
/// </summary>
internal static class Rehearsal
{
    /// <summary>The matches of each checked write that follows another of its collection.</summary>
    public static async Task<Dictionary<int, List<byte[]>>> RunAsync(
        IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, CancellationToken cancellation)
    {
        var written = new HashSet<string?>();
        var matches = new Dictionary<int, List<byte[]>>();
        foreach (var (position, write) in writes.Index())
            if (!written.Add(write.Collection) && write.Check is not null) matches[position] = [];
        try
        {
            for (var unfinished = matches.Keys.ToHashSet(); unfinished.Count > 0;)
            {
                var replies = await StepsFor(writes, unfinished, matches).SendAsync(channel, cancellation).ConfigureAwait(false);
                foreach (var (position, reply) in replies.Where(step => step.Reply.Contains("found")))
                {
                    matches[position].AddRange(reply["found"].AsBsonArray.Select(found => RawBson.Encode(found.AsBsonDocument)));
                    if (!reply["more"].AsBoolean) unfinished.Remove(position);
                }
            }

            return matches;
        }
        catch (BucketException e) when (e.Error == BucketError.UnknownOutcome)
        {
            throw new BucketException(BucketError.Unavailable, $"the batch was not sent: {(e.InnerException ?? e).Message}", e);
        }
    }

    /// <summary>A reply has room for only so many documents. The next rehearsal skips those.</summary>
    private static TransactionSteps StepsFor(
        IReadOnlyList<CollectionWrite> writes, HashSet<int> unfinished, Dictionary<int, List<byte[]>> matches)
    {
        var steps = new TransactionSteps();
        int last = unfinished.Max();
        for (int position = 0; position <= last; position++)
        {
            if (unfinished.Contains(position))
                steps.Add(position, new(CollectionCommands.Rehearse, writes[position].Check!.MatchesAfter(matches[position].Count)));
            if (position < last) steps.Add(position, writes[position]);
        }

        return steps;
    }
}
