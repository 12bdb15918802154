using System.Buffers;
using System.IO.Pipelines;
using Cluster.Archive.Restore;
using Cluster.Platform.Memory;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Recovery;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Storage.Records;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Changes">Newest first.</param>
/// <param name="Omitted">The earlier changes that did not fit.</param>
internal sealed record KeyChangesDocument(KeyChangesDocument.ChangeRow[] Changes, long Omitted, string[] NotSearched)
{
    /// <param name="Time">µs since 1970.</param>
    /// <param name="Key">Null for a flush or swap in a search without a key.</param>
    public sealed record ChangeRow(
        long Time, int Shard, long Lsn, string Change, string? Key, string? Type = null, long? ValueBytes = null);

    public static ChangeRow RowOf(ArchivedChange change, byte[]? key) => new(
        change.Time, change.Shard, change.Lsn.Value, ChangeSearch.NameOf(change.Kind),
        (key ?? change.Key) is { } name ? ByteText.Of(name) : null,
        change.Kind == ArchivedChangeKind.Set ? ChangeSearch.TypeOf(change) : null,
        change is { Kind: ArchivedChangeKind.Set, Tag: 0 } ? change.ValueBytes : null);
}

/// <summary>What `archive find` and `archive restore --keys` do, for one key and within the caller's ACL rules.</summary>
internal sealed class KeyHistory(LocalPort port, string nodeName, OwnArchive archive)
{
    /// <summary>Of a string on its way to the shard.</summary>
    private const long Copies = 6;

    public Task<KeyChangesDocument> ChangesAsync(ConsoleRequest request)
    {
        var (database, seconds) = (request.Database, Math.Min(request.Number("seconds"), int.MaxValue));
        byte[]? key = request.Context.Query("key") is null ? null : request.Key;
        request.Require(key is null ? ["SCAN", 0] : ["TYPE", key]);
        long until = Math.Min(request.Number("until"), uint.MaxValue), end = until > 0 ? until : DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var period = (seconds > 0 ? (end - seconds) * 1_000_000 : long.MinValue, until > 0 ? (until + 1) * 1_000_000 : long.MaxValue);
        return archive.SearchAsync(request, key, name => request.Caller.MayRead(database, name) && !KeyWriter.IsTemporary(name), period);
    }

    /// <summary>The caller needs the commands that would show a live value.</summary>
    public Task<ValueDocument> ValueAsync(ConsoleRequest request)
    {
        byte[] key = request.Key;
        request.Require("TYPE", key);
        return archive.VisitAsync(request, key, ShardOf(request), RecordOf(request), Read);

        ValueDocument Read(PastKeys past) =>
            ValueDocument.ReadAsync(command => RunAsync(past, request, command), key, cursor: null).GetAwaiter().GetResult();
    }

    /// <summary>The node writes for the caller, because a large collection passes through a temporary key outside its patterns.</summary>
    public Task<CommandReply> RestoreAsync(ConsoleRequest request)
    {
        var (key, record, replaces) = (request.Key, RecordOf(request), request.Context.Query("replace") == "true");
        int? shard = ShardOf(request);
        request.Require("RESTORE", key, 0, "");
        return LocalClient.RunAsync(port, request, Caller.Node.User, client => archive.VisitAsync(request, key, shard, record,
            past => Restore(past, new ClusterKeys(nodeName, _ => client.Blocking()), request.Database, key, replaces)));
    }

    private static CommandReply Restore(PastKeys past, ClusterKeys cluster, int database, byte[] name, bool replaces)
    {
        if (past.Run(database, [KeyCommand.Of("STRLEN", name)])[0] is { IsError: false, Number: var length }
            && !MemoryBudget.OfProcess.HasRoom(Copies * length))
            throw OwnArchive.Lacks("the memory for that value");
        var key = DumpedKey.Read(past, database, name);
        if (!key.Exists) throw new RequestRefusedException(Status409Conflict, "the key did not exist then");
        if (key.HasExpiredAt(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()))
            throw new RequestRefusedException(Status409Conflict, "the key has expired since");
        try
        {
            var write = new KeyWriter(cluster, database).Prepare(name, WholeValue.Of(key), replaces ? [] : [WriteGuard.Missing(name)]);
            return GuardedWrite.RunAll(cluster, database, [write]) is [true]
                ? new CommandReply("status", "OK")
                : throw new RequestRefusedException(Status409Conflict, "the key exists now, and was not replaced");
        }
        catch (KeyRecoveryException e)
        {
            throw new RequestRefusedException(Status503ServiceUnavailable, e.Message);
        }
    }

    private static int? ShardOf(ConsoleRequest request) =>
        request.Context.Query("shard") is null ? null : (int)Math.Min(request.Number("shard"), int.MaxValue);

    private static Lsn RecordOf(ConsoleRequest request) =>
        request.Number("lsn") is > 0 and var lsn ? new(lsn) : throw ConsoleRequest.Invalid("lsn: expected a record of the key's shard");

    private static async Task<CommandReply> RunAsync(PastKeys past, ConsoleRequest request, object[] command)
    {
        request.Require(command);
        byte[] bytes = past.Run(request.Database, new KeyCommand(request.Key, KeyCommand.WordsOf(command))).ToArray();
        var reply = PipeReader.Create(new ReadOnlySequence<byte>(bytes));
        return (await new ReplyReader(reply).ReadAsync(request.Aborted).ConfigureAwait(false)).OrThrow();
    }
}
