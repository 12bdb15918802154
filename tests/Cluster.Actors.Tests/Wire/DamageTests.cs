using System.Runtime.Serialization;
using Cluster.Actors.Peers;
using Cluster.Actors.Tests.Peers;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Actors.Tests.Wire;

public sealed class DamageTests(ControlFixture fixture) : IClassFixture<ControlFixture>
{
    [Fact]
    public void Damaged_control_messages_cause_a_typed_error_and_bounded_allocation()
    {
        var manifests = ControlSamples.All.Select(fixture.Serializer.Manifest).ToArray();
        Damage.Inflict(
            [.. ControlSamples.All.Select(fixture.Serializer.ToBinary)],
            (sample, bytes) => fixture.Serializer.FromBinary(bytes, manifests[sample]),
            e => e is SerializationException or ArgumentException,
            bytesPerByte: 64);
    }

    [Fact]
    public void Damaged_frame_items_cause_a_typed_error_and_bounded_allocation()
    {
        var samples = PeerItemTests.Samples(new Random(1)).Select(PeerItemTests.Encode).ToArray();
        Damage.Inflict(
            [.. samples.Select(sample => sample.Bytes)],
            (sample, bytes) => PeerItem.Read(samples[sample].Kind, bytes).Release(),
            e => e is WireFormatException,
            bytesPerByte: 64);
    }

    [Fact]
    public void A_damaged_frame_header_causes_a_typed_error_and_bounded_allocation()
    {
        var header = new byte[PeerFrame.HeaderBytes + (3 * PeerFrame.ItemHeaderBytes)];
        new PeerFrameHeader(1, 2, 3, 4, 5, 6, 3).WriteTo(header);
        Damage.Inflict([header], (_, bytes) => Header(bytes), e => e is WireFormatException, bytesPerByte: 0);
    }

    [Fact]
    public void A_damaged_topology_causes_a_typed_error_and_bounded_allocation() => Damage.Inflict(
        [ControlSamples.Content.Encode()], (_, bytes) => TopologyContent.Decode(bytes), e => e is WireFormatException, bytesPerByte: 64);

    [Fact]
    public void A_damaged_bootstrap_state_causes_a_typed_error_and_bounded_allocation() => Damage.Inflict(
        [
            new BootstrapState(ControlSamples.Proposal, [Guid.NewGuid()], ControlSamples.Content).Encode(),
            new BootstrapState(null, [], ControlSamples.Content, ControlSamples.Content.Lineage,
                ControlSamples.Content with { RecoveryGeneration = 3 }).Encode(),
            BootstrapState.Empty.Encode(),
        ],
        (sample, bytes) => BootstrapState.Decode(bytes, sample == 1 ? (ushort)2 : (ushort)1),
        e => e is WireFormatException,
        bytesPerByte: 64);

    private static void Header(byte[] bytes)
    {
        var reader = new WireReader(bytes);
        PeerFrameHeader.Read(ref reader);
    }
}
