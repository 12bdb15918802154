using Cluster.Shards.Replica;
using Cluster.Shards.Wire;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Records;

namespace Cluster.Actors.Peers;

/// <summary>Encodes the messages of a repair, which share one kind of item (docs/formats/peer-frame.md).</summary>
internal static class RepairItems
{
    private const byte Request = 1, Reply = 2, Wanted = 3, Release = 4;

    public static void Write(IRepairMessage message, WireWriter to)
    {
        to.U8(message switch { RepairRequest => Request, RepairReply => Reply, ReleaseWanted => Release, _ => Wanted });
        if (message is ReleaseWanted release) to.I64(release.Through.Value);
        if (message is RepairRequest request) Write(request.Query, to);
        if (message is not RepairReply { Answer: var answer }) return;
        Write(answer.Query, to);
        to.I64(answer.CommitBefore.Value);
        to.I64(answer.CommitAfter.Value);
        to.Raw(answer.Copies.Span);
    }

    /// <summary>An answer is copied, because a repair keeps it for longer than the frame lasts.</summary>
    public static IRepairMessage Read(ref WireReader from) => from.U8() switch
    {
        Request => new RepairRequest(ReadQuery(ref from)),
        Reply => new RepairReply(new(ReadQuery(ref from), new Lsn(from.I64()), new Lsn(from.I64()), from.Raw(from.Remaining).ToArray())),
        Wanted => new RecordWanted(),
        Release => new ReleaseWanted(new Lsn(from.I64())),
        var form => throw new WireFormatException($"unknown repair message {form}"),
    };

    private static void Write(RepairQuery query, WireWriter to)
    {
        to.U8((byte)query.Kind);
        to.I64(query.First.Value);
        to.I64(query.Last.Value);
        to.I32(query.BytesMax);
    }

    private static RepairQuery ReadQuery(ref WireReader from)
    {
        var query = new RepairQuery((RepairQueryKind)from.U8(), new Lsn(from.I64()), new Lsn(from.I64()), from.I32());
        return Enum.IsDefined(query.Kind) ? query : throw new WireFormatException($"unknown repair query {query.Kind}");
    }
}
