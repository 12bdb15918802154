using System.CommandLine;
using Cluster.Node.Launching;
using Cluster.Node.Local;
using Cluster.Server.Start;

namespace Cluster.Node.Verbs;

/// <summary>`start`, also called `node`: runs a node until it is stopped.</summary>
internal static class StartVerb
{
    public const string Name = "start", OtherName = "node";

    public static Command Create()
    {
        var listen = new Option<string?>("--listen")
        {
            Description = "The name or address at which other machines reach this one. Creates a cluster with TLS, a secret and an "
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
            Description = "Where a new or restored cluster keeps its backup: s3://, abs://, gs://, or a folder that all nodes mount.",
            HelpName = "URL",
        };
        var authority = new Option<string?>("--authority")
        {
            Description = "Your own certificate authority for a new cluster, in PEM format. With its key, nodes issue their certificates. "
                + "After a restore, name your folder keep, or write `new` for one that your clients lack.",
            HelpName = "FILE",
        };
        var nodes = new Option<int?>("--nodes") { Description = "Runs 1 to 9 nodes on loopback, for trials and tests.", HelpName = "N" };
        var (config, data, definitions) = (SharedOptions.Config(), SharedOptions.Data(), SharedOptions.Definitions());
        var standalone = new Option<bool>("--standalone")
        {
            Description = "Short for -D cluster.shards=1 -D cluster.identity=standalone, which a new cluster has anyway.",
        };
        var withParent = new Option<bool>(LocalProcess.WithParentOption) { Hidden = true };
        var trial = new Option<bool>(TrialStart.Option) { Hidden = true };
        var command = new Command(Name, "Runs a node, also if no command is given. The same line starts it again.")
            { listen, join, archive, authority, nodes, config, data, definitions, standalone, withParent, trial };
        command.Aliases.Add(OtherName);
        command.SetAction(parsed =>
        {
            string[] likeOneRedis = parsed.GetValue(standalone) ? ["cluster.shards=1", "cluster.identity=standalone"] : [];
            string[] settings = [.. likeOneRedis, .. DefinitionOf(parsed.GetValue(archive)), .. parsed.GetValue(definitions)!];
            var token = TokenSource.Of(parsed.GetValue(join));
            if (token is not null && parsed.GetValue(authority) is not null)
                throw new NodeRefusedException("--authority is for the first node: one that joins gets the cluster's");
            var request = new StartRequest(
                parsed.GetValue(config)!, settings, parsed.GetValue(data), parsed.GetValue(listen), token, parsed.GetValue(authority));
            if (parsed.GetValue(trial)) return Task.FromResult(TrialStart.Run(request, parsed.InvocationConfiguration.Output));
            var launch = new Launch(request) { Nodes = parsed.GetValue(nodes), WithParent = parsed.GetValue(withParent) };
            return launch.RunAsync(parsed.InvocationConfiguration);
        });
        return command;
    }

    private static string[] DefinitionOf(string? archive) => archive switch
    {
        null => [],
        _ when string.IsNullOrWhiteSpace(archive) => throw new NodeRefusedException("--archive: the URL is empty"),
        _ => [$"cluster.archive.url={Definition.Quote(archive)}"],
    };
}
