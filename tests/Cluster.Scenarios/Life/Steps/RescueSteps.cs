using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>The recipes of docs/operations/repair.md.</summary>
internal static class RescueSteps
{
    /// <summary>Flips a bit in the log of a stopped follower, and repairs that replica if <c>verify</c> says so.</summary>
    public static async Task DamageAsync(World world, Step step)
    {
        var shard = (await world.Fleet.TopologyAsync()).Shards.First(row => row.FirstSlot is not null);
        var follower = world.Fleet.Members.First(node => node.Name != shard.Leader && shard.Voters.Contains(node.Name));
        await ProcessFaults.OnAsync(world, follower, async node =>
        {
            await node.StopAsync();
            string segment = Directory.GetFiles(Path.Combine(node.Data, $"shard-{shard.Shard:D4}"), "wal-*").Max(StringComparer.Ordinal)!;
            byte[] bytes = await File.ReadAllBytesAsync(segment);
            int written = bytes.AsSpan().LastIndexOfAnyExcept((byte)0);
            bytes[world.Random.Next(written / 2, written)] ^= 1;
            await File.WriteAllBytesAsync(segment, bytes);
            var verified = await node.TypeAsync("verify", "--data", "data");
            world.Report.Say($"verify ends with code {verified.Code}");
            if (verified.Code != 0) await SucceedAsync(node, "repair", "--data", "data", "--shard", $"{shard.Shard}");
            await node.StartAsync();
        });
    }

    /// <summary>All nodes but one are lost for good. The survivor has led every shard, so the recovery must lose no write.</summary>
    public static async Task LoseMajorityAsync(World world, Step step)
    {
        var fleet = world.Fleet;
        var survivor = await world.ChooseAsync("leader");
        await MemberSteps.TryTransferAsync(world, survivor);
        var shards = (await fleet.TopologyAsync()).Shards;
        if (shards.Any(shard => shard.Life == "retired" ? !shard.Voters.Contains(survivor.Name) : shard.Leader != survivor.Name))
        {
            world.Report.Say("no node can lead every shard");
            return;
        }

        var lost = fleet.Members.Remove(survivor);
        using var outage = world.Outages.Impair(fleet.Members);
        world.Mirrors.Dispose();
        await Task.WhenAll(lost.Select(node => node.KillAsync()));
        lost.ForEach(fleet.Remove);
        await survivor.StopAsync();
        string names = string.Join(',', lost.Select(node => node.Name));
        await SucceedAsync(survivor, "unsafe-recover", "--data", "data", "--give-up", names, "--accept-loss");
        await survivor.StartAsync();
        lost.ForEach(fleet.Free);
        await fleet.JoinAsync();
        await fleet.JoinAsync();
        await world.Mirrors.StartOverAsync();
        world.Restorable.From = DateTime.UtcNow;
    }

    private static async Task SucceedAsync(NodeMachine node, params string[] verb)
    {
        if (await node.TypeAsync(verb) is { Code: not 0 } failed)
            throw new InvalidOperationException($"`cluster {string.Join(' ', verb)}` ends with code {failed.Code}: {failed.Text}");
    }
}
