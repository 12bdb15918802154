using System.Text;
using System.Text.Json;
using Cluster.Commands.Keys;
using Cluster.Server.Api.Access;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Batches;
using Microsoft.AspNetCore.Http;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <summary>The parameters that the console's routes share. A wrong one is a <see cref="RequestRefusedException"/>.</summary>
internal sealed class ConsoleRequest(HttpContext context)
{
    /// <summary>Longer names are not listed, because their escaped form may not fit in a URL.</summary>
    public const int KeyBytesMax = 1024;

    private const int BodyBytesMax = 64 << 10;

    public HttpContext Context => context;

    public Caller Caller { get; } = Caller.Of(context);

    public CancellationToken Aborted => context.RequestAborted;

    public int Database => Number("db") is < Databases.CountMax and var number
        ? (int)number
        : throw Invalid($"db: expected a database from 0 to {Databases.CountMax - 1}");

    /// <summary>A key that the caller may read.</summary>
    public byte[] Key => ByteText.Parse(Text("key")) switch
    {
        var key when Command.IsReserved(key) => throw Invalid("the key begins with the reserved prefix of system keys"),
        var key when Caller.MayRead(Database, key) => key,
        _ => throw new RequestRefusedException(Status403Forbidden, $"the user {Caller.Name} may not read that key"),
    };

    /// <summary>`http:admin` alone gives no right on keys, so it must not lead to the secret or change who may use them.</summary>
    public bool HasAllRights => Caller.User.Rules.HasAllRights;

    public static RequestRefusedException Invalid(string cause) => RequestRefusedException.Invalid(cause);

    /// <summary>A command from bytes, text and numbers.</summary>
    public static byte[][] Words(params object[] words) => Recovery.KeyCommand.WordsOf(words);

    public static RequestDelegate Replying<T>(Func<ConsoleRequest, Task<T>> handle)
        where T : class => async context =>
    {
        try
        {
            await context.ReplyJsonAsync(await handle(new ConsoleRequest(context)).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (RequestRefusedException e)
        {
            await context.FailAsync(e.Status, e.Message).ConfigureAwait(false);
        }
    };

    public string Text(string name) => context.Query(name) ?? throw Invalid($"the parameter {name} is missing");

    public long Number(string name) => context.TryNumber(name, out long value) ? value : throw Invalid($"{name}: expected a whole number");

    /// <param name="fields">What the body must have, for the message.</param>
    public async Task<T> ReadAsync<T>(string fields, int bytesMax = BodyBytesMax)
    {
        var body = new byte[bytesMax];
        int length = await context.Request.Body.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, Aborted)
            .ConfigureAwait(false);
        try
        {
            return ApiJson.Read<T>(body[..length]);
        }
        catch (JsonException)
        {
            throw Invalid($"expected a JSON object with {fields}, of at most {bytesMax} bytes");
        }
    }

    public void RequireAllRights()
    {
        if (!HasAllRights) throw new RequestRefusedException(Status403Forbidden, "this needs the shared secret, or a user with ~* +@all");
    }

    /// <summary>For work that stands for a command but does not pass the command path as the caller.</summary>
    public void Require(params object[] command)
    {
        object? denied = !Caller.MaySelect(Database) ? "SELECT" : !Caller.MayRun(Database, Words(command)) ? command[0] : null;
        if (denied is not null) throw new RequestRefusedException(Status403Forbidden, $"the user {Caller.Name} may not run {denied} here");
    }
}
