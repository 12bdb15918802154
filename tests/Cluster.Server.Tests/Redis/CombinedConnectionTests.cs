using System.IO.Pipelines;
using System.Text;
using Cluster.Server.Backend;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>Which writes of connections are combined (C29). The test's thread is their loop.</summary>
public sealed class CombinedConnectionTests : IDisposable
{
    private readonly FakeShards _shards = new(1);
    private readonly ManualLoop _loop = new();
    private readonly Client _first, _second;

    public CombinedConnectionTests()
    {
        var topology = new FixedTopology();
        var services = new RespServices(Guid.NewGuid(), "node-1", topology, new RespOptions { Version = "1.2.3" })
        {
            Backend = new RespBackend(_shards.Router, _shards.Directory),
        };
        (_first, _second) = (new Client(services, _loop), new Client(services, _loop));
    }

    public void Dispose()
    {
        _first.Close();
        _second.Close();
    }

    [Fact]
    public async Task Each_connection_gets_its_own_reply_in_its_own_protocol()
    {
        Pass((_second, "HELLO 3"));
        await _second.TakeRepliesAsync();
        Pass((_first, "SET k 1 NX"), (_second, "SET k 2 NX"));
        Assert.Equal([(0, false, 2)], _shards.Batches);
        Assert.Equal(("+OK\r\n", "_\r\n"), (await _first.TakeRepliesAsync(), await _second.TakeRepliesAsync()));
    }

    [Theory]
    [InlineData("PING", "SET k v", 2)]
    [InlineData("PING", "LPUSH k v", 2)]
    [InlineData("PING", "SET k v GET", 0)]
    [InlineData("PING", "LPOP k", 0)]
    [InlineData("PING", "SREM k v", 0)]
    [InlineData("PING", "SET k v\r\nGET k", 0)]
    [InlineData("CLUSTER POLICY local", "SET k v", 0)]
    [InlineData("HELLO 3\r\nCLIENT TRACKING ON NOLOOP", "SET k v", 0)]
    public async Task Only_plain_single_writes_are_combined(string before, string command, int combined)
    {
        foreach (string line in before.Split("\r\n"))
        {
            Pass((_first, line), (_second, line));
            await _first.TakeRepliesAsync();
            await _second.TakeRepliesAsync();
        }

        Pass((_first, command), (_second, command));
        Assert.NotEmpty(_shards.Batches);
        Assert.Equal(combined, _shards.Router.Combiners.Counters.Combined);
    }

    [Fact]
    public async Task A_command_waits_for_the_combined_write_before_it()
    {
        _shards.Hold(0);
        Pass((_first, "SET k 1"), (_second, "SET other 1"), (_first, "SET k 2"));
        Assert.True(await _shards.ArrivedAsync());
        Assert.Equal((1, 2), (_shards.HeldBatches(0), _shards.Held(0).Count));

        _shards.AnswerOldest(0);
        Pass();
        Assert.True(await _shards.ArrivedAsync());
        Assert.Equal("2"u8, _shards.Held(0).Value(0));
    }

    [Fact]
    public void A_client_that_sends_ahead_of_its_replies_keeps_its_own_batches()
    {
        _shards.Hold(0);
        Pass((_first, "GET k"), (_first, "SET k 1"), (_second, "SET other 1"));
        Assert.Equal(3, _shards.HeldBatches(0));
        _shards.LetGo(0);
        Pass();
        Pass((_first, "SET k 2"), (_second, "SET other 2"));
        Assert.Equal(5, _shards.Batches.Count);
    }

    private void Pass(params (Client Client, string Command)[] sent)
    {
        foreach (var (client, command) in sent) _loop.Post(new Send(client, command));
        _loop.RunAll();
    }

    private sealed record Send(Client Client, string Command) : IThreadPoolWorkItem
    {
        public void Execute() => Client.Send(Command);
    }

    private sealed class Client : IDuplexPipe
    {
        private readonly Pipe _toServer = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
        private readonly Pipe _toClient = new();
        private readonly Task _running;

        public Client(RespServices services, WorkLoop loop) =>
            _running = new RespConnection(services, services.Sessions.Create(null, null), this, loop).RunAsync(CancellationToken.None);

        PipeReader IDuplexPipe.Input => _toServer.Reader;

        PipeWriter IDuplexPipe.Output => _toClient.Writer;

        public void Send(string command) => Assert.True(_toServer.Writer.WriteAsync(Encoding.ASCII.GetBytes(command + "\r\n")).IsCompleted);

        public async Task<string> TakeRepliesAsync()
        {
            var result = await _toClient.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(60));
            string replies = Encoding.ASCII.GetString(result.Buffer);
            _toClient.Reader.AdvanceTo(result.Buffer.End);
            return replies;
        }

        public void Close()
        {
            Assert.Null(_running.Exception);
            _toServer.Writer.Complete();
        }
    }

    private sealed class ManualLoop : WorkLoop
    {
        private readonly System.Collections.Concurrent.ConcurrentQueue<IThreadPoolWorkItem> _posted = new();

        public override bool HasOtherWork => !_posted.IsEmpty;

        public override void Post(IThreadPoolWorkItem work) => _posted.Enqueue(work);

        public override void PostUrgent(IThreadPoolWorkItem work) => Post(work);

        public override void PostTurn(IThreadPoolWorkItem turn) => Post(turn);

        public override void Defer(IThreadPoolWorkItem work) => Post(work);

        public void RunAll()
        {
            Current = this;
            while (_posted.TryDequeue(out var work)) Execute(work);
            Current = null;
        }
    }
}
