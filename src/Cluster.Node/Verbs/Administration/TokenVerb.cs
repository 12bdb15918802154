using System.CommandLine;
using Cluster.Server.Api.Joining;

namespace Cluster.Node.Verbs.Administration;

/// <summary>`token`: prints only the token on stdout, so that a script can pass it on.</summary>
internal static class TokenVerb
{
    private const string NoTokens = "takes no tokens, because its cluster has no authority of --listen or `cluster secrets`. Start the "
        + "new node as the others, with an empty folder, a new cluster.node-name and a running node in akka.cluster.seed-nodes "
        + "(docs/operations/seed-nodes.md)";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public static Command Create()
    {
        var http = SharedOptions.Http();
        var lifetime = new Option<string>("--ttl")
        {
            Description = "How long the token lasts, such as 10m or 7d.",
            HelpName = "DURATION",
            DefaultValueFactory = _ => Quantities.TextOf(JoinEndpoint.LifetimeDefault),
        };
        var command = new Command("token", "Makes a token for `cluster start --join`. Until it expires, whoever has it can get all data.")
            { lifetime, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            string typed = parsed.GetValue(lifetime)!.Trim();
            if (typed is not [.., >= 'a' and <= 'z'] || Quantities.Duration(typed) is not { TotalSeconds: >= 1 } time)
                throw new NodeRefusedException($"--ttl: expected at least a second, with a unit such as s, m, h or d, got '{typed}'");
            var made = await AdminClient.AskAsync<TokenDocument>(
                AdminClient.RootOf(parsed.GetValue(http)!), HttpMethod.Post, $"{JoinEndpoint.TokenPath}?seconds={(long)time.TotalSeconds}",
                Patience, cancellation, NoTokens).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(made.Token);
            parsed.InvocationConfiguration.Error.WriteLine($"any number of nodes can join with it until {made.ExpiresAt:u}");
            return ExitCode.Ok;
        });
        return command;
    }
}
