using Cluster.Actors.Peers.Security;
using Cluster.Server.Api.Joining;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Api.Joining;

public class JoinTokenTests
{
    private const string Secret = "a-secret-of-some-length";

    private static readonly DateTimeOffset End = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly byte[] Pin = [.. Enumerable.Range(1, 16).Select(number => (byte)number)];
    private static readonly string Text = JoinToken.Create(new SharedSecrets(Secret), Pin, End, ["db1:8379", "fd00::2:8379"]).Text;

    [Fact]
    public void The_text_is_that_of_the_golden_file_and_reads_back()
    {
        Assert.Equal(Repository.Text("tests", "fixtures", "join-token-v1", "token.txt").Trim(), Text);
        var token = JoinToken.Parse(Text)!;
        Assert.Equal((End, "db1:8379 fd00::2:8379"), (token.ExpiresAt, string.Join(' ', token.Addresses)));
        Assert.Equal(Pin, token.Pin.ToArray());
    }

    [Fact]
    public void A_token_that_was_broken_into_lines_is_the_same() =>
        Assert.Equal(Text, JoinToken.Parse($" {Text[..60]}\r\n{Text[60..]}\n")?.Text);

    [Fact]
    public void Every_wrong_letter_and_every_cut_is_noticed()
    {
        for (int i = 0; i < Text.Length; i++)
        {
            Assert.Null(JoinToken.Parse(Text[..i]));
            Assert.Null(JoinToken.Parse(Text[..i] + (Text[i] == 'A' ? 'Q' : 'A') + Text[(i + 1)..]));
        }
    }

    [Fact]
    public void It_holds_through_a_rotation_until_its_secret_is_removed()
    {
        var token = JoinToken.Parse(Text)!;
        Assert.True(token.IsProvenBy(new SharedSecrets($"another-secret-that-is-newer {Secret}")));
        Assert.False(token.IsProvenBy(new SharedSecrets("another-secret-that-is-newer")));
        Assert.False(token.IsProvenBy(new SharedSecrets()));
    }
}
