using Cluster.Replication.Rounds;
using Cluster.Shards.Wire;
using Cluster.Storage.Records;

namespace Cluster.Actors.Peers;

/// <summary>The bytes of the questions and answers of reads (docs/formats/peer-frame.md).</summary>
internal static class RoundItems
{
    public static PeerItemKind Write(in ReadQuestion question, WireWriter to)
    {
        to.U64(question.Series);
        to.I64(question.Number);
        return PeerItemKind.ReadQuestion;
    }

    public static PeerItemKind Write(in ReadAnswer answer, WireWriter to)
    {
        to.U64(answer.Series);
        to.I64(answer.Number);
        to.I64(answer.Term.Value);
        to.I64(answer.Incarnation);
        return PeerItemKind.ReadAnswer;
    }

    public static ReadQuestion ReadQuestion(ref WireReader from) => new(from.U64(), from.I64());

    public static ReadAnswer ReadAnswer(ref WireReader from) => new(from.U64(), from.I64(), new Term(from.I64()), from.I64());
}
