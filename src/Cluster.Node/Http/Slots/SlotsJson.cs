using System.Buffers;
using System.Text.Json;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Topology;

namespace Cluster.Node.Http;

/// <summary>The /api/slots document (docs/operations/slots.md). Fields may be added but never changed.</summary>
internal static class SlotsJson
{
    /// <param name="leads">Whether this node leads the shard.</param>
    public static void Shard(Utf8JsonWriter json, ShardCell cell, bool leads, TopologyView topology)
    {
        json.WriteStartObject();
        json.WriteNumber("shard", cell.Shard);
        json.WriteString("view", leads ? "leader" : cell.HasLocalReplica ? "replica" : "none");
        json.WriteStartArray("slots");
        foreach (var standing in cell.Slots.Slots) Slot(json, standing, topology);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Limits and history of one node.</summary>
    public static void Settings(IBufferWriter<byte> to, string node, SlotSettings settings)
    {
        using var json = new Utf8JsonWriter(to);
        json.WriteStartObject();
        json.WriteString("node", node);
        json.WriteNumber("maxBytes", settings.Limits.MaxBytes);
        json.WriteNumber("maxRecords", settings.Limits.MaxRecords);
        json.WriteNumber("maxIdleSeconds", settings.Limits.MaxIdleMicros / 1_000_000);
        json.WriteStartArray("history");
        foreach (var happened in settings.History)
        {
            json.WriteStartObject();
            json.WriteString("time", DateTime.UnixEpoch.AddMicroseconds(happened.At));
            json.WriteNumber("shard", happened.Shard);
            json.WriteString("slot", happened.Slot);
            json.WriteString("event", happened.Kind switch
            {
                SlotEventKind.Created => "created",
                SlotEventKind.AtRisk => "at-risk",
                SlotEventKind.Reserved => "reserved",
                SlotEventKind.Lost => "lost",
                _ => "dropped",
            });
            json.WriteNumber("restartLsn", happened.Restart);
            json.WriteNumber("retainedBytes", happened.Bytes);
            if (happened.Cause.Length > 0) json.WriteString("cause", happened.Cause);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void Slot(Utf8JsonWriter json, SlotStatus standing, TopologyView topology)
    {
        var slot = standing.Slot;
        json.WriteStartObject();
        json.WriteString("name", slot.Name);
        json.WriteString("kind", SlotLabels.Of(slot.Kind));
        if (slot.Node != Guid.Empty) json.WriteString("node", topology.NameOf(slot.Node));
        json.WriteString("state", SlotLabels.Of(standing.State));
        json.WriteNumber("createdLsn", slot.Created.Value);
        json.WriteNumber("restartLsn", slot.Restart.Value);
        json.WriteNumber("writtenLsn", slot.Confirmed.Written.Value);
        json.WriteNumber("flushedLsn", slot.Confirmed.Flushed.Value);
        json.WriteNumber("appliedLsn", slot.Confirmed.Applied.Value);
        json.WriteString("lastSeen", DateTime.UnixEpoch.AddMicroseconds(slot.LastSeen));
        json.WriteNumber("retainedBytes", standing.RetainedBytes);
        Limit(json, "bytesBeforeLoss", standing.BytesBeforeLoss);
        Limit(json, "recordsBeforeLoss", standing.RecordsBeforeLoss);
        if (standing.IdleBeforeLoss < 0) json.WriteNull("idleSecondsBeforeLoss");
        else json.WriteNumber("idleSecondsBeforeLoss", standing.IdleBeforeLoss / 1e6);
        if (!slot.IsValid)
        {
            json.WriteString("lostBecause", SlotLabels.Of(slot.Invalidation));
            json.WriteString("lostAt", DateTime.UnixEpoch.AddMicroseconds(slot.InvalidatedAt));
        }

        json.WriteEndObject();
    }

    /// <summary>Writes null for a negative value, which means no limit.</summary>
    private static void Limit(Utf8JsonWriter json, string field, long value)
    {
        if (value < 0) json.WriteNull(field);
        else json.WriteNumber(field, value);
    }
}
