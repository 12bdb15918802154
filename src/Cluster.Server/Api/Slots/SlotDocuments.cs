using System.Runtime.InteropServices;
using Cluster.Actors.Slots;
using Cluster.Commands.Placement;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;
using Cluster.Shards.Sources;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Slots;

/// <summary>The /api/slots document.</summary>
internal sealed record SlotList(string Node, SlotList.ShardRow[] Shards)
{
    /// <param name="View">Who reports it: leader, replica or none.</param>
    /// <param name="Life">Planned or retired, by a move. Absent for a shard that serves.</param>
    /// <param name="Parents">The listed shards whose changes come before its own.</param>
    public sealed record ShardRow(int Shard, string View, SlotRow[] Slots, string? Life = null, int[]? Parents = null)
    {
        public ShardRow In(ShardMap map) => this with
        {
            Life = map.Is(Shard, ShardLife.Serving) ? null : ApiJson.NameOf(map[Shard].Life),
            Parents = map.ParentsOf(Shard).Where(map.Runs).ToArray() is [_, ..] parents ? parents : null,
        };
    }

    /// <summary>What is left before a loss is null without a limit.</summary>
    /// <param name="Source">The prefix of keys that it follows, or the database or bucket with its tables.</param>
    public sealed record SlotRow(
        string Name, string Kind, [Optional] string? Node, string State, long CreatedLsn, long RestartLsn, long WrittenLsn, long FlushedLsn,
        long AppliedLsn, DateTime LastSeen, long RetainedBytes, long? BytesBeforeLoss, long? RecordsBeforeLoss,
        double? IdleSecondsBeforeLoss, string? LostBecause = null, DateTime? LostAt = null, string? Source = null);

    public static ShardRow RowOf(ShardCell cell, bool leads, TopologyView topology) => new(
        cell.Shard, leads ? "leader" : cell.HasLocalReplica ? "replica" : "none",
        [.. cell.Slots.Slots.Select(standing => RowOf(standing, topology))]);

    private static SlotRow RowOf(SlotStatus standing, TopologyView topology)
    {
        var (slot, confirmed) = (standing.Slot, standing.Slot.Confirmed);
        return new(
            slot.Name, SlotLabels.Of(slot.Kind), slot.Node == Guid.Empty ? null : topology.NameOf(slot.Node), SlotLabels.Of(standing.State),
            slot.Created.Value, slot.Restart.Value, confirmed.Written.Value, confirmed.Flushed.Value, confirmed.Applied.Value,
            DateTime.UnixEpoch.AddMicroseconds(slot.LastSeen), standing.RetainedBytes,
            Left(standing.BytesBeforeLoss), Left(standing.RecordsBeforeLoss), Left(standing.IdleBeforeLoss) / 1e6,
            slot.IsValid ? null : SlotLabels.Of(slot.Invalidation),
            slot.IsValid ? null : DateTime.UnixEpoch.AddMicroseconds(slot.InvalidatedAt), SlotSource.Describe(slot.Source));

        static long? Left(long value) => value < 0 ? null : value;
    }
}

/// <summary>The default limits and the slot events that a node knows.</summary>
internal sealed record SlotHistoryDocument(
    string Node, long MaxBytes, long MaxRecords, long MaxIdleSeconds, SlotHistoryDocument.EventRow[] History)
{
    public sealed record EventRow(
        DateTime Time, int Shard, string Slot, string Event, long RestartLsn, long RetainedBytes, string? Cause = null);

    public static SlotHistoryDocument Of(string node, SlotSettings settings) => new(
        node, settings.Limits.MaxBytes, settings.Limits.MaxRecords, settings.Limits.MaxIdleMicros / 1_000_000,
        [
            .. settings.History.Select(happened => new EventRow(
                DateTime.UnixEpoch.AddMicroseconds(happened.At), happened.Shard, happened.Slot, ApiJson.NameOf(happened.Kind),
                happened.Restart, happened.Bytes, happened.Cause.Length > 0 ? happened.Cause : null)),
        ]);
}

/// <summary>What each shard has made of a command for a slot.</summary>
internal sealed record SlotOutcome(string Slot, SlotOutcome.ShardRow[] Shards)
{
    /// <param name="Warning">The slot begins later than asked, which only a leader that runs 0.6.0 allows.</param>
    public sealed record ShardRow(int Shard, string? Error = null, long? RestartLsn = null, string? Warning = null)
    {
        public static ShardRow Of(int shard, SlotCommand command, SlotReply reply)
        {
            bool isLate = command is { Kind: SlotCommandKind.Create, Lsn.IsNone: false } && reply.Restart > command.Lsn.Value;
            string? warning = isLate
                ? $"the slot begins at LSN {reply.Restart}, later than asked: its feed lacks any change from LSN {command.Lsn.Value} "
                    + $"to {reply.Restart - 1}"
                : null;
            return new(shard, reply.Error, reply.Restart > 0 ? reply.Restart : null, warning);
        }
    }
}
