using System.CommandLine;
using System.Net;
using System.Text.Json;
using Cluster.Node.Http;

namespace Cluster.Node.CommandLine;

/// <summary>`status` and `nodes`: query one running node, which gathers the status of the others.</summary>
internal static class StatusVerb
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static Command Create() =>
        Create("status", "Shows the nodes, shards and alarms of a running cluster; exit code 1 if there is an alarm.", onlyNodes: false);

    public static Command CreateNodes() => Create("nodes", "Lists the nodes of a running cluster.", onlyNodes: true);

    private static Command Create(string name, string description, bool onlyNodes)
    {
        var http = new Option<string>("--http")
        {
            Description = $"HTTP address of any node. The shared secret is taken from {OperatorSecret.Variable}.",
            HelpName = "HOST:PORT",
            DefaultValueFactory = _ => "127.0.0.1:8379",
        };
        var json = SharedOptions.Json();
        var command = new Command(name, description) { http, json };
        command.SetAction(async (parsed, cancellation) =>
        {
            var status = await AskAsync(parsed.GetValue(http)!.Trim(), cancellation).ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json))
                output.WriteLine(JsonSerializer.Serialize<object>(onlyNodes ? new { status.Nodes } : status, ClusterStatus.Json));
            else if (onlyNodes) StatusText.WriteNodes(status, output);
            else StatusText.Write(status, output);
            return onlyNodes || status.Alarms.Length == 0 ? ExitCode.Ok : ExitCode.Failed;
        });
        return command;
    }

    private static async Task<ClusterStatus> AskAsync(string address, CancellationToken cancellation)
    {
        var node = new Uri(OperatorHttp.UrlOf(address));
        using var client = OperatorHttp.NewClient(Patience);
        try
        {
            byte[] answer = await client.GetByteArrayAsync(new Uri(node, StatusGatherer.Path), cancellation).ConfigureAwait(false);
            return JsonSerializer.Deserialize<ClusterStatus>(answer, ClusterStatus.Json) ?? throw new JsonException("the response is null");
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.Unauthorized)
        {
            throw new NodeRefusedException($"the node at {address} needs the cluster's shared secret in {OperatorSecret.Variable}");
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            throw new NodeRefusedException($"no status from {address}: it is no node, or one of an older release, "
                + "for which `cluster placement` lists the nodes");
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or JsonException)
        {
            throw new NodeRefusedException($"no status from {address}; --http takes the HTTP address of a running node: {e.Message}");
        }
    }
}
