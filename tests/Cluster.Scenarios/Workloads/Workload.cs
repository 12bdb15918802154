using System.Diagnostics;
using System.Net.Sockets;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

/// <summary>Connects to any node, with <see cref="MixedLoad.ReplyLimit"/>.</summary>
internal delegate Task<RespClient> Dial(Random random);

/// <summary>A client with its own keys and one command in flight. It changes nodes occasionally and when its connection breaks.</summary>
internal abstract class Workload(int seed)
{
    private const int StepsPerConnection = 20;

    protected Random Random { get; } = new(seed);

    public async Task RunAsync(Dial dial, TimeSpan pace, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(pace);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                using var connection = await dial(Random);
                for (int i = 0; i < StepsPerConnection && !stop.IsCancellationRequested; i++)
                {
                    await StepAsync(connection);
                    await timer.WaitForNextTickAsync(CancellationToken.None);
                }
            }
            catch (Exception broken) when (broken is IOException or SocketException or TimeoutException or OperationCanceledException)
            {
                await timer.WaitForNextTickAsync(CancellationToken.None);
            }
        }
    }

    /// <summary>Reads everything again and counts the checks. Call it after the run, on a healthy cluster.</summary>
    /// <returns>The violations.</returns>
    public abstract Task<IEnumerable<string>> JudgeAsync(RespClient reader, Tally tally);

    protected abstract Task StepAsync(RespClient connection);

    /// <summary>Any error but a definite refusal or an unknown outcome ends the run.</summary>
    protected static async Task<Reply> CallAsync(RespClient connection, params string[] command)
    {
        var reply = await connection.CallAsync(command);
        if (reply is { Kind: ReplyKind.Error, IsDefiniteRefusal: false, IsUnknownOutcome: false })
            throw new InvalidOperationException($"{string.Join(' ', command)}: {reply}");
        return reply;
    }

    /// <summary>Notes the outcome in <paramref name="write"/>; it stays unknown if the connection breaks.</summary>
    protected static async Task WriteAsync(RespClient connection, TimedWrite write, params string[] command)
    {
        var reply = await CallAsync(connection, command);
        if (reply.Kind != ReplyKind.Error) write.End = Stopwatch.GetTimestamp();
        write.IsRefused = reply.IsDefiniteRefusal;
    }

    protected static async Task ReadAsync(RespClient connection, WrittenKey key)
    {
        long begin = Stopwatch.GetTimestamp();
        Note(key, begin, await CallAsync(connection, "GET", key.Name));
    }

    protected static async Task ReadAllAsync(RespClient reader, IEnumerable<WrittenKey> keys)
    {
        foreach (var part in keys.Chunk(200))
        {
            long begin = Stopwatch.GetTimestamp();
            await reader.SendAsync(part.Select(key => (string[])["GET", key.Name]));
            foreach (var (key, first) in part.Zip(await reader.ReceiveAsync(part.Length)))
            {
                var reply = first.Kind == ReplyKind.Error ? await reader.AnswerAsync("GET", key.Name) : first;
                if (reply.Kind == ReplyKind.Error) throw new InvalidOperationException($"GET {key.Name}: {reply}");
                Note(key, begin, reply);
            }
        }
    }

    private static void Note(WrittenKey key, long begin, Reply reply)
    {
        if (reply.Kind == ReplyKind.Bulk && reply.Text != key.Name) throw new InvalidOperationException($"{key.Name} holds {reply}");
        if (reply.Kind != ReplyKind.Error) key.Reads.Add(new KeyRead(begin, Stopwatch.GetTimestamp(), reply.Kind == ReplyKind.Bulk));
    }
}
