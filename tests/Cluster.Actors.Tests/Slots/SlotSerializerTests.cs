using System.Runtime.Serialization;
using Cluster.Actors.Slots;
using Cluster.Actors.Tests.Wire;
using Cluster.Actors.Wire;
using Cluster.Shards.Slots;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Actors.Tests.Slots;

public sealed class SlotSerializerTests(ControlFixture control) : IClassFixture<ControlFixture>
{
    private const string LimitsHex = "0100000000000000" + "0200000000000000" + "0300000000000000";
    private const string EventHex = "0500000000000000" + "06000000" + "04" + "0700000000000000" + "0800000000000000"
        + "0100000061" + "02000000C3A4";
    private const string StateHex = "01" + LimitsHex + "01000000" + EventHex;

    private static readonly SetSlotLimits Limits = new(1, 2, 3);
    private static readonly SlotEvent Event = new(5, 6, "a", SlotEventKind.Lost, 7, 8, "ä");
    private static readonly SlotManagerState State = new(true, Limits, [Event]);

    private static readonly byte[] TaggedLimits =
    [
        2, 0, 49, .. "Cluster.Actors.Wire.ControlFields, Cluster.Actors"u8,
        2, 0, 15, .. "System.String[]"u8, 3, 18, 20, .. "MaxRecords"u8, 18, 16, .. "MaxBytes"u8, 18, 26, .. "MaxIdleMicros"u8,
        2, 0, 15, .. "System.Object[]"u8, 3, 12, 2, 12, 4, 12, 6,
    ];

    private readonly SlotSerializer _serializer = new(null!);

    private byte[] HyperionState => control.Unfiltered.ToBinary(RecordShape.Of(typeof(SlotManagerState)).Write(State));

    [Fact]
    public void Version_2_has_the_documented_bytes()
    {
        (ISlotPayload, string, string)[] samples =
            [(Event, "slot-event-2", EventHex), (new SlotLimitsChanged(Limits), "slot-limits-2", LimitsHex),
                (State, "slot-manager-2", StateHex)];
        foreach (var (payload, manifest, hex) in samples)
        {
            Assert.Equal((manifest, hex), (_serializer.Manifest(payload), Convert.ToHexString(_serializer.ToBinary(payload))));
            Assert.Equal(hex, Rewrite(Convert.FromHexString(hex), manifest));
        }
    }

    [Fact]
    public void Version_1_is_read_in_both_encodings()
    {
        Assert.Equal(LimitsHex, Rewrite(TaggedLimits, "slot-limits"));
        Assert.Equal(StateHex, Rewrite(HyperionState, "slot-manager"));
    }

    [Fact]
    public void Truncated_payloads_are_rejected_and_flipped_bits_cause_only_serialization_errors()
    {
        foreach (var (bytes, manifest) in new[] { (TaggedLimits, "slot-limits"), (Convert.FromHexString(StateHex), "slot-manager-2") })
        {
            Assert.ThrowsAny<SerializationException>(() => Rewrite([.. bytes, 0], manifest));
            for (int at = 0; at < bytes.Length; at++) Assert.ThrowsAny<SerializationException>(() => Rewrite(bytes[..at], manifest));
            for (int bit = 0; bit < bytes.Length * 8; bit++)
            {
                byte[] damaged = [.. bytes];
                damaged[bit / 8] ^= (byte)(1 << (bit % 8));
                var error = Record.Exception(() => Rewrite(damaged, manifest));
                Assert.True(error is null or SerializationException, $"{manifest}, bit {bit}: {error}");
            }
        }
    }

    [Fact]
    public void A_later_version_is_refused_by_name() =>
        Assert.Contains("slot-event-3", Assert.Throws<WireFormatException>(() => Rewrite([], "slot-event-3")).Message);

    private string Rewrite(byte[] bytes, string manifest) =>
        Convert.ToHexString(_serializer.ToBinary(_serializer.FromBinary(bytes, manifest)));
}
