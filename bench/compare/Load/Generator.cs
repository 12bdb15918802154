using System.Net;

namespace Cluster.Bench.Compare.Load;

/// <summary>Connects the clients of a measurement, and shares them out among threads.</summary>
internal static class Generator
{
    /// <param name="serverTime">The server's processor time so far. It is read when all clients have connected, and at the end.</param>
    /// <param name="during">Runs beside a load at full speed, which lasts until it has returned.</param>
    public static Sample Run(
        Target target, Work work, TimeSpan duration, int threads = 1, Func<TimeSpan>? serverTime = null, Action? during = null)
    {
        if (work.Library is { } library)
        {
            var before = serverTime?.Invoke();
            return library(target, work, duration) with { ServerTime = serverTime?.Invoke() - before ?? TimeSpan.Zero };
        }

        var routes = work.IsFill ? [(target.Addresses[0], [])] : Routes(target, work);
        threads = work.IsFill ? 1 : Math.Min(threads, work.Clients);
        var clients = new List<(Client Client, int[] Keys)>();
        try
        {
            for (int i = 0; i < work.Clients; i++)
            {
                var (address, keys) = routes[i % routes.Length];
                clients.Add((Connect(target, address, work), keys));
            }

            var step = during is null ? Task.CompletedTask : Task.Factory.StartNew(during, TaskCreationOptions.LongRunning);
            var loops = Enumerable.Range(0, threads).Select(thread => new ClientLoop(
                [.. clients.Where((_, i) => i % threads == thread)], work, (double)work.PerSecond / threads, duration, step));
            var running = loops.Select(loop => Task.Factory.StartNew(loop.Run, TaskCreationOptions.LongRunning));
            var (server, own) = (serverTime?.Invoke(), Environment.CpuUsage.TotalTime);
            var parts = Task.WhenAll(running).GetAwaiter().GetResult();
            step.GetAwaiter().GetResult();
            return Sample.Join(parts) with
            {
                ServerTime = serverTime?.Invoke() - server ?? TimeSpan.Zero,
                ClientTime = Environment.CpuUsage.TotalTime - own,
            };
        }
        finally
        {
            foreach (var (client, _) in clients) client.Dispose();
        }
    }

    private static Client Connect(Target target, DnsEndPoint address, Work work) =>
        target.IsEtcd ? new EtcdClient(new Connection(address, target.Tls), work)
        : work.RequestsPerWrite > 0 ? new MixedClient(Resp.Connect(target, address), work)
        : new RespClient(Resp.Connect(target, address), work, target.Wait);

    /// <summary>Where clients connect, and which keys they send there. No keys means all.</summary>
    private static (DnsEndPoint Address, int[] Keys)[] Routes(Target target, Work work) => target.Routing == Routing.Leaders
        ? new SlotMap(target).Split(work.Keys)
        : [.. target.Addresses.Select(address => (address, Array.Empty<int>()))];
}
