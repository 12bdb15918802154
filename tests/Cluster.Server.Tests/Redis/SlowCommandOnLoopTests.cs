using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Actors.Dispatch;
using Cluster.Server.Hosting.Network.Loops;
using Cluster.Server.Redis;
using Cluster.Server.Tests.Support;
using Cluster.Shards.Threads;
using Xunit;

namespace Cluster.Server.Tests.Redis;

/// <summary>`CONFIG GET port` asks for the listener, which shows on which thread the commands of its packet run.</summary>
public sealed class SlowCommandOnLoopTests : NodeClients
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_quick_command_runs_on_the_event_loop() => Assert.True(await RunsOnLoopAsync("PING\r\nCONFIG GET port"));

    [Theory]
    [InlineData("INFO")]
    [InlineData("latency histogram")]
    [InlineData("CLIENT LIST")]
    [InlineData("CLIENT KILL ID 999999")]
    [InlineData("ACL SAVE")]
    [InlineData("ACL SETUSER reader")]
    [InlineData("COMMAND COUNT")]
    [InlineData("CONFIG RESETSTAT")]
    public async Task A_command_that_may_take_long_leaves_the_event_loop(string command) =>
        Assert.False(await RunsOnLoopAsync(command + "\r\nCONFIG GET port"));

    [Fact]
    public async Task A_transaction_with_such_a_command_leaves_the_event_loop() =>
        Assert.False(await RunsOnLoopAsync("MULTI\r\nINFO\r\nCONFIG GET port", "EXEC"));

    /// <summary>Each packet is sent when a reply to the one before has come.</summary>
    private async Task<bool?> RunsOnLoopAsync(params string[] packets)
    {
        bool? wasOnLoop = null;
        var options = new RespOptions
        {
            Listener = () =>
            {
                wasOnLoop = WorkLoop.Current is not null;
                return ("", 0);
            },
        };
        var services = new RespServices(Guid.NewGuid(), "node-1", Main.Services.Topology, options) { Backend = Main.Services.Backend };
        using var loop = new EventLoop();
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        using var server = new LoopConnection(await listener.AcceptSocketAsync(), loop);
        var serving = new RespConnection(services, services.Sessions.Create(null, null), server, loop).RunAsync(default);
        foreach (string packet in packets)
        {
            await client.SendAsync(Encoding.ASCII.GetBytes(packet + "\r\n"));
            await client.ReceiveAsync(new byte[1]).WaitAsync(Patience);
        }

        client.Shutdown(SocketShutdown.Send);
        await serving.WaitAsync(Patience);
        return wasOnLoop;
    }
}
