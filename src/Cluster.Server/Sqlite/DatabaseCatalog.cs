using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Batches;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.Sqlite;

/// <param name="Id">Random, so that it differs from that of an earlier database of the name.</param>
internal sealed record CatalogEntry(string Id, bool IsDeleted)
{
    /// <summary>
    /// Of a database that came from cluster.sqlite.databases. Older nodes know it by this id, and its replica files keep their paths.
    /// </summary>
    public const string ListedId = "";
}

internal sealed record CatalogState(int Version, long Revision, ImmutableDictionary<string, CatalogEntry> Databases)
{
    public static readonly CatalogState Empty = new(1, 0, []);

    /// <summary>Null unless the database exists.</summary>
    public string? IdOf(string name) => Databases.GetValueOrDefault(name) is { IsDeleted: false } entry ? entry.Id : null;

    public bool IsDeleting(string name) => Databases.GetValueOrDefault(name) is { IsDeleted: true };
}

/// <summary>
/// The databases of one shard (docs/design/sql.md).
/// Invariants:
///   I1 an entry is marked before its log is cleared, and removed after that;
///   I2 whoever begins a lease reads the head, then checks the entry, and then replaces that head;
///   I3 a listed database gets no entry after its deletion.
/// </summary>
internal sealed class DatabaseCatalog(IShardKeys keys)
{
    private static readonly byte[] Key = PageLogFormat.CatalogKey;

    public async Task<CatalogState> ReadAsync(bool local, CancellationToken cancellation) =>
        Parse((await keys.GetAsync([Key], local).WaitAsync(cancellation).ConfigureAwait(false))[0]);

    /// <summary>False if it exists. A log without an entry is taken over with its data.</summary>
    public async Task<bool> CreateAsync(string name, PageLog log, Guid node, CancellationToken cancellation)
    {
        while (true)
        {
            await FinishDeletionAsync(name, log, node, cancellation).ConfigureAwait(false);
            var (head, own) = (await log.ReadHeadAsync(cancellation).ConfigureAwait(false), NewEntry());
            var entry = await ChangeAsync(name, found => found ?? own, cancellation).ConfigureAwait(false);
            if (!entry!.IsDeleted) return entry == own && head.Position == 0;
        }
    }

    /// <summary>Gives a database of cluster.sqlite.databases its entry, unless it was deleted. It may be repeated.</summary>
    public async Task AddListedAsync(string name, PageLog log, CancellationToken cancellation)
    {
        await ChangeAsync(name, async found => found ?? await EntryAsync().ConfigureAwait(false), cancellation).ConfigureAwait(false);

        // I3. The head is read while the catalog is watched, so a deletion either shows here or makes the change fail.
        async Task<CatalogEntry?> EntryAsync() =>
            await log.ReadHeadAsync(cancellation).ConfigureAwait(false) is { ClearedIn: > 0, Position: 0 }
                ? null
                : new(CatalogEntry.ListedId, IsDeleted: false);
    }

    /// <param name="seen">The entry that the caller wants to delete. A later database of the name stays.</param>
    public Task MarkDeletedAsync(string name, CatalogEntry? seen, CancellationToken cancellation) =>
        ChangeAsync(name, found => found == seen ? (seen ?? NewEntry()) with { IsDeleted = true } : found, cancellation);

    /// <summary>Any number of nodes may do this at once.</summary>
    public async Task FinishDeletionAsync(string name, PageLog log, Guid node, CancellationToken cancellation)
    {
        while (true)
        {
            var head = await log.ReadHeadAsync(cancellation).ConfigureAwait(false);
            var state = await ReadAsync(local: false, cancellation).ConfigureAwait(false); // I2
            if (!state.IsDeleting(name)) return;
            if (await TryClearAsync(log, head, node, cancellation).ConfigureAwait(false))
                await ChangeAsync(name, found => found == state.Databases[name] ? null : found, cancellation).ConfigureAwait(false);
            else await Task.Delay(Random.Shared.Next(200), cancellation).ConfigureAwait(false);
        }
    }

    public static CatalogState Parse(byte[]? value)
    {
        try
        {
            var state = value is null ? CatalogState.Empty : ApiJson.Read<CatalogState>(value);
            return state.Version == CatalogState.Empty.Version ? state : throw new JsonException($"it has version {state.Version}");
        }
        catch (JsonException e)
        {
            throw new PageLogException(PageLogProblem.Unreadable, $"the list of SQLite databases cannot be read: {e.Message}");
        }
    }

    /// <summary>False if another lease has begun after that head.</summary>
    private static async Task<bool> TryClearAsync(PageLog log, PageLogHead head, Guid node, CancellationToken cancellation)
    {
        using var writer = await PageLogWriter.TryAcquireAsync(log, node, head.Generation, cancellation).ConfigureAwait(false);
        if (writer is null) return false;
        try
        {
            await writer.ClearAsync().ConfigureAwait(false);
            await writer.ReleaseAsync().ConfigureAwait(false);
            return true;
        }
        catch (PageLogException e) when (e.Problem == PageLogProblem.LeaseLost)
        {
            return false;
        }
    }

    private static CatalogEntry NewEntry() => new(RandomNumberGenerator.GetHexString(16, lowercase: true), IsDeleted: false);

    private Task<CatalogEntry?> ChangeAsync(string name, Func<CatalogEntry?, CatalogEntry?> change, CancellationToken cancellation) =>
        ChangeAsync(name, found => Task.FromResult(change(found)), cancellation);

    /// <summary>Repeats an idempotent change until it finds nothing to do, and returns the entry.</summary>
    private async Task<CatalogEntry?> ChangeAsync(
        string name, Func<CatalogEntry?, Task<CatalogEntry?>> change, CancellationToken cancellation)
    {
        var (token, changes) = (WatchToken.Unknown, Array.Empty<KeyChange>());
        while (true)
        {
            (byte[]? value, token, _) = await keys.ExchangeAsync(Key, token, changes).WaitAsync(cancellation).ConfigureAwait(false);
            var state = Parse(value);
            var found = state.Databases.GetValueOrDefault(name);
            var wanted = await change(found).ConfigureAwait(false);
            if (wanted == found) return found;
            var databases = wanted is null ? state.Databases.Remove(name) : state.Databases.SetItem(name, wanted);
            var next = state with { Revision = state.Revision + 1, Databases = databases };
            changes = [new KeyChange(Key, JsonSerializer.SerializeToUtf8Bytes(next, ApiJson.Compact))];
        }
    }
}
