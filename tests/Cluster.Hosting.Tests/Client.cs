using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Cluster.Hosting.Tests;

internal static class Client
{
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(90);

    /// <summary>The reply's line, or the content of a bulk reply.</summary>
    public static async Task<string?> CallAsync(this ClusterNode node, string command)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(node.Endpoint));
        await socket.GetStream().WriteAsync(Encoding.UTF8.GetBytes(command + "\r\n"));
        using var reader = new StreamReader(socket.GetStream());
        string? line = await reader.ReadLineAsync().WaitAsync(Patience);
        return line is ['$', not '-', ..] ? await reader.ReadLineAsync() : line;
    }

    /// <summary>The whole text of all replies.</summary>
    public static async Task<string> RepliesAsync(this ClusterNode node, params string[] commands)
    {
        using var deadline = new CancellationTokenSource(Patience);
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(node.Endpoint), deadline.Token);
        await socket.GetStream().WriteAsync(Encoding.UTF8.GetBytes($"{string.Join("\r\n", commands)}\r\nQUIT\r\n"), deadline.Token);
        using var reader = new StreamReader(socket.GetStream());
        return await reader.ReadToEndAsync(deadline.Token);
    }

    /// <summary>Returns when the move has finished.</summary>
    public static async Task ReshardAsync(this ClusterNode node, string goal)
    {
        string before = (await node.CallAsync("CLUSTER RESHARD STATUS"))!.Split(' ')[0];
        await EventuallyAsync(async () => Xunit.Assert.DoesNotMatch("^-", await node.CallAsync($"CLUSTER RESHARD {goal}")));
        await EventuallyAsync(async () =>
            Xunit.Assert.Matches($"^(?!{before} ).* state=finished ", await node.CallAsync("CLUSTER RESHARD STATUS")));
    }

    /// <summary>Repeats assertions about a state that no event announces.</summary>
    public static async Task EventuallyAsync(Func<Task> assertions)
    {
        using var deadline = new CancellationTokenSource(Patience);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(250));
        while (true)
        {
            try
            {
                await assertions();
                return;
            }
            catch (Xunit.Sdk.XunitException) when (!deadline.IsCancellationRequested)
            {
                await timer.WaitForNextTickAsync();
            }
        }
    }
}
