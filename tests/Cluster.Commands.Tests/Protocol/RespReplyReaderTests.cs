using System.Text;
using ClusterConnections;

namespace Cluster.Commands.Tests.Protocol;

public class RespReplyReaderTests
{
    [Theory]
    [InlineData("+OK\r\n-ERR no\r\n:-7\r\n$-1\r\n*-1\r\n", "+OK -ERR no :-7 _ _")]
    [InlineData("$0\r\n\r\n$4\r\na\r\nb\r\n", "$ $a\r\nb")]
    [InlineData("*0\r\n*3\r\n*2\r\n:1\r\n*0\r\n$1\r\nx\r\n*1\r\n$-1\r\n:9\r\n", "[] [[:1 []] $x [_]] :9")]
    public void Replies_are_the_same_however_their_bytes_are_cut(string input, string expected)
    {
        for (int piece = 1; piece <= input.Length; piece++) Assert.Equal(expected, Read(new RespReplyReader(), input, piece));
    }

    [Theory]
    [InlineData("$6\r\nabcdef\r\n:1\r\n", "$abcd+2 :1")]
    [InlineData("*4\r\n$3\r\nabc\r\n:2\r\n*2\r\n$1\r\nx\r\n$-1\r\n$0\r\n\r\n:1\r\n", "[$ab+1 :2]+2 :1")]
    [InlineData("*2\r\n*3\r\n:1\r\n:2\r\n$1\r\nx\r\n:4\r\n:5\r\n", "[[:1]+2]+1 :5")]
    public void A_budget_keeps_the_start_of_a_reply_counts_the_rest_and_leaves_the_next_one_whole(string input, string expected)
    {
        for (int piece = 1; piece <= input.Length; piece++)
            Assert.Equal(expected, Read(new RespReplyReader(budgetBytes: 150, stringBytesMax: 4, itemBytesMax: 2), input, piece));
    }

    [Theory]
    [InlineData("HTTP/1.1 400")]
    [InlineData("\r\n")]
    [InlineData("$many\r\n")]
    [InlineData("$9999999999\r\n")]
    public void Input_that_is_no_reply_is_refused(string input) =>
        Assert.Contains("not in the Redis protocol", Assert.Throws<IOException>(() => Read(new RespReplyReader(), input, 99)).Message);

    [Fact]
    public void Without_a_budget_a_reply_that_is_nested_too_deeply_is_refused_and_not_cut() =>
        Assert.Throws<IOException>(() => Read(new RespReplyReader(), string.Concat(Enumerable.Repeat("*1\r\n", 17)) + ":1\r\n", 99));

    private static string Read(RespReplyReader reader, string input, int piece)
    {
        List<string> replies = [];
        foreach (byte[] bytes in Encoding.ASCII.GetBytes(input).Chunk(piece))
            for (ReadOnlySpan<byte> rest = bytes; reader.Take(ref rest) is { } reply;) replies.Add(TextOf(reply));
        return string.Join(' ', replies);
    }

    private static string TextOf(RespReply reply) =>
        (reply.Items is { } items ? $"[{string.Join(' ', items.Select(TextOf))}]" : reply.Kind + reply.Text)
        + (reply.Omitted > 0 ? $"+{reply.Omitted}" : "");
}
