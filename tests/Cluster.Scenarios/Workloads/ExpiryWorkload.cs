using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

/// <summary>Reads keys before and after they expire. Their lifetimes range from shorter than a failover to longer than the run.</summary>
internal sealed class ExpiryWorkload(string prefix, int seed) : Workload(seed)
{
    private const int Recent = 30;

    private static readonly int[] Seconds = [1, 2, 3, 5, 10, 20, 50, 1_800];

    private readonly List<(WrittenKey Key, int Seconds)> _keys = [];

    public override async Task<IEnumerable<string>> JudgeAsync(RespClient reader, Tally tally)
    {
        await ReadAllAsync(reader, _keys.Select(entry => entry.Key));
        tally.Add("expiry.keys", _keys.Count(entry => entry.Key.AppliedBy != Operation.Never));
        tally.Add("expiry.expired", _keys.Count(entry => entry.Key.FirstMiss is not null));
        tally.Add("expiry.reads", _keys.Sum(entry => entry.Key.Reads.Count));
        return _keys.Select(entry => ExpiryChecker.Check(entry.Key, TimeSpan.FromSeconds(entry.Seconds))).OfType<string>();
    }

    protected override Task StepAsync(RespClient connection)
    {
        if (_keys.Count > 0 && Random.Next(5) > 0)
        {
            int among = Random.Next(3) == 0 ? _keys.Count : Math.Min(Recent, _keys.Count);
            return ReadAsync(connection, _keys[^(1 + Random.Next(among))].Key);
        }

        string name = $"{prefix}:expiring:{_keys.Count}";
        int seconds = Seconds[Random.Next(Seconds.Length)];
        var write = new TimedWrite();
        _keys.Add((new WrittenKey(name, write), seconds));
        return Random.Next(2) == 0
            ? WriteAsync(connection, write, "SET", name, name, "EX", $"{seconds}")
            : WriteAsync(connection, write, "SET", name, name, "NX", "PX", $"{seconds * 1_000}");
    }
}
