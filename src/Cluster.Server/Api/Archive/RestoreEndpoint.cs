using System.Globalization;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Server.Http.Serving;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;
using ClusterConnections;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Api.Archive;

/// <summary>
/// <c>GET /api/archive/points</c> lists the restore points.
/// <c>GET /api/archive/plan?time=T</c> (or <c>lsn=SHARD:LSN</c>, <c>only-shard=on</c>) shows what a restore would read.
/// Both read the archive's small objects on every request. <c>GET /api/archive/verify</c> reads the whole archive. One request of each kind
/// runs at a time. Each takes <c>generation=N</c>. The default is the generation current at the target time, or else the node's own.
/// </summary>
internal sealed class RestoreEndpoint(ArchiveTarget target, ArchiveRoot root)
{
    private static readonly RetryPolicy Retries = new() { Attempts = 2, AttemptTimeout = TimeSpan.FromSeconds(20) };

    private readonly SemaphoreSlim _one = new(1);
    private readonly SemaphoreSlim _oneVerification = new(1);

    public Task PointsAsync(HttpContext context) => ReplyAsync(context, _one, async (store, generations, cancellation) =>
    {
        var points = await RestorePoints.ReadAsync(store, generations[^1], Retries, cancellation).ConfigureAwait(false);
        return PointsDocument.Of(points) with { OlderGenerations = [.. generations.SkipLast(1).Select(older => older.Generation)] };
    });

    public Task VerifyAsync(HttpContext context) => ReplyAsync(context, _oneVerification, async (store, generations, cancellation) =>
    {
        var options = new ArchiveVerifyOptions { Retries = Retries, Identities = target.TestRestoreIdentities };
        var found = await ArchiveVerifier.VerifyAsync(store, generations[^1], options, cancellation).ConfigureAwait(false);
        return VerificationDocument.Of(generations[^1], found);
    });

    public Task PlanAsync(HttpContext context) => ReplyAsync(context, _one, async (store, generations, cancellation) =>
    {
        var (request, identities) = (context.Request, target.TestRestoreIdentities);
        var wanted = RestoreRequestText.Parse(
            latest: false, Text(request, "time"), Text(request, "lsn"), Text(request, "only-shard") is "on" or "true");
        wanted = wanted with { IfUncertain = RestoreRequestText.ParseChoice(Text(request, "if-uncertain")) };
        var chosen = wanted.Time is { } time
            ? await RestoreGeneration.AtAsync(store, generations, time, identities, Retries, cancellation).ConfigureAwait(false)
            : generations[^1];
        var catalog = await ArchiveCatalog.ReadAsync(store, chosen, Retries, cancellation).ConfigureAwait(false);
        // Mapping a time to a record requires reading records. Without an identity the plan is approximate.
        bool exact = target.Recipients.Count == 0 || identities.Count > 0;
        var planning = new RestorePlanSession(store, catalog, identities, Retries);
        var plan = await planning.PlanAsync(wanted, exact, cancellation).ConfigureAwait(false);
        return PlanDocument.Of(wanted, plan, planning.Damage, chosen.Generation);
    });

    /// <summary>The reply is sent outside the gate, so a client that does not read holds up nobody.</summary>
    private static string AsQuery(GenerationChoice choice) =>
        $"generation={choice.Generation}{(choice.TrustsStamps ? "&if-uncertain=stamped" : "")}";

    private async Task ReplyAsync(
        HttpContext context, SemaphoreSlim gate, Func<IObjectStore, List<ArchiveRoot>, CancellationToken, Task<object>> read)
    {
        var cancellation = context.RequestAborted;
        (int Status, object Document) reply;
        await gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var store = target.OpenForReading(Retries);
            await using var closing = store.ConfigureAwait(false);
            var generations = await GenerationsAsync(store, Text(context.Request, "generation"), cancellation).ConfigureAwait(false);
            reply = (StatusCodes.Status200OK, await read(store, generations, cancellation).ConfigureAwait(false));
        }
        catch (RestoreFolderException e)
        {
            string advice = e is UncertainGenerationException doubt ? doubt.Describe(AsQuery) : e.Message;
            reply = (StatusCodes.Status409Conflict, new ApiError(advice, HttpErrorCode.Conflict));
        }
        catch (Exception e) when (e is NodeRefusedException or StorageException)
        {
            int status = e is NodeRefusedException ? StatusCodes.Status400BadRequest : StatusCodes.Status502BadGateway;
            reply = (status, ApiError.Of(status, e.Message));
        }
        finally
        {
            gate.Release();
        }

        await context.ReplyJsonAsync(reply.Document, reply.Status).ConfigureAwait(false);
    }

    /// <summary>The requested generation, or else all up to the node's own, ascending.</summary>
    private async Task<List<ArchiveRoot>> GenerationsAsync(IObjectStore store, string? named, CancellationToken cancellation)
    {
        var found = root.Generation == 0 ? [] : await ArchiveRoots.FindAsync(store, root.Prefix, cancellation).ConfigureAwait(false);
        List<ArchiveRoot> all = [.. found.Where(other => other.Cluster == root.Cluster && other.Generation < root.Generation), root];
        if (named is null) return all;
        if (long.TryParse(named, CultureInfo.InvariantCulture, out long number) && all.Find(one => one.Generation == number) is { } meant)
            return [meant];
        throw new NodeRefusedException($"generation={named}: expected {string.Join(" or ", all.Select(static one => one.Generation))}");
    }

    private static string? Text(HttpRequest request, string key) => request.Query[key] is [{ Length: > 0 } text, ..] ? text : null;
}
