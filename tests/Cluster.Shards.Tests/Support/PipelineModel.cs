using System.Text.RegularExpressions;
using Xunit;

namespace Cluster.Shards.Tests.Support;

/// <summary>
/// The only client of a shard. It sends random pipelines and compares every reply with a dictionary that executes them in order.
/// Filler writes push values out of the log's buffer, so that many commands wait for the disk.
/// </summary>
/// <param name="mayBeRefused">Definite rejections are allowed. Replies are then short enough for the session table.</param>
internal sealed partial class PipelineModel(TestClient client, int seed, bool mayBeRefused)
{
    private const int BatchesInFlight = 12;

    private readonly Random _random = new(seed);
    private readonly SortedDictionary<string, string> _keys = new(StringComparer.Ordinal);
    private int _checked;

    private sealed record Step(CommandKind Kind, string Key = "", string Value = "", CommandFlags Flags = CommandFlags.None);

    /// <summary>Replies so far that were no rejections.</summary>
    public int Checked => Volatile.Read(ref _checked);

    public async Task Run(CancellationToken stop)
    {
        var sent = new Queue<(Step[] Steps, Task<string[]> Replies)>();
        while (!stop.IsCancellationRequested || sent.Count > 0)
        {
            while (!stop.IsCancellationRequested && sent.Count < BatchesInFlight)
            {
                Step[] steps = [.. Enumerable.Range(0, _random.Next(1, 5)).Select(_ => Draw())];
                sent.Enqueue((steps, client.Submit(0, batch => Fill(batch, steps))));
            }

            if (!sent.TryDequeue(out var oldest)) continue;
            foreach (var (step, reply) in oldest.Steps.Zip(await oldest.Replies)) Check(step, reply);
        }
    }

    /// <summary>The keys in a reply to SCAN, sorted.</summary>
    public static string KeysOf(string reply) =>
        string.Concat(KeyName().Matches(reply).Select(m => m.Value).Order(StringComparer.Ordinal));

    [GeneratedRegex("<key[a-z0-9]+>")]
    private static partial Regex KeyName();

    private static void Fill(CommandBatch batch, Step[] steps)
    {
        foreach (var step in steps)
        {
            if (step.Kind == CommandKind.Scan) batch.Arguments.AddScan(default, 1000, default);
            else batch.Add(step.Kind, TestClient.Bytes(step.Key), TestClient.Bytes(step.Value), step.Flags);
        }
    }

    private Step Draw()
    {
        string key = $"<key{_random.Next(12)}>";
        string value = $"{_random.Next()}".PadRight(mayBeRefused ? 10 : 1000, '.');
        return _random.Next(100) switch
        {
            < 30 => new Step(CommandKind.Get, key),
            < 42 => new Step(CommandKind.Set, key, value),
            < 56 => new Step(CommandKind.Set, key, value, CommandFlags.ReturnOld),
            < 66 => new Step(CommandKind.Delete, key),
            < 78 => new Step(CommandKind.Scan),
            < 86 => new Step(CommandKind.Count),
            < 99 => new Step(CommandKind.Set, "<keyfiller>", new string('f', 16 << 10)),
            _ => new Step(CommandKind.FlushAll),
        };
    }

    private void Check(Step step, string reply)
    {
        bool isRefused = TestClient.IsRefusal(reply);
        if (isRefused && mayBeRefused) return;
        if (step.Kind == CommandKind.Scan && !isRefused) reply = KeysOf(reply);
        string expected = Execute(step);
        Assert.True(expected == reply, $"reply {_checked}, {step.Kind} {step.Key}: {reply.TrimEnd('.')}, not {expected.TrimEnd('.')}");
        Interlocked.Increment(ref _checked);
    }

    private string Execute(Step step)
    {
        string old = _keys.GetValueOrDefault(step.Key, "nil");
        switch (step.Kind)
        {
            case CommandKind.Set:
                _keys[step.Key] = step.Value;
                return step.Flags == CommandFlags.ReturnOld ? old : "OK";
            case CommandKind.Delete:
                return _keys.Remove(step.Key) ? "1" : "0";
            case CommandKind.Scan:
                return string.Concat(_keys.Keys);
            case CommandKind.Count:
                return $"{_keys.Count}";
            case CommandKind.FlushAll:
                _keys.Clear();
                return "OK";
            default:
                return old;
        }
    }
}
