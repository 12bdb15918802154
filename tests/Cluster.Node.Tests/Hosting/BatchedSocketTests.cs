using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Node.Hosting;
using Cluster.Node.Resp;
using Xunit;

namespace Cluster.Node.Tests.Hosting;

public sealed class BatchedSocketTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly List<Socket> _sockets = [];

    public void Dispose() => _sockets.ForEach(socket => socket.Dispose());

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Each_call_of_a_batch_has_its_own_outcome(bool triesRing)
    {
        using var batch = new TransferBatch(triesRing);
        bool hadRing = batch.HasRing;
        // So many rounds take the ring's queues past their ends.
        for (int round = 1; round < 30; round++)
        {
            var (silent, talking, ended, reset, closed) = (Connect(), Connect(), Connect(), Connect(), Connect());
            talking.Client.Send(Bytes(round));
            ended.Client.Shutdown(SocketShutdown.Send);
            reset.Client.Close(timeout: 0);
            closed.Server.Dispose();
            Assert.All([talking, ended, reset], pair => Assert.True(pair.Server.Poll(Patience, SelectMode.SelectRead)));
            SocketTransfer[] transfers =
            [
                .. new[] { silent, reset, closed, ended, talking, reset, silent }
                    .Select((pair, i) => new SocketTransfer(pair.Server.SafeHandle, sends: i >= 5, new Work(() => { }))),
            ];
            foreach (var send in transfers[5..]) send.Assign(Bytes(round + 100));
            Array.ForEach(transfers, batch.Add);
            batch.Run();

            Assert.Equal(
                [SocketCalls.WouldBlock, SocketCalls.Failed, SocketTransfer.NotMade, 0, round, SocketCalls.Failed, round + 100],
                transfers.Select(transfer => transfer.TakeResult()).ToArray());
            Assert.Equal(Bytes(round), transfers[4].Bytes.ToArray());
            Assert.Equal(Bytes(round + 100), Receive(silent.Client, round + 100));
        }

        Assert.Equal(hadRing, batch.HasRing);
    }

    [Fact]
    public async Task Clients_that_are_ready_together_get_their_own_bytes_back_at_any_length()
    {
        using var loop = new EventLoop();
        var pairs = Enumerable.Range(0, 70).Select(_ => Connect()).ToArray();
        var echoing = Task.WhenAll(pairs.Select(pair => EchoAsync(new LoopConnection(pair.Server, loop))));
        foreach (int shortest in (int[])[1, 1, SocketTransfer.BytesMax - 35, 5, 5, 9000, 100])
        {
            await OnLoopAsync(loop, () => pairs.Select((pair, i) => pair.Client.Send(Bytes(shortest + i))).Sum());
            Assert.All(pairs, (pair, i) => Assert.Equal(Bytes(shortest + i), Receive(pair.Client, shortest + i)));
        }

        foreach (var pair in pairs) pair.Client.Shutdown(SocketShutdown.Send);
        await echoing.WaitAsync(Patience);
    }

    [Fact]
    public async Task What_a_full_socket_leaves_of_a_batched_send_follows_once_the_client_reads()
    {
        const int pieceBytes = 1999;
        using var loop = new EventLoop();
        var (client, server) = Connect();
        server.SendBufferSize = 16 << 10;
        await using var connection = new LoopConnection(server, loop);
        var sink = new ReplySink(connection.Output, new RespMetrics());
        var other = new SocketTransfer(Connect().Server.SafeHandle, sends: false, new Work(() => { }));
        byte[] bytes = Bytes(16 << 20);
        int length = 0;
        var flushing = Task.CompletedTask;
        for (; flushing.IsCompleted; length += pieceBytes)
        {
            sink.Buffer.Write(bytes.AsSpan(length, pieceBytes));
            await await OnLoopAsync(loop, () =>
            {
                other.TakeResult();
                loop.Post(other);
                return sink.BeginFlushAsync().AsTask();
            });
            Assert.True(sink.IsInBatch);
            flushing = sink.EndFlushAsync().AsTask();
        }

        Assert.Equal(bytes[..length], await Task.Run(() => Receive(client, length)));
        await flushing.WaitAsync(Patience);
    }

    private static async Task EchoAsync(LoopConnection connection)
    {
        var sink = new ReplySink(connection.Output, new RespMetrics());
        while (await connection.Input.ReadAsync().ConfigureAwait(false) is { IsCompleted: false } read)
        {
            sink.Buffer.Write(read.Buffer.FirstSpan);
            connection.Input.AdvanceTo(read.Buffer.End);
            await sink.BeginFlushAsync().ConfigureAwait(false);
            await sink.EndFlushAsync().ConfigureAwait(false);
        }
    }

    private static Task<T> OnLoopAsync<T>(EventLoop loop, Func<T> work)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(new Work(() => done.SetResult(work())));
        return done.Task.WaitAsync(Patience);
    }

    private static byte[] Bytes(int length)
    {
        byte[] bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }

    private static byte[] Receive(Socket client, int length)
    {
        using var stream = new NetworkStream(client) { ReadTimeout = (int)Patience.TotalMilliseconds };
        byte[] bytes = new byte[length];
        stream.ReadExactly(bytes);
        return bytes;
    }

    private (Socket Client, Socket Server) Connect()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.Connect(listener.LocalEndpoint);
        var server = listener.AcceptSocket();
        server.Blocking = false;
        _sockets.AddRange(client, server);
        return (client, server);
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
