using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;

namespace Cluster.Shards.Host;

/// <summary>Publishes what resyncs of other replicas cost this one, and reports the client load to the node's copy throttle.</summary>
internal sealed class ResyncMeter(
    ReplicaContext context, SnapshotSource source, BatchAppender appender, WriteCredit writes, CopyThrottle copies) : ReplicaPart
{
    private long _reportedAt;
    private long _bytesSent;
    private long _served;
    private long _commands;
    private long _appended = context.Store.Log.AppendedBytes;

    public override void Tick(long now)
    {
        context.Cell.SnapshotsSent = source.Count;
        if (now - _reportedAt < ReplicaRegistry.PublishMicros) return;
        _reportedAt = now;
        Publish();
        long commands = appender.Commands + context.Cell.Counters.DirectReads;
        long appended = context.Store.Log.AppendedBytes;
        copies.Note(commands - _commands, appended - _appended);
        (_commands, _appended) = (commands, appended);
    }

    public override void Stop(long now) => Publish();

    private void Publish()
    {
        long sent = source.BytesSent;
        context.Cell.Resyncs.Sent(sent - _bytesSent, source.Served - _served);
        (_bytesSent, _served) = (sent, source.Served);
        context.Cell.Resyncs.Throttled(writes.BytesPerSecond, writes.ThrottledMicros);
    }
}
