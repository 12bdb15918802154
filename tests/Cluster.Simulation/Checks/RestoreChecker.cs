using Cluster.Archive.Moves;
using Cluster.Commands.Keys;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Shards.Resharding;
using Cluster.Simulation.Bugs;
using Cluster.Simulation.World;
using Cluster.Storage.Keys;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Gives cuts of the committed logs to the restore's <see cref="MoveChoice"/>. The chosen shards must have every key once, and a child
/// among them its whole copy. If all logs are cut at one moment, no shard that has served by then may be newer than the chosen ones.
/// </summary>
internal sealed class RestoreChecker(SimulatedWorld world)
{
    private readonly SimulationRandom _random = new(world.Options.Seed);

    /// <summary>The phases that each shard has committed, in order.</summary>
    private readonly Dictionary<int, List<MovePhase>> _phases = [];

    public void Committed(int shard, MovePhase phase)
    {
        if (!_phases.TryGetValue(shard, out var phases))
            _phases[shard] = phases = [];
        phases.Add(phase);
        var map = world.Moves!.Layout.Map;
        Restore(map, _phases.ToDictionary(static log => log.Key, log => log.Value[.._random.Below(log.Value.Count + 1)]));
        int made = Restore(map, _phases);
        foreach (var (served, _) in _phases.Where(log => log.Value.Contains(MovePhase.Open) && map[log.Key].BornIn > made))
            world.Fail($"a restore goes back to move {made}, although shard {served} has served");
    }

    private int Restore(ShardMap map, Dictionary<int, List<MovePhase>> cuts)
    {
        var history = ArchivedMap.Of(map)!;
        int made = MoveChoice.Make(history, child => IsReady(child), parent => Has(parent, MovePhase.Sealed));
        var chosen = history.After(made);
        foreach (int child in chosen.Where(shard => map[shard].BornIn > 0 && !Has(shard, MovePhase.Ready)))
            world.Fail($"a restore takes shard {child} before its copy is whole");
        for (int database = 0; database < Databases.Usual; database++)
        {
            int next = 0;
            foreach (var (first, last) in chosen.Select(shard => map[shard].Keys.SlotsOf(database)).Where(static s => s.Last >= 0).Order())
                next = first == next ? last + 1 : -1;
            if (next != HashSlot.Count)
                world.Fail($"a restore takes shards {string.Join(", ", chosen)}, which do not have each key of database {database} once");
        }

        _ = made == map.Moves ? world.Coverage.RestoresAfterMove++ : world.Coverage.RestoresBeforeMove++;
        return made;

        bool Has(int shard, MovePhase phase) => cuts.GetValueOrDefault(shard)?.Contains(phase) == true;

        bool IsReady(int child) => world.Options.SeamBug == SeamBug.RestoreNeedsOneReady
            ? history.ChildrenOf(map[child].BornIn).Exists(sibling => Has(sibling, MovePhase.Ready))
            : Has(child, MovePhase.Ready);
    }
}
