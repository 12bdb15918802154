using Cluster.Shards.Wire;

namespace Cluster.Shards.Slots;

// The slot manager's messages and persisted payloads.

/// <summary>Persisted by the slot manager. Never a command: remoting decodes these without a proof of the secret.</summary>
internal interface ISlotPayload;

/// <summary>Values are persisted: append only.</summary>
internal enum SlotEventKind
{
    Created = 1,
    AtRisk = 2,

    /// <summary>No longer near a limit; or, after a loss, a fresh valid one has taken its place.</summary>
    Reserved = 3,
    Lost = 4,
    Dropped = 5,
}

/// <summary>A slot event, as the shard's leader saw it. The automatic creation and removal of replica slots is not recorded.</summary>
/// <param name="At">µs since 1970.</param>
/// <param name="Restart">The first LSN that the slot needed.</param>
/// <param name="Bytes">The size of the log files that it retained.</param>
/// <param name="Cause">Why it was lost, if it was.</param>
internal sealed record SlotEvent(long At, int Shard, string Slot, SlotEventKind Kind, long Restart, long Bytes, string Cause) : ISlotPayload
{
    internal static SlotEvent Read(ref WireReader reader) => new(
        At: reader.I64(), Shard: reader.I32(), Kind: (SlotEventKind)reader.U8(), Restart: reader.I64(), Bytes: reader.I64(),
        Slot: reader.Text(), Cause: reader.Text());

    internal void WriteTo(WireWriter writer)
    {
        writer.I64(At);
        writer.I32(Shard);
        writer.U8((byte)Kind);
        writer.I64(Restart);
        writer.I64(Bytes);
        writer.Text(Slot);
        writer.Text(Cause);
    }
}
