using Cluster.Actors.Peers;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Actors.Tests.Peers;

public sealed class FrameTicketsTests
{
    private const int FrameBytesMax = 3 << 20;

    private readonly ManualTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly FrameTickets _tickets;

    public FrameTicketsTests() => _tickets = new FrameTickets(FrameBytesMax, _time);

    [Fact]
    public void A_ticket_gives_its_own_frame_once()
    {
        byte[][] frames = [.. Enumerable.Range(0, 50).Select(_ => Frame(1000))];
        byte[][] tickets = [.. frames.Select(_tickets.Deposit)];

        foreach (var (frame, ticket) in frames.Zip(tickets).Reverse())
        {
            Assert.True(FrameTickets.IsTicket(ticket));
            Assert.Same(frame, _tickets.Redeem(ticket));
            Assert.Null(_tickets.Redeem(ticket));
        }
    }

    [Theory, InlineData(100), InlineData(FrameBytesMax + 1)]
    public void A_small_or_oversized_frame_stays_whole(int bytes)
    {
        byte[] frame = Frame(bytes);
        Assert.Same(frame, _tickets.Deposit(frame));
    }

    [Theory, InlineData(1000, FrameTickets.Slots), InlineData(FrameBytesMax, 1)]
    public void Dropped_tickets_hold_a_bounded_amount_and_give_way_after_a_while(int bytes, int held)
    {
        byte[] frame = Frame(bytes);
        byte[][] dropped = [.. Enumerable.Range(0, 3 * FrameTickets.Slots).Select(_ => _tickets.Deposit(frame))];
        Assert.Equal(held, dropped.Count(ticket => FrameTickets.IsTicket(ticket)));

        _time.Advance(FrameTickets.DroppedAfter);
        byte[] later = Frame(bytes);

        Assert.Same(later, _tickets.Redeem(_tickets.Deposit(later)));
        Assert.Null(_tickets.Redeem(dropped[0]));
    }

    private static byte[] Frame(int bytes) => [PeerFrame.FormatVersion, .. new byte[bytes - 1]];
}
