using System.CommandLine;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cluster.Sqlite;
using Cluster.Sqlite.Daemon.Configuration;
using Cluster.Sqlite.Daemon.Service;
using Cluster.Sqlite.Replication;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>The verbs that send one request to the control socket of a running replicator.</summary>
internal static class ControlVerbs
{
    /// <summary>The server's own timeout comes first, because its reply names the cause.</summary>
    private const int GraceSeconds = 5;

    public static Command[] Create()
    {
        var wait = new Option<bool>("--wait") { Description = "Returns only when the replica has every earlier commit." };
        var replica = new Option<string>("--replica") { Description = "A folder or a store's URL.", HelpName = "URL", Required = true };
        return
        [
            Post(new("sync", "Syncs a database now.") { wait }, (parsed, body) => body with { Wait = parsed.GetValue(wait) }),
            Post(new("start", "Resumes the replication of a stopped database.")),
            Post(new("stop", "Makes a final sync and closes a database.")),
            Post(new("register", "Adds a database until the replicator exits.") { replica }, (parsed, body) =>
                body with { ReplicaUrl = Absolute(parsed.GetValue(replica)!) }),
            Post(new("unregister", "Stops a database and removes it from the list.")),
            Get<ControlList>(new("list", "Lists the databases of the running replicator."), ListOf),
            Get<ControlInfo>(new("info", "Prints the version, process id and uptime of the running replicator."), InfoOf),
        ];
    }

    private static string Absolute(string replica) => ReplicaOptions.IsUrl(replica) ? replica : ReplicaConfigReader.ParseUrl(replica).Path;

    private static string ListOf(ControlList reply) => string.Join('\n', reply.Databases
        .Select(database => $"{database.Path} [{database.Status}] (last sync: {TimeOf(database.LastSyncAt)})")
        .DefaultIfEmpty("No databases configured"));

    private static string InfoOf(ControlInfo reply) => $"""
        Cluster {reply.Version}
          PID:        {reply.Pid}
          Uptime:     {reply.UptimeSeconds}s
          Started at: {TimeOf(reply.StartedAt)}
          Databases:  {reply.DatabaseCount}
        """;

    private static string TimeOf(DateTime? time) => time is null ? "never" : $"{time.Value.ToUniversalTime():s}Z";

    private static Command Post(Command command, Func<ParseResult, ControlRequest, ControlRequest>? addFields = null)
    {
        var path = new Argument<string>("DB") { Description = "The path of the database." };
        command.Add(path);
        var (socket, timeout) = AddSocketOptions(command, ControlApi.DefaultTimeoutSeconds);
        command.SetAction(async parsed =>
        {
            int seconds = (int)timeout.ReadSeconds(parsed);
            var body = new ControlRequest(SqliteConfig.ExpandPath(parsed.GetValue(path)!), seconds);
            body = addFields?.Invoke(parsed, body) ?? body;
            var reply = await SendAsync(parsed.GetValue(socket)!, command.Name, body, seconds).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(GoJson.Format(reply, indented: true));
        });
        return command;
    }

    private static Command Get<T>(Command command, Func<T, string> describe)
    {
        var json = new Option<bool>("--json") { Description = "Prints the reply as JSON." };
        command.Add(json);
        var (socket, timeout) = AddSocketOptions(command, 10);
        command.SetAction(async parsed =>
        {
            int seconds = (int)timeout.ReadSeconds(parsed);
            var reply = await SendAsync(parsed.GetValue(socket)!, command.Name, null, seconds).ConfigureAwait(false);
            parsed.InvocationConfiguration.Output.WriteLine(
                parsed.GetValue(json) ? GoJson.Format(reply, indented: true) : describe(reply.Deserialize<T>(GoJson.Options)!));
        });
        return command;
    }

    private static (Option<string> Socket, DurationOption Timeout) AddSocketOptions(Command command, int seconds)
    {
        var socket = new Option<string>("--socket")
        {
            Description = "The control socket.",
            HelpName = "PATH",
            DefaultValueFactory = _ => SqliteConfig.DefaultSocketPath,
        };
        var timeout = new DurationOption("--timeout", "How long to wait for the replicator.", TimeSpan.FromSeconds(seconds))
        {
            Min = TimeSpan.FromMilliseconds(1), Max = TimeSpan.FromSeconds(ControlApi.TimeoutSecondsMax),
        };
        command.Add(socket);
        command.Add(timeout);
        return (socket, timeout);
    }

    private static async Task<JsonObject> SendAsync(string path, string route, ControlRequest? body, int seconds)
    {
        path = SqliteConfig.ExpandPath(path);
        using var client = ControlSocket.CreateClient(path);
        client.Timeout = TimeSpan.FromSeconds(body is null ? seconds : seconds + GraceSeconds);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, route);
        if (body is not null) request.Content = new StringContent(GoJson.Format(body), null, "application/json");
        try
        {
            using var response = await client.SendAsync(request).ConfigureAwait(false);
            var reply = JsonNode.Parse(await response.Content.ReadAsStringAsync().ConfigureAwait(false)) as JsonObject ?? [];
            return response.IsSuccessStatusCode ? reply : throw new IOException($"{route} failed: {reply["error"]}");
        }
        catch (HttpRequestException e) when (e.InnerException is SocketException cause)
        {
            string reason = Path.Exists(path) ? cause.Message : "it does not exist";
            throw new IOException($"cannot connect to {path}: {reason}. Is `sqlite replicate` running with -socket or socket.enabled?");
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or TaskCanceledException)
        {
            throw new IOException($"no valid reply from {path}: {(e is TaskCanceledException ? "timeout" : e.GetBaseException().Message)}");
        }
    }
}
