using System.Text;
using System.Text.Json;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Server.Api.Access;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Batches;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Commands">Each is a line with the quotes and escapes of redis-cli.</param>
/// <param name="Watch">A key. With it the commands run as one transaction, and only while <paramref name="Expect"/> holds.</param>
/// <param name="Expect">Commands that read that key, with the texts of their replies.</param>
internal sealed record CommandsRequest(string[] Commands, string? Watch = null, CommandsRequest.Check[]? Expect = null)
{
    public sealed record Check(string Command, string? Reply);
}

internal sealed record CommandsDocument(CommandReply[] Replies);

/// <summary>Runs commands for HTTP callers.</summary>
internal sealed class CommandEndpoint(LocalPort port)
{
    private const int CommandsMax = 100, BodyBytesMax = 1 << 20, ReplyBytesMax = 128 << 10, AttemptsMax = 5;

    public async Task<CommandsDocument> RunAsync(ConsoleRequest request)
    {
        var body = await ReadAsync(request).ConfigureAwait(false);
        byte[][][] commands = [.. body.Commands.Select(Split)];
        RefuseUnfinished([.. commands.Select(words => CommandTable.Find(words[0])?.Name)]);
        return new(await LocalClient.RunAsync(
            port, request, request.Caller.User,
            client => body.Watch is null ? client.PipelineAsync(commands) : RunCheckedAsync(client, body, commands), ReplyBytesMax)
            .ConfigureAwait(false));
    }

    /// <summary>The words of each command in the body.</summary>
    public static async Task<byte[][][]> ReadCommandsAsync(ConsoleRequest request) =>
        [.. (await ReadAsync(request).ConfigureAwait(false)).Commands.Select(Split)];

    /// <summary>The route's right stands for the command's. An anonymous caller must still not pass the client port's rules.</summary>
    public Task<CommandReply> AdministerAsync(ConsoleRequest request, params object[] command) =>
        request.Caller.IsAnonymous && !request.Caller.MayRun(0, ConsoleRequest.Words(command))
            ? throw new RequestRefusedException(StatusCodes.Status401Unauthorized, "sign in as a user with the ACL rule http:admin")
            : LocalClient.RunAsync(port, request, Caller.Node.User, client => client.CallAsync(command), ReplyReader.Unbounded);

    /// <summary>A change of the key that leaves the checks true, such as one of another field, only costs an attempt.</summary>
    private static async Task<CommandReply[]> RunCheckedAsync(LocalClient client, CommandsRequest body, byte[][][] commands)
    {
        byte[][][] reads = [.. body.Expect!.Select(check => Split(check?.Command))];
        if (reads.Concat(commands).Any(words => CommandTable.Find(words[0])?.Name is "multi" or "exec" or "discard" or "unwatch"))
            throw ConsoleRequest.Invalid("with watch, the commands are a transaction already");
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            await client.CallAsync("WATCH", ByteText.Parse(body.Watch!)).ConfigureAwait(false);
            foreach (var (check, reply) in body.Expect!.Zip(await client.PipelineAsync(reads).ConfigureAwait(false)))
                if (reply.OrThrow() is not { Items: null, Omitted: null } || reply.Text != check.Reply)
                    throw new RequestRefusedException(StatusCodes.Status409Conflict, "nothing was written: a check does not hold");

            // Behind a refused MULTI in one pipeline, the commands would run unchecked.
            await client.CallAsync("MULTI").ConfigureAwait(false);
            var replies = await client.PipelineAsync([.. commands, ConsoleRequest.Words("EXEC")]).ConfigureAwait(false);
            if (Array.ConvertAll(replies, reply => reply.OrThrow())[^1].Items is { } results) return results;
        }

        throw new RequestRefusedException(StatusCodes.Status409Conflict, "nothing was written: the key keeps changing");
    }

    private static async Task<CommandsRequest> ReadAsync(ConsoleRequest request)
    {
        string usage = $$"""expected {"commands": ["GET key"]} with 1 to {{CommandsMax}} commands, in at most 1 MiB""";
        var body = request.Context.Request.Body;
        request.Context.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize = BodyBytesMax;
        try
        {
            var read = await JsonSerializer.DeserializeAsync<CommandsRequest>(body, ApiJson.Compact, request.Aborted).ConfigureAwait(false);
            if (read?.Watch is null != read?.Expect is null) throw ConsoleRequest.Invalid("watch and expect go together");
            return read is { Commands.Length: > 0 and <= CommandsMax, Expect: null or { Length: <= CommandsMax } }
                ? read
                : throw ConsoleRequest.Invalid(usage);
        }
        catch (Exception e) when (e is JsonException or BadHttpRequestException)
        {
            throw ConsoleRequest.Invalid(usage);
        }
    }

    /// <summary>The connection ends with the request. An OK would let the caller rely on its state in the next one.</summary>
    private static void RefuseUnfinished(string?[] names)
    {
        if (names.LastOrDefault(name => name is "multi" or "watch" or "exec" or "discard") is "multi" or "watch")
            throw ConsoleRequest.Invalid("a transaction ends with this run: send all of it at once, with EXEC");
        if (names[^1] == "select") throw ConsoleRequest.Invalid("SELECT ends with this run: choose the database in its own field (db)");
    }

    private static byte[][] Split(string? line)
    {
        var (bytes, parser) = (Encoding.UTF8.GetBytes(line ?? ""), new RespParser());
        if (!InlineCommand.Split(bytes, parser)) throw ConsoleRequest.Invalid("a quote is not closed, or closes inside a word");
        if (parser.Arguments.IsEmpty) throw ConsoleRequest.Invalid("a command is empty");
        var arguments = new CommandArguments(bytes, parser.Arguments);
        if (CommandTable.Find(arguments[0]) is { } spec && NeedsOwnConnection(spec.Resolve(arguments) ?? spec))
            throw ConsoleRequest.Invalid($"{arguments.Text(0)} needs a connection of its own: use a Redis client");
        return [.. parser.Arguments.ToArray().Select(word => bytes.AsSpan(word.Start, word.Length).ToArray())];
    }

    /// <summary>AUTH, HELLO and RESET would change the user. The others do not get exactly one reply.</summary>
    private static bool NeedsOwnConnection(CommandSpec spec) => (spec.Traits & CommandTraits.NoAuth) != 0
        || spec.Name is "monitor" or "client|reply" || spec.Name.EndsWith("subscribe", StringComparison.Ordinal);
}
