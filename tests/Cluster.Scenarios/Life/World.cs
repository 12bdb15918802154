using System.Collections.Concurrent;
using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Careless;
using Cluster.Scenarios.Life.Clients;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Life;

/// <summary>All that steps act on and checks look at.</summary>
internal sealed record World(
    Site Site, Administrator Administrator, Fleet Fleet, Outages Outages, Shops Shops, Mirrors Mirrors, Report Report)
{
    /// <summary>Each step gets a world with its own.</summary>
    public required Random Random { get; init; }

    /// <summary>Where steps record the times in which a node stored nothing. Null in a round that may change the voters.</summary>
    public ClusterHistory? History { get; init; }

    public required RestorableTimes Restorable { get; init; }

    public required Desk Desk { get; init; }

    /// <summary>Each reads what a step has imported. They run again at the end, after later steps have carried that data.</summary>
    public ConcurrentQueue<Func<Task>> ImportChecks { get; } = [];

    /// <summary>Finds the member that a step's argument describes. Without a leader, any member stands in for it.</summary>
    public async Task<NodeMachine> ChooseAsync(string target)
    {
        var members = Fleet.Members;
        if (target == "oldest") return members[0];
        if (target == "newest") return members[^1];
        string? leader = (await Fleet.StatusAsync()).Shards.FirstOrDefault()?.Leader;
        var fitting = members.FindAll(member => (member.Name == leader) == (target == "leader"));
        var choices = fitting.IsEmpty ? members : fitting;
        return choices[Random.Next(choices.Count)];
    }

    /// <summary>Holds a fault in which those nodes certainly store nothing, so that no write can be acknowledged by them.</summary>
    public async Task HoldSilentAsync(IEnumerable<NodeMachine> nodes, TimeSpan time)
    {
        long begin = Stopwatch.GetTimestamp();
        await Hold.ForAsync(time);
        if (History is null) return;
        lock (History) History.Outages.AddRange(nodes.Select(node => new Outage(node.Name, begin, Stopwatch.GetTimestamp())));
    }
}

/// <summary>Moments before this have none of the applications' data, were in an archive that is lost, or had a wrong clock.</summary>
internal sealed class RestorableTimes
{
    public DateTime From { get; set; } = DateTime.MaxValue;

    /// <summary>The moment at which the last rotation of a key or move of the archive began, and its timestamp.</summary>
    public (DateTime Moment, long Stamp)? BeforeRotation { get; private set; }

    public void MarkRotation() => BeforeRotation = (DateTime.UtcNow, Stopwatch.GetTimestamp());
}
