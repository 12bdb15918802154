using System.CommandLine;
using Cluster.Node.Configuration;
using Cluster.Node.Local;
using Cluster.Node.Start;
using Cluster.Server.Resources;
using Cluster.Server.Settings;

namespace Cluster.Node.Verbs;

/// <summary>`start`: writes a node's configuration with the newest set of defaults, and then runs it as `node` does.</summary>
internal static class StartVerb
{
    public const string Name = "start";

    public static Command Create()
    {
        var listen = new Option<string?>("--listen")
        {
            Description = "The name or address at which other machines reach this one. Founds a cluster with TLS, a secret and an "
                + "administrator, unless --join is given. Without it, the node is on loopback and needs no password.",
            HelpName = "HOST",
        };
        var join = new Option<string?>("--join")
        {
            Description = $"Joins the cluster of a token from `cluster token`, or of a file that has one; or set {TokenSource.Variable}.",
            HelpName = "TOKEN",
        };
        var archive = new Option<string?>("--archive")
        {
            Description = "Where a new cluster keeps its backup: s3://, abs://, gs://, or a folder that all nodes have mounted.",
            HelpName = "URL",
        };
        var authority = new Option<string?>("--authority")
        {
            Description = "Your own certificate authority for a new cluster, in PEM format. With its key, nodes issue their certificates.",
            HelpName = "FILE",
        };
        var nodes = new Option<int?>("--nodes") { Description = "Runs 1 to 9 nodes on loopback, for trials and tests.", HelpName = "N" };
        var (config, data, definitions) = (SharedOptions.Config(), SharedOptions.Data(), SharedOptions.Definitions());
        var withParent = new Option<bool>(LocalProcess.WithParentOption) { Hidden = true };
        var command = new Command(Name, "Runs a node with safe defaults. The same line starts it again.")
            { listen, join, archive, authority, nodes, config, data, definitions, withParent };
        command.SetAction(parsed =>
        {
            string[] settings = [.. DefinitionOf(parsed.GetValue(archive)), .. parsed.GetValue(definitions)!];
            var request = new StartRequest(
                parsed.GetValue(config)!, settings, parsed.GetValue(data), parsed.GetValue(listen),
                TokenSource.Of(parsed.GetValue(join)), parsed.GetValue(authority));
            if (request is { Token: not null, Authority: not null })
                throw new NodeRefusedException("--authority is for the first node: one that joins gets the cluster's");
            return parsed.GetValue(nodes) is { } count
                ? RunSeveralAsync(request, count, parsed.InvocationConfiguration)
                : RunOneAsync(request, parsed.GetValue(withParent), parsed.InvocationConfiguration);
        });
        return command;
    }

    private static string[] DefinitionOf(string? archive) => archive switch
    {
        null => [],
        _ when string.IsNullOrWhiteSpace(archive) => throw new NodeRefusedException("--archive: the URL is empty"),
        _ => [$"cluster.archive.url={Definition.Quote(archive)}"],
    };

    private static async Task<int> RunOneAsync(StartRequest request, bool withParent, InvocationConfiguration console)
    {
        var (loaded, folder) = await request.PrepareAsync().ConfigureAwait(false);
        if (folder.IsMember && LocalAccess.Publish(folder, loaded.Settings) is { } problem)
            await console.Error.WriteLineAsync($"cluster: {problem}").ConfigureAwait(false);
        var guide = new StartGuide(folder);
        return await NodeVerb.RunAsync(loaded, withParent, console, host =>
        {
            if (folder.IsMember || !withParent) host.Greeting = guide.Lines;
            host.Health.AdviceSources.Enqueue(() => guide.Advice(loaded.Settings.NodeName));
        }).ConfigureAwait(false);
    }

    /// <summary>Each node gets its own values as a file too, so that `cluster start --data FOLDER` brings one back.</summary>
    private static async Task<int> RunSeveralAsync(StartRequest request, int count, InvocationConfiguration console)
    {
        if (request is not { Listen: null, Token: null, Authority: null })
            throw new NodeRefusedException($"--nodes runs on loopback: it goes with none of --listen, --join, {TokenSource.Variable} "
                + "and --authority");
        string[] definitions = [$"{DefaultSets.Key}={DefaultSets.Newest}", .. request.Definitions];
        var plan = LocalPlan.Create(count, definitions, request.Data, request.Files);
        string root = Path.GetDirectoryName(plan.Nodes[0].Folder)!;
        if (ShardFolders.AreIn(root) && !ShardFolders.AreIn(plan.Nodes[0].Folder))
            throw new NodeRefusedException($"{root} has the cluster of a start without --nodes. Repeat that, or use another --data");
        if (!plan.Nodes.Any(node => ShardFolders.AreIn(node.Folder)))
        {
            var given = SettingsLoader.Peek(SettingsLoader.LayersOf(request.Files, definitions, request.Data));
            await EarlierCluster.RefuseIfArchivedAsync(ArchiveTarget.Read(given), mayJoin: false).ConfigureAwait(false);
        }

        foreach (var node in plan.Nodes) new StartFolder(node.Folder).WriteNode(node.Own);
        var started = plan.Nodes.Select(node => node with { Arguments = [Name, .. node.Arguments[1..]] });
        return await LocalVerb.RunAsync(new LocalPlan([.. started]), console, StartGuide.ForLoopback).ConfigureAwait(false);
    }
}
