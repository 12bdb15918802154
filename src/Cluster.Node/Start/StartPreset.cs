using Cluster.Node.Configuration;
using Cluster.Node.Launching;
using Cluster.Node.Local;
using Cluster.Server.Resources;
using Cluster.Server.Settings;

namespace Cluster.Node.Start;

/// <summary>`cluster start` writes each node's configuration, with the newest set of defaults, and guides its operator.</summary>
/// <param name="authority">A file or a folder.</param>
internal sealed class StartPreset(string? listen, TokenSource? token, string? authority) : Preset
{
    public const string Verb = "start";

    public override async Task<(LoadedSettings Settings, Action<NodeHost>? Prepare)> LoadAsync(Launch launch, TextWriter errors)
    {
        var request = new StartRequest(launch.Files, launch.Definitions, launch.Data, listen, token, authority);
        var (loaded, folder) = await request.PrepareAsync().ConfigureAwait(false);
        foreach (string note in request.Notes) await errors.WriteLineAsync($"cluster: {note}").ConfigureAwait(false);
        if (folder.IsMember && LocalAccess.Publish(folder, loaded.Settings) is { } problem)
            await errors.WriteLineAsync($"cluster: {problem}").ConfigureAwait(false);
        var guide = new StartGuide(folder);
        return (loaded, Guide);

        void Guide(NodeHost host)
        {
            if (folder.IsMember || !launch.WithParent) host.Greeting = guide.Lines;
            if (folder is { IsMember: true, JoinedPin: null }) host.FindArchiveKey = () => guide.FindArchiveKey(loaded.Settings.NodeName);
            host.BringsArchive = request.BringsArchive;
        }
    }

    /// <summary>A single node would refuse that line. A restored one would begin to archive again.</summary>
    public override string? ProblemOfRepeating(NodeHost host) =>
        host.Health.Settings?.Settings.WithOwnArchive() is not null && host.Health.Verdict.Nodes.Length == 1
            ? "its line names an archive, which the cluster has ended: stop it, and start it without that"
            : null;

    /// <summary>Each node gets its own values as a file too, so that `cluster start --data FOLDER` brings one back.</summary>
    public override async Task<LocalPlan> PlanAsync(Launch launch, int count)
    {
        if ((listen, token, authority) is not (null, null, null))
            throw new NodeRefusedException($"--nodes runs on loopback: it goes with none of --listen, --join, {TokenSource.Variable} "
                + "and --authority");
        string[] definitions = [$"{DefaultSets.Key}={DefaultSets.Newest}", .. launch.Definitions];
        var plan = await base.PlanAsync(launch with { Definitions = definitions }, count).ConfigureAwait(false);
        string root = Path.GetDirectoryName(plan.Nodes[0].Folder)!;
        if (ShardFolders.AreIn(root) && !ShardFolders.AreIn(plan.Nodes[0].Folder))
            throw new NodeRefusedException($"{root} has the cluster of a start without --nodes. Repeat that, or use another --data");
        if (!plan.Nodes.Any(node => ShardFolders.AreIn(node.Folder)))
        {
            var given = SettingsLoader.Peek(SettingsLoader.LayersOf(launch.Files, definitions, launch.Data));
            await EarlierCluster.RefuseIfArchivedAsync(ArchiveTarget.Read(given), mayJoin: false).ConfigureAwait(false);
        }

        foreach (var node in plan.Nodes) new StartFolder(node.Folder).WriteNode(node.Own);
        var started = plan.Nodes.Select(node => node with { Arguments = [Verb, .. node.Arguments[1..]] });
        return new LocalPlan([.. started]) { Greeting = StartGuide.ForLoopback };
    }
}
