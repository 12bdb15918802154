using System.Buffers;
using System.IO.Pipelines;
using Cluster.Node.CommandLine;
using Cluster.Server.Api.Archive;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis;
using Cluster.Storage;
using Cluster.Storage.Archive.Restore;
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
    private const long Copies = 4;

    public Task<KeyChangesDocument> ChangesAsync(ConsoleRequest request)
    {
        var (database, seconds) = (request.Database, Math.Min(request.Number("seconds"), int.MaxValue));
        byte[]? key = request.Context.Query("key") is null ? null : request.Key;
        request.Require(key is null ? ["SCAN", 0] : ["TYPE", key]);
        long until = Math.Min(request.Number("until"), uint.MaxValue), end = until > 0 ? until : DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        var period = (seconds > 0 ? (end - seconds) * 1_000_000 : long.MinValue, until > 0 ? (until + 1) * 1_000_000 : long.MaxValue);
        return archive.SearchAsync(database, key, name => request.Caller.MayRead(database, name), period, request.Aborted);
    }

    /// <summary>The caller needs the commands that would show a live value.</summary>
    public async Task<ValueDocument> ValueAsync(ConsoleRequest request)
    {
        var (key, found) = (request.Key, ValueDocument.None);
        request.Require("TYPE", key);
        await archive.VisitAsync(request.Database, key, ShardOf(request), RecordOf(request), ReadString, ReadCollection, request.Aborted)
            .ConfigureAwait(false);
        return found;

        void ReadString(ReadOnlySpan<byte> _, ReadOnlySpan<byte> value, long timeToLive)
        {
            int shown = Math.Min(value.Length, ReplyReader.StringBytesMax);
            request.Require("GETRANGE", key, 0, shown);
            string? next = shown < value.Length ? $"{shown}" : null;
            found = new("string", MillisOf(timeToLive), value.Length, [[ByteText.Of(value[..shown])]], next);
        }

        void ReadCollection(ShardStore store, ReadOnlySpan<byte> _, long timeToLive)
        {
            var restored = new OfflineDump(store, request.Database);
            var reading = ValueDocument.ReadAsync(command => RunAsync(restored, request, command), key, cursor: null);
            found = reading.GetAwaiter().GetResult() with { TtlMs = MillisOf(restored.ExpiryOf(key).TimeToLive) };
        }
    }

    /// <summary>The node writes for the caller, because a large collection passes through a temporary key outside its patterns.</summary>
    public Task<CommandReply> RestoreAsync(ConsoleRequest request)
    {
        var (key, record, replaces) = (request.Key, RecordOf(request), request.Context.Query("replace") == "true");
        int? shard = ShardOf(request);
        request.Require("RESTORE", key, 0, "");
        return LocalClient.RunAsync(port, request, Caller.Node.User, async client =>
        {
            var writer = new KeyWriter(nodeName, onlyMissing: !replaces, request.Database, _ => client.Blocking());
            try
            {
                await archive.VisitAsync(request.Database, key, shard, record, WriteString, writer.SetCollection, request.Aborted)
                    .ConfigureAwait(false);
                await Task.Run(writer.Finish, request.Aborted).ConfigureAwait(false);
            }
            catch (NodeRefusedException e)
            {
                throw new RequestRefusedException(Status503ServiceUnavailable, e.Message);
            }

            string cause = writer.Kept > 0 ? "the key exists now, and was not replaced" : "the key did not exist then";
            return writer.Written > 0 ? new CommandReply("status", "OK") : throw new RequestRefusedException(Status409Conflict, cause);

            void WriteString(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, long timeToLive)
            {
                if (!MemoryBudget.OfProcess.HasRoom(Copies * value.Length)) throw OwnArchive.Lacks("the memory for that value");
                writer.Set(name, value, timeToLive);
            }
        });
    }

    private static int? ShardOf(ConsoleRequest request) =>
        request.Context.Query("shard") is null ? null : (int)Math.Min(request.Number("shard"), int.MaxValue);

    private static Lsn RecordOf(ConsoleRequest request) =>
        request.Number("lsn") is > 0 and var lsn ? new(lsn) : throw ConsoleRequest.Invalid("lsn: expected a record of the key's shard");

    private static long? MillisOf(long timeToLive) => timeToLive == 0 ? null : timeToLive / 1000;

    private static async Task<CommandReply> RunAsync(OfflineDump restored, ConsoleRequest request, object[] command)
    {
        request.Require(command);
        var reply = PipeReader.Create(new ReadOnlySequence<byte>(restored.Read(ConsoleRequest.Words(command))));
        return (await new ReplyReader(reply).ReadAsync(request.Aborted).ConfigureAwait(false)).OrThrow();
    }
}
