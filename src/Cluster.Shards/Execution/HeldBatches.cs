using System.Runtime.InteropServices;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Threads;
using Cluster.Storage.Errors;

namespace Cluster.Shards.Execution;

/// <summary>A batch that waits for a value from disk, or is queued behind one that does.</summary>
internal sealed class HeldBatch(CommandBatch batch)
{
    public CommandBatch Batch => batch;

    /// <summary>Cached, because the batch loses its owner on completion.</summary>
    public Lane Lane { get; } = Lane.Of(batch);

    /// <summary>The first command that is not evaluated yet.</summary>
    public int Next { get; set; }

    /// <summary>What the commands before it depend on.</summary>
    public ReplyDependency Dependency { get; set; }

    /// <summary>Cold values of the reads evaluated so far, or null. They are read after the whole batch is evaluated.</summary>
    public List<ColdValue>? Cold { get; set; }

    /// <summary>The values that it waits for, or has; null if none are missing.</summary>
    public ValueFetch? Fetch { get; set; }

    /// <summary>Fetches that it has waited for at the same command.</summary>
    public int Attempts { get; set; }

    /// <summary>Orders it among the first batches of all lanes, in µs. Time behind a batch of its own lane does not count.</summary>
    public long WaitsSince { get; set; } = batch.Progress.SubmittedAt;

    /// <summary>It waits for a repair, or for code from the first shard.</summary>
    public bool IsSuspended { get; set; }

    /// <summary>Its next command runs on a worker, or waits for one.</summary>
    public bool IsLong { get; set; }

    /// <summary>The run of that command, until its result is used.</summary>
    public LongCommand? Run { get; set; }

    /// <summary>How often that command has begun beside the shard.</summary>
    public int RunsBeside { get; set; }

    /// <summary>From when its time limit counts, in µs.</summary>
    public long LongSince { get; set; }

    /// <summary>It does not time out before this, in µs.</summary>
    public long SparedUntil { get; set; }

    public bool IsReady => !IsSuspended && !IsLong && Fetch is null or { IsDone: true };

    /// <summary>An earlier batch of its lane was served while it waited.</summary>
    public bool FollowsProgress { get; set; }

    /// <summary>Its pipeline advances, so it may go back to its connection instead of timing out.</summary>
    public bool MayBeDeferred => batch is { HasWrite: true, Allowance.IsPresent: true } && IsPastApplied
        && (Next > 0 || (FollowsProgress && !batch.Attempt.MayBeAppended));

    /// <summary>No earlier attempt has applied any of the remaining commands.</summary>
    public bool IsPastApplied => Next > batch.Attempt.AppliedThrough;

    /// <summary>The throttle held its writes when its lane was last resumed.</summary>
    public bool IsThrottled { get; set; }

    /// <summary>Its timeout would leave all its writes unknown, and its connection can submit them again.</summary>
    public bool IsRetryOfPipeline => batch is { Attempt.MayBeAppended: true, Attempt.IsExplicit: false, Allowance.IsPresent: true };

    public void Advance(in Evaluation evaluation)
    {
        if (evaluation.Next > Next) Attempts = RunsBeside = 0;
        (Next, Dependency, Cold) = (evaluation.Next, evaluation.Dependency, evaluation.Cold);
    }
}

/// <summary>
/// A leader's partly evaluated batches, per lane in submission order. A waiting batch blocks its lane. Other lanes continue, because
/// commands of different clients have no defined order. Owned by the shard's actor.
/// </summary>
internal sealed class HeldBatches
{
    private readonly Dictionary<Lane, RingDeque<HeldBatch>> _lanes = [];
    private readonly List<Lane> _scratch = [];
    private readonly List<long> _waitsSince = [];
    private long _newestSubmittedAt;

    /// <summary>Held batches of all lanes.</summary>
    public int Count { get; private set; }

    /// <summary>Bytes of the fetches that they wait for or have.</summary>
    public long FetchBytes { get; private set; }

    /// <summary>The first batch of each lane.</summary>
    public IEnumerable<HeldBatch> Firsts => _lanes.Values.Select(static line => line[0]);

    public bool IsHeld(Lane lane) => _lanes.ContainsKey(lane);

    /// <summary>It is the first of its lane.</summary>
    public bool IsFirst(CommandBatch batch) => _lanes.TryGetValue(Lane.Of(batch), out var line) && line[0].Batch == batch;

    public void Add(HeldBatch held)
    {
        if (!_lanes.TryGetValue(held.Lane, out var line)) _lanes.Add(held.Lane, line = new RingDeque<HeldBatch>());
        line.PushBack(held);
        _newestSubmittedAt = Math.Max(_newestSubmittedAt, held.WaitsSince);
        Count++;
    }

    /// <summary>The lane's first batch, if its values have arrived.</summary>
    public HeldBatch? FirstReady(Lane lane) => _lanes.TryGetValue(lane, out var line) && line[0].IsReady ? line[0] : null;

    public void SetFetch(HeldBatch held, ValueFetch? fetch)
    {
        if (held.Fetch is { } old)
        {
            FetchBytes -= old.Bytes;
            if (old.IsDone) old.Release();
        }

        held.Fetch = fetch;
        if (fetch is not null) FetchBytes += fetch.Bytes;
    }

    /// <summary>The other lanes go first.</summary>
    public void EndTurn(HeldBatch held) => held.WaitsSince = ++_newestSubmittedAt;

    public void RemoveFirst(HeldBatch held, bool isServed = true)
    {
        var line = _lanes[held.Lane];
        Invariant.Check(line[0] == held, "held batches of a lane leave in order");
        line.PopFront();
        if (line.Count == 0) _lanes.Remove(held.Lane);
        else (line[0].WaitsSince, line[0].FollowsProgress) = (_newestSubmittedAt + 1, isServed);
        SetFetch(held, null);
        Count--;
    }

    /// <summary>
    /// The lanes whose first batch is ready, longest wait first. A lane that has finished a batch goes to the back, so that nobody waits
    /// for the whole pipeline of another client. Valid until the next call.
    /// </summary>
    public List<Lane> ReadyLanes()
    {
        _scratch.Clear();
        _waitsSince.Clear();
        foreach (var (lane, line) in _lanes)
        {
            if (!line[0].IsReady) continue;
            _scratch.Add(lane);
            _waitsSince.Add(line[0].WaitsSince);
        }

        CollectionsMarshal.AsSpan(_waitsSince).Sort(CollectionsMarshal.AsSpan(_scratch));
        return _scratch;
    }

    /// <summary>The first batches of lanes that have waited that long. The caller removes each before it takes the next.</summary>
    public IEnumerable<HeldBatch> Overdue(long now, long waitMax, bool toDefer = false)
    {
        foreach (var first in Firsts.Where(IsOverdue).ToArray())
            while (_lanes.TryGetValue(first.Lane, out var line) && IsOverdue(line[0])) yield return line[0];

        bool IsOverdue(HeldBatch held) =>
            now - held.Batch.Progress.SubmittedAt >= waitMax && now >= held.SparedUntil && (!toDefer || held.MayBeDeferred);
    }

    /// <summary>Lets them count from that moment, unless they count from a later one.</summary>
    public void RestartTimeouts(Lane lane, long from)
    {
        var line = _lanes[lane];
        for (int i = 0; i < line.Count; i++) line[i].Batch.Progress.SubmittedAt = Math.Max(line[i].Batch.Progress.SubmittedAt, from);
    }

    /// <summary>Moves all batches to the list and releases their values.</summary>
    public void TakeAll(List<CommandBatch> to)
    {
        foreach (var line in _lanes.Values)
        {
            while (line.Count > 0)
            {
                var held = line.PopFront();
                SetFetch(held, null);
                if (held.Cold is { } cold) ColdValue.Release(cold);
                to.Add(held.Batch);
            }
        }

        _lanes.Clear();
        Count = 0;
    }
}
