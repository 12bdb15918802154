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
        var lifetime = new DurationOption("--ttl", "How long the token lasts, such as 10m or 7d.", JoinEndpoint.LifetimeDefault)
        {
            Min = TimeSpan.FromSeconds(1),
        };
        var command = new Command("token", "Makes a token for `cluster start --join`. Until it expires, whoever has it can get all data.")
            { lifetime, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            long seconds = lifetime.ReadSeconds(parsed);
            var made = await AdminClient.AskAsync<TokenDocument>(
                AdminClient.RootOf(parsed.GetValue(http)!), HttpMethod.Post, $"{JoinEndpoint.TokenPath}?seconds={seconds}",
                Patience, cancellation, NoTokens).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(made.Token);
            parsed.InvocationConfiguration.Error.WriteLine($"any number of nodes can join with it until {made.ExpiresAt:u}");
            return ExitCode.Ok;
        });
        return command;
    }
}
