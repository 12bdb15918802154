using Cluster.Actors.Peers;
using Cluster.Replication;
using Cluster.Replication.Rounds;
using Cluster.Storage.Records;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

public sealed class RoundItemsTests
{
    private const ulong Series = 0xF1F2F3F4F5F6F7F8;

    [Fact]
    public void A_question_has_the_bytes_of_its_format() => AssertGolden(new ReadQuestion(Series, 7), kind: 25, "question.bin");

    [Fact]
    public void An_answer_has_the_bytes_of_its_format() =>
        AssertGolden(new ReadAnswer(Series, 7, new Term(12), Incarnation: 2), kind: 26, "answer.bin");

    private static void AssertGolden(IShardMessage message, byte kind, string file)
    {
        byte[] golden = File.ReadAllBytes(Repository.Path("tests", "fixtures", "read-round-v1", file));

        var written = PeerItemTests.Encode(message);

        Assert.Equal(kind, (byte)written.Kind);
        Assert.Equal(golden, written.Bytes);
        Assert.Equal(message, PeerItem.Read((PeerItemKind)kind, golden));
    }
}
