using System.Collections.Immutable;
using Akka.Actor;
using Akka.Serialization;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Slots;

/// <summary>The slot manager's events and snapshots as bytes (docs/formats/slot-manager.md).</summary>
public sealed class SlotSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>Stored with every payload.</summary>
    public const int SerializerId = 102;

    private const string EventManifest = "slot-event-2";
    private const string LimitsManifest = "slot-limits-2";
    private const string StateManifest = "slot-manager-2";
    private const int EventBytesMin = 37;

    public override int Identifier => SerializerId;

    public override string Manifest(object o) => o switch
    {
        SlotEvent => EventManifest,
        SlotLimitsChanged => LimitsManifest,
        SlotManagerState => StateManifest,
        _ => throw NotPersisted(o),
    };

    public override byte[] ToBinary(object obj)
    {
        using var writer = new WireWriter();
        switch (obj)
        {
            case SlotEvent happened:
                Write(writer, happened);
                break;
            case SlotLimitsChanged changed:
                Write(writer, changed.Limits);
                break;
            case SlotManagerState state:
                writer.Bool(state.IsSet);
                Write(writer, state.Limits);
                writer.I32(state.History.Length);
                foreach (var happened in state.History) Write(writer, happened);
                break;
            default:
                throw NotPersisted(obj);
        }

        return writer.ToArray();
    }

    public override object FromBinary(byte[] bytes, string manifest)
    {
        if (SlotPayloadsV1.TryRead(bytes, manifest) is { } older) return older;
        var reader = new WireReader(bytes);
        ISlotPayload payload = manifest switch
        {
            EventManifest => ReadEvent(ref reader),
            LimitsManifest => new SlotLimitsChanged(ReadLimits(ref reader)),
            StateManifest => new SlotManagerState(reader.Bool(), ReadLimits(ref reader), ReadHistory(ref reader)),
            _ => throw new WireFormatException($"unknown slot payload '{manifest}': a newer build may have written it"),
        };
        reader.End();
        return payload;
    }

    private static ArgumentException NotPersisted(object value) => new($"the slot manager does not persist {value.GetType()}");

    internal static void Write(WireWriter writer, SetSlotLimits limits)
    {
        writer.I64(limits.MaxRecords);
        writer.I64(limits.MaxBytes);
        writer.I64(limits.MaxIdleMicros);
    }

    internal static void Write(WireWriter writer, SlotEvent happened)
    {
        writer.I64(happened.At);
        writer.I32(happened.Shard);
        writer.U8((byte)happened.Kind);
        writer.I64(happened.Restart);
        writer.I64(happened.Bytes);
        writer.Text(happened.Slot);
        writer.Text(happened.Cause);
    }

    internal static SetSlotLimits ReadLimits(ref WireReader reader) => new(reader.I64(), reader.I64(), reader.I64());

    private static SlotEvent ReadEvent(ref WireReader reader) => new(
        At: reader.I64(), Shard: reader.I32(), Kind: (SlotEventKind)reader.U8(), Restart: reader.I64(), Bytes: reader.I64(),
        Slot: reader.Text(), Cause: reader.Text());

    private static ImmutableArray<SlotEvent> ReadHistory(ref WireReader reader)
    {
        var history = ImmutableArray.CreateBuilder<SlotEvent>(reader.Count(EventBytesMin));
        while (history.Count < history.Capacity) history.Add(ReadEvent(ref reader));
        return history.MoveToImmutable();
    }
}
