using System.Globalization;
using System.Text.Unicode;
using Cluster.Shards.Batches;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Followers;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Upkeep.Time;

namespace Cluster.Shards.Reads;

/// <summary>Serves READONLY batches from this replica's committed state, within the staleness that the client allows.</summary>
internal sealed class LocalReads(
    ReplicaContext context, ShardServices services, ShardExecution execution, LogFollower follower, Bookmarks bookmarks, ShardClock clock,
    ReplicaParking parking) : ReplicaPart
{
    private readonly Leadership _leadership = context.Leadership;
    private readonly BatchAppender _appender = execution.Appender;
    private readonly ColdReads _coldReads = execution.ColdReads;
    private readonly MoveGate _move = execution.MoveGate;
    private readonly Freshness _freshness = follower.Freshness;
    private readonly Resync _resync = follower.Resync;

    public Bookmarks Bookmarks => bookmarks;

    /// <summary>Decides when a connection may read by itself.</summary>
    public DirectReadGate Direct { get; } = new(context, services, follower.Freshness, execution.MoveGate);

    public override long DueAt => bookmarks.HasWaiting ? context.NextPollAt : long.MaxValue;

    /// <summary>The batch whose evaluation threw.</summary>
    public CommandBatch? Interrupted { get; private set; }

    /// <summary>In the format of CLUSTER NODES.</summary>
    private string Leader => _freshness.Leader is { } leader ? leader.ToString("N") + "00000000" : "none";

    /// <summary>On a leader, a read with a staleness bound is evaluated like any other read.</summary>
    public bool Serves(CommandBatch batch) =>
        batch.ReadOnly && !batch.HasWrite && !(batch.MaxStalenessMicros > 0 && _leadership.CanAppend)
        && ((_freshness.IsComplete && _move.ServesCommitted && !_move.NeedsReview(batch)) || batch.IsAdministrative);

    /// <summary>Returns false if the batch needs the leader after all.</summary>
    public bool TryRead(CommandBatch batch, ValueFetch? heads = null)
    {
        if (_leadership.IsFenced) batch.Reject(ShardErrors.Failed);
        else if (batch.IsAdministrative) Describe(batch, context.Clock.Now);
        else if (batch.MaxStalenessMicros == 0 || IsFreshEnough(batch.MaxStalenessMicros, context.Clock.Now))
            return TryEvaluate(batch, heads);
        else RejectStale(batch, context.Clock.Now);
        return true;
    }

    private bool TryEvaluate(CommandBatch batch, ValueFetch? heads)
    {
        Interrupted = batch;
        _appender.Commands += batch.Count;
        bool isServed = CommittedReader.TryEvaluate(context.Store, _appender, batch, clock.ReadTime, out var cold, heads);
        Interrupted = null;
        if (!isServed) return false;
        context.Cell.Counters.Evaluated(batch, 0, batch.Count);
        if (cold is not null) _coldReads.Start(batch, cold, ReplyDependency.None, Term.None);
        else batch.Complete();
        return true;
    }

    public void Describe(CommandBatch batch, long now)
    {
        if (batch[0].Kind == CommandKind.Staleness) ReportStaleness(batch, now);
        else if (batch[0].Kind != CommandKind.WaitBookmark) batch.Reject("ERR unknown command kind"u8);
        else if (_resync.NeedsSnapshot) batch.Reject(ShardErrors.NewCopyNeeded);
        else bookmarks.Wait(batch, now);
    }

    public override void Tick(long now) => bookmarks.Settle(now);

    public override void Close()
    {
        Direct.Close();
        bookmarks.RejectAll(ShardErrors.Stopping);
    }

    /// <summary>In µs; null if unknown.</summary>
    private long? Staleness(long now) => _leadership.IsLeading ? 0 : _freshness.AgeAt(now);

    private bool IsFreshEnough(long bound, long now)
    {
        if (Staleness(now) <= bound) return true;
        // Unparking collects what the node heartbeats know about _freshness.
        parking.Unpark(now);
        return Staleness(now) <= bound;
    }

    private void RejectStale(CommandBatch batch, long now)
    {
        Span<byte> text = stackalloc byte[256];
        var (shard, allowed, culture) = (context.Shard, batch.MaxStalenessMicros / 1000, CultureInfo.InvariantCulture);
        int length;
        if (Staleness(now) is { } age)
        {
            Utf8.TryWrite(text, culture, $"TRYAGAIN shard {shard} on this node is up to {age / 1000} ms behind its leader {Leader}, "
                + $"and {allowed} ms are allowed", out length);
        }
        else
        {
            Utf8.TryWrite(text, culture, $"TRYAGAIN shard {shard} on this node has not heard from its leader {Leader} yet, "
                + $"and {allowed} ms behind are allowed", out length);
        }

        batch.Reject(text[..length]);
    }

    private void ReportStaleness(CommandBatch batch, long now)
    {
        if (!_leadership.IsLeading) parking.Unpark(now);
        Span<byte> text = stackalloc byte[256];
        Utf8.TryWrite(text, CultureInfo.InvariantCulture, $"shard={context.Shard} behind-ms={Staleness(now) / 1000 ?? -1} "
            + $"applied={context.Store.CommitLsn.Value} leader={Leader} copy-needed={(context.Cell.IsStale ? 1 : 0)}", out int length);
        batch.Replies.SetBulk(0, text[..length]);
        batch.Complete();
    }
}
