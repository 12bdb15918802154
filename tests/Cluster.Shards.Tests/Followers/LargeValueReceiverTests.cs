using Cluster.Shards.Followers;
using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Followers;

public sealed class LargeValueReceiverTests : PartTestKit
{
    private static readonly SessionStamp Stamp = new(Second, 1);
    private static readonly PullAnswer Answer = new() { Last = Lsn.First };

    [Fact]
    public void A_record_is_joined_over_several_turns_and_its_value_stays_until_it_is_appended()
    {
        byte[] value = new byte[5 << 20];
        new Random(1).NextBytes(value);
        Parts.Follower.LargeValues.Receive(Second, new ArgumentsAhead(Stamp, value), Now);
        Assert.Equal(Stamp, Node.LastSent<ArgumentsHeld>().Stamp);
        Assert.True(TryJoin(value.Length));
        Assert.Null(Parts.Follower.LargeValues.ContinueJoin(Now));
        var joined = (PullAnswerMessage)Parts.Follower.LargeValues.ContinueJoin(Now)!.Message;
        Assert.True(((PreparedBytes)joined.Bytes!).Record.Bytes.EndsWith(value));
        joined.Release();
        Parts.Follower.LargeValues.EndJoin();
        Assert.True(TryJoin(value.Length));
        Parts.Follower.LargeValues.Close();
    }

    [Fact]
    public void A_reference_to_missing_or_shorter_arguments_is_not_joined()
    {
        Assert.False(TryJoin(100));
        Parts.Follower.LargeValues.Receive(Second, new ArgumentsAhead(Stamp, new byte[99]), Now);
        Assert.False(TryJoin(100));
    }

    private bool TryJoin(int length) =>
        Parts.Follower.LargeValues.TryBeginJoin(Second, Answer, new RecordByReference(new byte[64], Stamp, offset: 0, length));
}
