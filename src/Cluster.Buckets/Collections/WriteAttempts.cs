using Cluster.Buckets.Client;
using ClusterConnections;
using MongoDB.Bson;

namespace Cluster.Buckets.Collections;

/// <summary>
/// Commits writes as one transaction. The client first decides those that need it, and starts again if another writer was faster.
/// Invariant: a <see cref="Decision"/> commits only in the transaction in which its checks pass. A failed check changes nothing.
/// </summary>
/// <param name="isBatch">An error names the position of its write.</param>
internal sealed class WriteAttempts(IBucketChannel channel, IReadOnlyList<CollectionWrite> writes, bool isBatch)
{
    /// <summary>For equal attempts in a row. One that differs has seen another writer succeed, so it is repeated without limit.</summary>
    private const int EqualAttemptsMax = 100;

    private const int PauseMillisMax = 100;

    /// <summary>The write that is being decided.</summary>
    private int? _deciding;

    /// <summary>Returns the reply of each write.</summary>
    public async Task<BsonDocument[]> RunAsync(CancellationToken cancellation)
    {
        BsonArray? sent = null;
        int equalAttempts = 0;
        for (int attempt = 0; ; attempt++)
        {
            // Writers that have lost a race would otherwise meet again.
            int pause = Random.Shared.Next((int)Math.Min((long)attempt * attempt, PauseMillisMax));
            await Task.Delay(pause, cancellation).ConfigureAwait(false);
            try
            {
                var decisions = await DecideAsync(cancellation).ConfigureAwait(false);
                var steps = StepsOf(decisions);
                equalAttempts = steps.Commands.Equals(sent) ? equalAttempts + 1 : 1;
                sent = steps.Commands;
                BsonDocument[] replies = [.. decisions.Select(decision => decision.Reply ?? [])];
                foreach (var (position, reply) in await steps.SendAsync(channel, cancellation).ConfigureAwait(false))
                    replies[position] = decisions[position].Reply ?? reply;
                return replies;
            }
            catch (BucketException e) when (e.IsFinal && (_deciding ?? e.CommandIndex) is { } failed)
            {
                if (e.IsOutdated && equalAttempts < EqualAttemptsMax) continue;
                string message = isBatch ? FixedWording.InCommand(failed, writes[failed].Command, e.Message) : e.Message;
                if (_deciding is not null && writes.Take(failed).Any(earlier => earlier.Collection == writes[failed].Collection))
                    message += "; the client reads the documents as they are before the batch";
                throw new BucketException(e.Error, message, e)
                {
                    CommandIndex = isBatch ? failed : null, DocumentIndex = e.DocumentIndex, DocumentId = e.DocumentId,
                };
            }
        }
    }

    private static IEnumerable<CollectionWrite> ChecksOf(Decision decision, StepFailure failure) =>
        decision.Checks.Select(check => check with { Failure = failure });

    private async Task<List<Decision>> DecideAsync(CancellationToken cancellation)
    {
        var replaced = new ReplacedDocuments(writes);
        var decisions = new List<Decision>();
        foreach (var write in writes)
        {
            _deciding = decisions.Count;
            decisions.Add(
                write.Decided is { } own ? await own.DecideAsync(replaced, cancellation).ConfigureAwait(false) : new([], [write]));
        }

        _deciding = null;

        // Side by side, so that the writes of a batch share their reads.
        return [.. await Task.WhenAll(writes.Zip(decisions, GuardAsync)).ConfigureAwait(false)];

        async Task<Decision> GuardAsync(CollectionWrite write, Decision decision) => write.Strays?.Concerns(write) == true
            ? decision with { Steps = await write.Strays.GuardAsync(write, decision.Steps, cancellation).ConfigureAwait(false) }
            : decision;
    }

    /// <summary>
    /// All checks come first, where only another writer can fail them. A write that follows others of its collection is checked again
    /// in its place, because its decision has not seen them.
    /// </summary>
    private TransactionSteps StepsOf(List<Decision> decisions)
    {
        var steps = new TransactionSteps();
        foreach (var (position, decision) in decisions.Index()) steps.Add(position, ChecksOf(decision, StepFailure.Outdated));
        var writers = new HashSet<(string? Collection, ObjectForm? Form)>();
        foreach (var (position, decision) in decisions.Index())
        {
            var write = writes[position];
            bool follows = decision.Checks.Count > 0 && writers.Any(earlier =>
                earlier.Collection == write.Collection && (earlier.Form != write.Form || !decision.MayFollowOwnWrites));
            if (follows) steps.Add(position, ChecksOf(decision, StepFailure.ChangedInBatch));
            if (write.Guard is { } guard) steps.Add(position, guard);
            steps.Add(position, decision.Steps);
            writers.Add((write.Collection, write.Form));
        }

        return steps;
    }
}
