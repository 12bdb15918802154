using System.Globalization;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Readers;

/// <summary>Raises a counter through a voter, and reads it on a reader after the bookmark. It must never be lower there.</summary>
internal sealed class BookmarkWorkload(Member[] voters, Member reader)
{
    private readonly string _key = $"bookmarked:{reader.Name}";
    private int _turn;

    public int Checked { get; private set; }

    /// <summary>The reader did not confirm the bookmark.</summary>
    public int Refused { get; private set; }

    public async Task RunAsync(CancellationToken stop)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!stop.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            try
            {
                using RespClient near = Connect(voters[_turn++ % voters.Length]), far = Connect(reader);
                await far.CallAsync("READONLY");
                for (int i = 0; i < 10 && !stop.IsCancellationRequested; i++) await StepAsync(near, far);
            }
            catch (Exception broken) when (broken is IOException or SocketException or TimeoutException or OperationCanceledException)
            {
                Refused++;
            }
        }
    }

    private static RespClient Connect(Member node) => RespClient.Connect(node.Host.Address, node.RespPort, MixedLoad.ReplyLimit);

    private static long NumberOf(Reply reply) => reply.Kind == ReplyKind.Nil ? 0 : long.Parse(reply.Text, CultureInfo.InvariantCulture);

    private async Task StepAsync(RespClient near, RespClient far)
    {
        if (await near.CallAsync("INCR", _key) is not { Kind: not ReplyKind.Error } written) return;
        if (await near.CallAsync("CLUSTER", "BOOKMARK") is not { Kind: not ReplyKind.Error } bookmark) return;
        if (!(await far.CallAsync("CLUSTER", "WAITBOOKMARK", bookmark.Text, "500")).IsOk) Refused++;
        else if (await far.CallAsync("GET", _key) is { Kind: not ReplyKind.Error } read)
            if (NumberOf(read) < NumberOf(written)) throw new InvalidOperationException($"{reader.Name} has {read}, not {written}");
            Checked++;
    }
}
