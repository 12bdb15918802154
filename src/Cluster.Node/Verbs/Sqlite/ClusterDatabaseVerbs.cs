using System.CommandLine;
using System.Net;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>`sqlite create` and `sqlite delete`, for a database in the cluster.</summary>
internal static class ClusterDatabaseVerbs
{
    public static IEnumerable<Command> Create() =>
    [
        Verb("create", "Creates a database in the cluster, unless it exists.", HttpMethod.Put, "exists already"),
        Verb("delete", "Deletes a database of the cluster, with all its data.", HttpMethod.Delete, "is deleted"),
    ];

    private static Command Verb(string name, string description, HttpMethod method, string outcome)
    {
        var url = new Argument<string>("url") { Description = "cluster://HOST:PORT/NAME, with a port of any node." };
        var command = new Command(name, description) { url };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var database = new HttpPageLog(parsed.GetValue(url)!);
            var (status, _) = await database.RequestAsync(method, "", cancellation).ConfigureAwait(false);
            string state = status == HttpStatusCode.Created ? "is created" : outcome;
            parsed.InvocationConfiguration.Output.WriteLine($"{database.Name} {state}");
            return ExitCode.Ok;
        });
        return command;
    }
}
