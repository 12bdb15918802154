using System.Collections.Immutable;
using Akka.Actor;
using Akka.Serialization;
using Cluster.Shards.Slots;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Slots;

/// <summary>The slot manager's events and snapshots as bytes (docs/formats/slot-manager.md).</summary>
internal sealed class SlotSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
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
                happened.WriteTo(writer);
                break;
            case SlotLimitsChanged changed:
                changed.Limits.WriteTo(writer);
                break;
            case SlotManagerState state:
                writer.Bool(state.IsSet);
                state.Limits.WriteTo(writer);
                writer.I32(state.History.Length);
                foreach (var happened in state.History) happened.WriteTo(writer);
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
            EventManifest => SlotEvent.Read(ref reader),
            LimitsManifest => new SlotLimitsChanged(SetSlotLimits.Read(ref reader)),
            StateManifest => new SlotManagerState(reader.Bool(), SetSlotLimits.Read(ref reader), ReadHistory(ref reader)),
            _ => throw new WireFormatException($"unknown slot payload '{manifest}': a newer build may have written it"),
        };
        reader.End();
        return payload;
    }

    private static ArgumentException NotPersisted(object value) => new($"the slot manager does not persist {value.GetType()}");

    private static ImmutableArray<SlotEvent> ReadHistory(ref WireReader reader)
    {
        var history = ImmutableArray.CreateBuilder<SlotEvent>(reader.Count(EventBytesMin));
        while (history.Count < history.Capacity) history.Add(SlotEvent.Read(ref reader));
        return history.MoveToImmutable();
    }
}
