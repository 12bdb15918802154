using System.Globalization;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Checks a write against its commit policy (docs/guarantees.md). It must not be acknowledged while required voters are down. It may be
/// lost only under a weak policy, only at a term change, and never after a read has returned it.
/// </summary>
/// <param name="policy">In the syntax of CLUSTER POLICY.</param>
internal sealed class PolicyChecker(string policy, ClusterHistory history)
{
    private readonly string _kind = policy.Split(' ')[0];
    private readonly int _number = policy.Split(' ') is [_, var number] ? int.Parse(number, CultureInfo.InvariantCulture) : 0;

    /// <summary>Returns the violation, or null.</summary>
    public string? Check(WrittenKey key)
    {
        if (key.Contradiction() is { } contradiction) return contradiction;
        var write = key.Write;
        var before = history.Samples.Last(sample => sample.End <= write.Begin).ShardOf(key.Name);
        if (write.IsAcknowledged)
        {
            string[] absent = [.. history.Outages.Where(o => o.Begin <= write.Begin && write.End <= o.End).Select(o => o.Node)];

            // If the voters have changed, it is unknown which of them counted.
            if (before.Voters.SequenceEqual(After(write.End, key).Voters) && !CanBeMet(before.Voters, absent))
                return $"{key.Name} was acknowledged under '{policy}' without {string.Join(", ", absent)}";
        }

        if (key.FirstMiss is not { } miss) return null;
        if (key.Reads.Any(read => read.Found)) return $"{key.Name} was read and is lost";
        if (SurvivesFailover(before.Voters.Length)) return $"{key.Name} was acknowledged under '{policy}' and is lost";
        var after = After(miss.End, key);
        return after.Number != before.Number || after.HighestTerm > before.LowestTerm ? null : $"{key.Name} is lost without a failover";
    }

    private ShardSample After(long moment, WrittenKey key) =>
        (history.Samples.Find(sample => sample.Begin >= moment) ?? history.Samples[^1]).ShardOf(key.Name);

    private bool SurvivesFailover(int voters) => _kind is not ("local" or "ack-n") || _number + 1 >= voters - (voters / 2);

    private bool CanBeMet(Voter[] voters, string[] absent)
    {
        var copies = Array.FindAll(voters, voter => !absent.Contains(voter.Node));
        bool isMajority = copies.Length > voters.Length / 2;
        return _kind switch
        {
            "local" or "ack-n" => copies.Length > _number,
            "quorum" => isMajority,
            "all" => copies.Length == voters.Length,
            "regions" => isMajority && copies.DistinctBy(voter => voter.Region).Count() >= _number,
            _ => throw new InvalidOperationException($"unknown policy '{policy}'"),
        };
    }
}
