using System.IO.Pipelines;
using System.Net;
using Cluster.Commands.Dump;
using Cluster.Commands.Protocol;
using Cluster.Server.Api.Recovery;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>
/// A client connection for the time of one HTTP request. It has pipes in place of a socket, so its commands take the path of all others,
/// with their ACL checks, limits and statistics.
/// </summary>
internal sealed class LocalClient
{
    private static readonly PipeOptions OnThreadPool = new(useSynchronizationContext: false);

    private readonly Pipe _commands = new(OnThreadPool), _replies = new(OnThreadPool);
    private readonly ReplyReader _reader;
    private readonly TimeSpan _patience;
    private readonly CancellationToken _aborted;

    private LocalClient(TimeSpan patience, long budgetBytes, CancellationToken aborted) =>
        (_reader, _patience, _aborted) = (new ReplyReader(_replies.Reader, budgetBytes), patience, aborted);

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    public static async Task<T> RunAsync<T>(
        LocalPort port, ConsoleRequest request, User user, Func<LocalClient, Task<T>> use, long budgetBytes = 4 << 20)
    {
        var (database, origin) = (request.Database, request.Context.Connection);
        var client = new LocalClient(port.WriteTimeout + TimeSpan.FromSeconds(5), budgetBytes, request.Aborted);
        var session = port.NewSession(origin.RemoteIpAddress is { } host ? new IPEndPoint(host, origin.RemotePort) : null);
        (session.User, session.IsKnown, session.Name) = (user, true, "console");
        (session.Scope, session.IsNeverRedirected, session.ReadOnly) = (KeyScope.Cluster, true, false);
        session.NoTouch = request.Context.Request.Method != "POST"; // Browsing makes no key hot, and saves none from eviction.
        var connection = port.Connect(session, new Transport(client._commands.Reader, client._replies.Writer));
        var serving = client.ServeAsync(port.Clients, connection);
        using var abort = request.Aborted.Register(connection.Close);
        try
        {
            if (database != 0) await client.CallAsync("SELECT", database).ConfigureAwait(false);
            return await use(client).ConfigureAwait(false);
        }
        finally
        {
            connection.Close();
            await client._commands.Writer.CompleteAsync().ConfigureAwait(false);
            await client._replies.Reader.CompleteAsync().ConfigureAwait(false);
            await serving.ConfigureAwait(false);
        }
    }

    public KeyConnection Blocking()
    {
        var (input, output) = (new ByteSource(_replies.Reader.AsStream()), _commands.Writer.AsStream());
        return new(commands => commands.ToList().ForEach(command => output.Write(command)), input.Reply);
    }

    /// <exception cref="RequestRefusedException">The reply is an error.</exception>
    public async Task<CommandReply> CallAsync(params object[] words) =>
        (await PipelineAsync([ConsoleRequest.Words(words)]).ConfigureAwait(false))[0].OrThrow();

    public async Task<CommandReply[]> PipelineAsync(IReadOnlyList<byte[][]> commands)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_aborted);
        limit.CancelAfter(_patience);
        var replies = new List<CommandReply>();
        try
        {
            foreach (byte[][] words in commands) Write(words);
            await _commands.Writer.FlushAsync(limit.Token).ConfigureAwait(false);
            while (replies.Count < commands.Count) replies.Add(await _reader.ReadAsync(limit.Token).ConfigureAwait(false));
            return [.. replies];
        }
        catch (Exception e) when (e is EndOfStreamException or OperationCanceledException)
        {
            string cause = e is EndOfStreamException ? "the node closed the connection" : $"no reply within {_patience.TotalSeconds} s";
            cause += ": a command may or may not have run";
            if (replies.Count == 0) throw new RequestRefusedException(Status504GatewayTimeout, cause);
            return [.. replies, .. Enumerable.Repeat(new CommandReply("error", "UNKNOWN " + cause), commands.Count - replies.Count)];
        }
    }

    private void Write(byte[][] words)
    {
        var output = new RespOutput(_commands.Writer, protocol: 2);
        output.ArrayHeader(words.Length);
        foreach (byte[] word in words) output.Bulk(word);
        output.Flush();
    }

    private async Task ServeAsync(ClientRegistry clients, RespConnection connection)
    {
        clients.Add(connection.Session);
        try
        {
            await connection.RunAsync(CancellationToken.None).ConfigureAwait(false);
        }
        finally
        {
            clients.Remove(connection.Session);
            await _commands.Reader.CompleteAsync().ConfigureAwait(false);
            await _replies.Writer.CompleteAsync().ConfigureAwait(false);
        }
    }
}
