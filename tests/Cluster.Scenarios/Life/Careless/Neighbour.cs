using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Careless;

/// <summary>Another cluster of the same operator. It has one idle node, and its archive in the same bucket.</summary>
internal sealed class Neighbour(Machine machine, string archive, string keep) : IDisposable
{
    private NodeProcess? _node;

    public string Archive => archive;

    public string Keep => keep;

    public async Task FoundAsync()
    {
        _node = machine.Start(
            [NodeProcess.DefaultProgram, "start", "--listen", machine.Name, "--archive", archive, "--with-parent"],
            [(Store.KeyVariable, Store.NeighboursKey)]);
        await _node.LinesAsync("the neighbour is ready", lines => lines.Any(NodeMachine.IsReadyLine));
        Desk.Copy(Path.Combine(machine.Home, "data", "keep"), keep);
        await Poll.UntilAsync("the neighbour has a backup", WhyNotRestorableAsync, Poll.ByProcess);
    }

    public async Task<string> AskAsync(params string[] verb) => (await machine.RunAsync([NodeProcess.DefaultProgram, .. verb])).Text;

    public async Task<string?> WhyNotRestorableAsync()
    {
        string[] verb = ["archive", "restore", "--from", archive, "--identity", Path.Combine(keep, "archive.key"), "--dry-run"];
        return await machine.RunAsync([NodeProcess.DefaultProgram, .. verb]) is { Code: not 0 } failed ? failed.Text : null;
    }

    public void Dispose() => _node?.Dispose();
}
