using Cluster.Actors.Peers.Requests;
using Xunit;

namespace Cluster.Actors.Tests.Peers.Requests;

public sealed class RequestStreamTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly TaskCompletionSource<RequestStream> _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PeerRequests _near = new(_ => false);

    [Fact]
    public async Task A_writer_waits_for_its_reader_and_all_bytes_arrive()
    {
        using var wire = Connect();
        byte[] sent = Noise(3 * RequestStream.WindowBytes);
        var sending = SendAsync(await _near.OpenAsync(default), sent);
        Assert.False(sending.IsCompleted);
        Assert.Equal(sent, await ReceiveAsync().WaitAsync(Patience));
        await sending;
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 0)]
    [InlineData(3, 1)]
    [InlineData(4, 2)]
    [InlineData(5, 3)]
    public async Task After_a_lost_piece_the_stream_ends_with_a_prefix(int lose, int pieces)
    {
        using var wire = Connect(lose);
        byte[] sent = Noise(3 * StreamPiece.BytesMax);
        await SendAsync(await _near.OpenAsync(default), sent).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.Equal(sent[..(pieces * StreamPiece.BytesMax)], await ReceiveAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task A_lost_or_refused_opening_fails_and_a_lost_link_ends_a_waiting_writer()
    {
        Task sending;
        using (Connect(lose: 0))
        {
            await Assert.ThrowsAsync<IOException>(() => _near.OpenAsync(default).WaitAsync(Patience));
            sending = SendAsync(await _near.OpenAsync(default), Noise(RequestStream.WindowBytes + 1));
            await Assert.ThrowsAsync<IOException>(() => _near.OpenAsync(default).WaitAsync(Patience));
        }

        await Assert.ThrowsAsync<IOException>(() => sending.WaitAsync(Patience));
    }

    [Fact]
    public void A_heartbeat_sends_nothing_before_the_opening_piece()
    {
        var sent = new List<PieceKind>();
        _near.Reached(piece => sent.Add(piece.Kind));
        using var stream = new RequestStream(_near, 1);
        foreach (var kind in new[] { PieceKind.Data, PieceKind.Open, PieceKind.Data }) stream.Send(kind);
        Assert.Equal([PieceKind.Open, PieceKind.Data], sent);
    }

    private static byte[] Noise(int length)
    {
        byte[] bytes = new byte[length];
        new Random(1).NextBytes(bytes);
        return bytes;
    }

    private static async Task SendAsync(RequestStream stream, byte[] bytes)
    {
        using (stream) await stream.WriteAsync(bytes);
    }

    private PieceWire Connect(int lose = -1) => new(_near, new PeerRequests(_accepted.TrySetResult), lose);

    private async Task<byte[]> ReceiveAsync()
    {
        using var received = new MemoryStream();
        await (await _accepted.Task).CopyToAsync(received);
        return received.ToArray();
    }
}
