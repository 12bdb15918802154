using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>What the operator does during one chore without a verb.</summary>
internal sealed class ByHand(World world, Desk desk)
{
    private readonly string[] _oldKeys = desk.Store.KeysOfNodes;

    public bool HasRevokedKeys { get; private set; }

    /// <summary>For nodes that have no other key, the restart by the supervisor is the whole rotation.</summary>
    public bool IsEnvironmentInUse => desk.Store.KeyInUse == world.Site.Servers[0].StoreKey;

    /// <summary>The machine that has been stopped for good.</summary>
    public NodeMachine? Retired { get; private set; }

    /// <summary>A line in parentheses.</summary>
    public async Task DoAsync(string[] words)
    {
        world.Report.Say(string.Join(' ', words));
        switch (words.Select(word => word.Trim('(', ')')).ToArray())
        {
            case ["edit-environment", var key]:
                foreach (var server in world.Site.Servers) server.StoreKey = key;
                break;
            case ["restart-by-supervisor"]:
                await RestartSteps.RestartAsync(world, Step.Parse("restart"));
                break;
            case ["install", var build]:
                world.Site.Build.SwitchTo(NodeProcess.DefaultProgram);
                string program = world.Site.Build.SwitchToCopy();
                if (build == "incomplete") File.Delete($"{program}.dll");
                break;
            case ["stop", var name]:
                if (world.Fleet.Members.Find(member => member.Name == name) is not { } node) break;
                await node.StopAsync();
                world.Fleet.Remove(node);
                Retired = node;
                break;
            default:
                throw new FormatException($"nobody can do {words[0]}");
        }
    }

    /// <summary>The operator does this whenever a verb says so.</summary>
    public void RevokeOldKeys()
    {
        world.Report.Say($"(revoke {string.Join(", ", _oldKeys)})");
        foreach (string key in _oldKeys) desk.Store.Revoke(key);
        HasRevokedKeys = true;
    }

    /// <summary>No verb can know whether the clients have the file in keep. So this is the one step that is never forgotten.</summary>
    public async Task HandOutAsync()
    {
        string had = File.ReadAllText(desk.ClientsFile), kept = File.ReadAllText(world.Site.Authority);
        File.WriteAllText(desk.ClientsFile, kept);
        if (!kept.Split('\n').Except(had.Split('\n')).Any()) return;
        using var deployment = world.Outages.ExcuseAll();
        await world.Shops.StartAgainAsync();
    }

    /// <summary>After a finding, so that the life can go on: keep gets what the nodes have.</summary>
    public async Task FetchAuthorityAsync()
    {
        string fetched = desk.NewPath("keep");
        var printed = await world.Fleet.TryAsync("keep", "--keep", fetched);
        if (printed.Code != 0) throw new InvalidOperationException($"nobody can reach the cluster any more: {printed.Text}");
        foreach (string file in Directory.GetFiles(fetched))
            File.Copy(file, Path.Combine(world.Site.Keep, Path.GetFileName(file)), overwrite: true);
    }

    /// <summary>After a finding, so that the life can go on.</summary>
    public Task StartAgainAsync(NodeMachine node)
    {
        world.Site.Build.SwitchTo(NodeProcess.DefaultProgram);
        return node.StartAsync();
    }
}
