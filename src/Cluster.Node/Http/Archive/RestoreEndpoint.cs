using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Cluster.Node.CommandLine;
using Cluster.Node.CommandLine.Archive;
using Cluster.Node.Configuration;
using Cluster.Node.Hosting;
using Cluster.Storage;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Archive.Verify;
using Microsoft.AspNetCore.Http;

namespace Cluster.Node.Http;

/// <summary>
/// <c>GET /api/archive/points</c> lists the restore points.
/// <c>GET /api/archive/plan?time=T</c> (or <c>lsn=SHARD:LSN</c>, <c>only-shard=on</c>) shows what a restore would read.
/// Both read the archive's small objects on every request. <c>GET /api/archive/verify</c> reads the whole archive. One request of each kind
/// runs at a time. Each takes <c>generation=N</c>. The default is the generation current at the target time, or else the node's own.
/// </summary>
internal sealed class RestoreEndpoint(ArchiveTarget target, ArchiveRoot root, TestRestore? test)
{
    public const string PointsPath = "/api/archive/points";

    public const string PlanPath = "/api/archive/plan";

    public const string VerifyPath = "/api/archive/verify";

    private static readonly RetryPolicy Retries = new() { Attempts = 2, AttemptTimeout = TimeSpan.FromSeconds(20) };

    private readonly SemaphoreSlim _one = new(1);
    private readonly SemaphoreSlim _oneVerification = new(1);

    public TestRestore? Test => test;

    /// <summary>Returns the HTTP status.</summary>
    public async Task<int> WriteAsync(HttpRequest request, ArrayBufferWriter<byte> body, CancellationToken cancellation)
    {
        var gate = request.Path.Value == VerifyPath ? _oneVerification : _one;
        await gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var store = target.OpenForReading(Retries);
            await using (store.ConfigureAwait(false))
            {
                var generations = await GenerationsAsync(store, Text(request, "generation"), cancellation).ConfigureAwait(false);
                var chosen = generations[^1];
                if (request.Path.Value == PointsPath)
                {
                    var points = await RestorePoints.ReadAsync(store, chosen, Retries, cancellation).ConfigureAwait(false);
                    Write(body, writer =>
                    {
                        RestorePointsJson.Write(writer, points);
                        writer.WriteStartArray("olderGenerations");
                        foreach (var older in generations.SkipLast(1)) writer.WriteNumberValue(older.Generation);
                        writer.WriteEndArray();
                    });
                    return StatusCodes.Status200OK;
                }

                if (request.Path.Value == VerifyPath)
                {
                    var options = new ArchiveVerifyOptions { Retries = Retries, Identities = target.TestRestoreIdentities };
                    var found = await ArchiveVerifier.VerifyAsync(store, chosen, options, cancellation).ConfigureAwait(false);
                    Write(body, writer => VerificationJson.Write(writer, chosen, found));
                    return StatusCodes.Status200OK;
                }

                var wanted = RestoreRequestText.Parse(
                    latest: false, Text(request, "time"), Text(request, "lsn"), Text(request, "only-shard") is "on" or "true");
                wanted = wanted with { IfUncertain = RestoreRequestText.ParseChoice(Text(request, "if-uncertain")) };
                if (wanted.Time is { } time)
                {
                    chosen = await RestoreGeneration.AtAsync(store, generations, time, target.TestRestoreIdentities, Retries, cancellation)
                        .ConfigureAwait(false);
                }

                var catalog = await ArchiveCatalog.ReadAsync(store, chosen, Retries, cancellation).ConfigureAwait(false);

                // Mapping a time to a record requires reading records. Without an identity the plan is approximate.
                var planning = new RestorePlanSession(store, catalog, target.TestRestoreIdentities, Retries);
                var plan = await planning.PlanAsync(wanted, target.Recipients.Count == 0 || target.TestRestoreIdentities.Count > 0,
                    cancellation).ConfigureAwait(false);
                Write(body, writer =>
                {
                    writer.WriteNumber("generation", chosen.Generation);
                    RestorePlanJson.Write(writer, wanted, plan, planning.Damage);
                });
                return StatusCodes.Status200OK;
            }
        }
        catch (RestoreFolderException e)
        {
            string advice = e.Message.Replace("--generation ", "generation=", StringComparison.Ordinal)
                .Replace(" --if-uncertain ", "&if-uncertain=", StringComparison.Ordinal);
            Write(body, writer => writer.WriteString("error", advice));
            return StatusCodes.Status409Conflict;
        }
        catch (Exception e) when (e is NodeRefusedException or StorageException)
        {
            Write(body, writer => writer.WriteString("error", e.Message));
            return e is NodeRefusedException ? StatusCodes.Status400BadRequest : StatusCodes.Status502BadGateway;
        }
        finally
        {
            gate.Release();
        }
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

    private static void Write(ArrayBufferWriter<byte> body, Action<Utf8JsonWriter> fields)
    {
        using var writer = new Utf8JsonWriter(body);
        writer.WriteStartObject();
        fields(writer);
        writer.WriteEndObject();
    }
}
