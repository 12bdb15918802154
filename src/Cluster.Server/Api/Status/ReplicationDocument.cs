using System.Runtime.InteropServices;
using Cluster.Server.Backend;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Status;

/// <summary>
/// The /replication document: this node's replica registry. It is complete for shards that this node leads. For others it has each
/// replica's last report.
/// </summary>
internal sealed record ReplicationDocument(string Node, ReplicationDocument.LinkRow[] Links, ReplicationDocument.ShardRow[] Shards)
{
    public sealed record LinkRow(
        string Node, bool Connected, long Opened, long Lost, long Dropped, long WaitingBytes,
        long FramesSent, long BytesSent, long FramesReceived, long BytesReceived, double ClockSkewMs);

    public sealed record ShardRow(
        int Shard, long Term, string? Leader, string View, bool Parked,
        long HeadLsn, long CommitLsn, long SafeReplayLsn, string? CommitHeldBy, long WaitingBatches, long Sessions,
        long Elections, long LeaderChanges, long Transfers, long TransfersFailed, long RecordsCut,
        [Optional] ResyncRow? Resyncs, ReplicaRow[] Replicas);

    public sealed record ResyncRow(
        long Partial, long Full, long NeededBehind, long NeededEmpty, string LastCause, long BytesReceived, long BytesSent,
        long CopiesServed, long CopiesSending, bool Stale, [Optional] long? CopyBytes, [Optional] long? CopyTotalBytes,
        double WritersSlowedSeconds, double? WritersLimitBytesPerSecond = null);

    /// <summary>Seconds are null if they are unknown.</summary>
    public sealed record ReplicaRow(
        string Node, ShardRole Role, ShardState State, long Incarnation, long AppliedLsn, long DurableLsn, long SentLsn,
        long LagRecords, double? LagSeconds, double? HeardSecondsAgo, long ApplyErrors, long Divergences);

    public static ReplicationDocument Of(NodeHandle self)
    {
        if (self.Backend is not { } backend) return new(self.NodeName, [], []);
        var topology = self.Topology.Current;
        var links = backend.Links.All.Select(link => new LinkRow(
            topology.NameOf(link.Node), link.Connected, link.Opened, link.Lost, link.Dropped, link.WaitingBytes,
            link.FramesSent, link.BytesSent, link.FramesReceived, link.BytesReceived, link.SkewMicros / 1e3));
        var shards = backend.Directory.Running.Select(cell => RowOf(cell, topology));
        return new(self.NodeName, [.. links], [.. shards]);
    }

    private static ShardRow RowOf(ShardCell cell, TopologyView topology)
    {
        var (report, leadership, counters) = (cell.Report, cell.Leadership, cell.Counters);
        string view = report.Leads ? "leader" : cell.HasLocalReplica ? "replica" : "none";
        var replicas = report.Replicas.Select(one => new ReplicaRow(
            topology.NameOf(one.Node), one.Role, one.State, one.Incarnation, one.AppliedLsn, one.DurableLsn, one.SentLsn,
            one.LagRecords, Seconds(one.LagMicros), Seconds(one.HeardMicrosAgo), one.ApplyErrors, one.Divergences));
        return new(
            cell.Shard, leadership.Term, NameOf(leadership.Leader), view, cell.Parked,
            report.HeadLsn, report.CommitLsn, report.SafeReplayLsn, NameOf(report.CommitHolder), counters.Waiting, counters.Sessions,
            counters.Elections, counters.LeaderChanges, counters.Transfers, counters.TransfersFailed, counters.RecordsTruncated,
            cell.HasLocalReplica ? ResyncsOf(cell) : null, [.. replicas]);

        string? NameOf(Guid? node) => node is { } id ? topology.NameOf(id) : null;

        static double? Seconds(long micros) => micros < 0 ? null : micros / 1e6;
    }

    private static ResyncRow ResyncsOf(ShardCell cell)
    {
        var (counts, copy, limit) = (cell.Resyncs, cell.Resync, cell.Resyncs.WritersLimit);
        return new(
            counts.Partial, counts.Full, counts.NeededBehind, counts.NeededEmpty, counts.LastCause, counts.BytesReceived, counts.BytesSent,
            counts.Served, cell.SnapshotsSent, cell.IsStale, copy?.BytesReceived, copy?.BytesTotal,
            counts.WritersThrottledMicros / 1e6, double.IsFinite(limit) ? limit : null);
    }
}
