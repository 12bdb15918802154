using Cluster.Platform.Threading;

namespace Cluster.Buckets.Writes;

/// <summary>
/// Lets waiting writes share a commit (docs/design/buckets.md). Thread-safe. Callers bound it: each waits for its write.
/// Invariants:
///   I1 a write's reply or refusal is released only after its group has committed, because it may rest on the writes before it;
///   I2 a group has only writes that were waiting before <paramref name="inTurn"/> was called for it.
/// </summary>
/// <param name="inTurn">Runs its argument on the bucket, and may block. It may run it again after a failure that committed nothing.</param>
/// <param name="patience">How long a write waits to begin.</param>
/// <param name="firstPatience">The same for a write that finds no other. Null leaves the limit to the turn.</param>
internal sealed class WriteQueue(Action<Action<Bucket>> inTurn, TimeSpan patience, TimeSpan? firstPatience = null)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<Waiter> _waiting = [];
    private long _lastTicket;
    private bool _isDraining;

    /// <summary>Returns the reply as BSON.</summary>
    public async Task<byte[]> RunAsync(BucketWrite write)
    {
        write.Cancellation.ThrowIfCancellationRequested();
        LinkedListNode<Waiter> place;
        bool wasDraining;
        lock (_gate) (place, wasDraining, _isDraining) = (_waiting.AddLast(new Waiter(write, ++_lastTicket)), _isDraining, true);
        if (!wasDraining) _ = WorkerPool.Shared.RunAsync(Drain);
        Task done = place.Value.Task;
        var limit = wasDraining ? patience : firstPatience ?? Timeout.InfiniteTimeSpan;
        await done.WaitAsync(limit, write.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (done.IsCompleted || !TryWithdraw(place)) return await place.Value.Task.ConfigureAwait(false);
        write.Cancellation.ThrowIfCancellationRequested();
        throw new BucketException(BucketError.Busy, "the bucket is busy with other writes or is catching up");
    }

    private bool TryWithdraw(LinkedListNode<Waiter> place)
    {
        lock (_gate)
        {
            if (place.List is null) return false;
            _waiting.Remove(place);
            return true;
        }
    }

    /// <summary>The first turn is taken even if its write has left, because the next write needs what the turn prepares.</summary>
    private void Drain()
    {
        for (bool isFirst = true; ; isFirst = false)
        {
            long last;
            lock (_gate)
            {
                (_isDraining, last) = (isFirst || _waiting.Count > 0, _lastTicket); // I2
                if (!_isDraining) return;
            }

            var members = new List<Waiter>();
            try
            {
                inTurn(bucket => Commit(bucket, members, last));
                foreach (var member in members) member.Release(); // I1
            }
            catch (Exception e)
            {
                foreach (var member in members) member.SetException(e);
                while (members.Count == 0 && Take(last) is { } waiter) waiter.SetException(e);
            }
        }
    }

    /// <param name="members">Those of an earlier attempt return to the queue first.</param>
    private void Commit(Bucket bucket, List<Waiter> members, long last)
    {
        lock (_gate)
            for (int i = members.Count - 1; i >= 0; i--) _waiting.AddFirst(members[i]);
        members.Clear();
        using var group = new WriteGroup(bucket);
        while (group.HasRoom && Take(last) is { } member)
        {
            members.Add(member);
            member.Outcome = group.Run(member.Write);
        }

        group.Commit();
    }

    private Waiter? Take(long last)
    {
        lock (_gate)
        {
            if (_waiting.First?.Value is not { } first || first.Ticket > last) return null;
            _waiting.RemoveFirst();
            return first;
        }
    }

    private sealed class Waiter(BucketWrite write, long ticket)
        : TaskCompletionSource<byte[]>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public BucketWrite Write => write;

        public long Ticket => ticket;

        public WriteOutcome Outcome { get; set; }

        public void Release()
        {
            if (Outcome.Failure is { } failure) SetException(failure);
            else SetResult(Outcome.Reply);
        }
    }
}
