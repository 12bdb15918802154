using Xunit;

namespace Cluster.Scenarios.Clients;

/// <summary>One seed: two clients send the same commands to Redis and to the cluster. Odd seeds speak RESP3.</summary>
internal sealed class DifferentialRun(int seed, int redisPort, int[] ports) : IDisposable
{
    private readonly RawConnection[] _redis = [new(redisPort), new(redisPort)];
    private readonly RawConnection[] _here = [new(ports[seed % ports.Length]), new(ports[(seed + 1) % ports.Length])];
    private readonly List<string> _history = [];

    public int Compared => _history.Count;

    /// <summary>The first difference with the commands before it; null if there was none.</summary>
    public string? Difference { get; private set; }

    public void Run(int steps)
    {
        var random = new Random(seed);
        var commands = new CommandGenerator(random);
        foreach (var connection in _redis.Concat(_here)) Assert.Contains("proto", connection.Call("HELLO", $"{2 + seed % 2}"));
        Both(0, ["FLUSHALL"]);
        for (int step = 0; step < steps && Difference is null; step++)
        {
            int client = random.Next(2), kind = random.Next(10);
            if (kind < 4) Both(client, [.. Enumerable.Range(0, random.Next(1, 20)).Select(_ => commands.OnKeys(oneShard: false))]);
            else if (kind < 5) Both(client, commands.OnConnection(), commands.OnConnection(), commands.OnConnection());
            else if (kind < 6) CompareState(commands.Pattern());
            else
            {
                Both(random.Next(4) == 0 ? 1 - client : client, commands.Watch());
                Both(random.Next(2), random.Next(12) == 0 ? ["FLUSHALL"] : commands.OnKeys(oneShard: true));
                Both(client, commands.Transaction());
            }
        }
    }

    public void Dispose()
    {
        foreach (var connection in _redis.Concat(_here)) connection.Dispose();
    }

    private void CompareState(string pattern)
    {
        string[] reads = ["GET", "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"];
        Both(0, [.. CommandGenerator.Keys.SelectMany(key => reads.Select(read => new[] { read, key })), ["DBSIZE"]]);
        string Scan(RawConnection at) => string.Concat(at.Scan("MATCH", pattern).Distinct().Select(key => $"<{key}>"));
        Compare(0, ["SCAN", "MATCH", pattern], Scan(_redis[0]), Scan(_here[0]));
    }

    private void Both(int client, params string[][] pipeline)
    {
        _redis[client].Send(pipeline);
        _here[client].Send(pipeline);
        foreach (string[] command in pipeline) Compare(client, command, _redis[client].Receive(), _here[client].Receive());
    }

    private void Compare(int client, string[] command, string expected, string actual)
    {
        _history.Add($"  client {client}: '{string.Join("' '", command)}' => {expected}".ReplaceLineEndings("|"));
        if (expected == actual || IsSameTime(command[0], expected, actual)) return;
        Difference ??= $"seed {seed}:\n{string.Join('\n', _history.TakeLast(12))}\n  but here => {actual}";
    }

    /// <summary>The two servers read their clocks at different moments. A time that was given as absolute has to match exactly.</summary>
    private static bool IsSameTime(string command, string expected, string actual)
    {
        if (command is not ("TTL" or "PTTL" or "EXPIRETIME" or "PEXPIRETIME") || !long.TryParse(actual[1..], out long here)) return false;
        long redis = long.Parse(expected[1..]), second = command[0] == 'P' ? 1000 : 1;
        return redis > 0 && redis < CommandGenerator.AbsoluteSeconds * second && Math.Abs(redis - here) <= 10 * second;
    }
}
