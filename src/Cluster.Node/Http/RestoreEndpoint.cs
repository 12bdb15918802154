using System.Buffers;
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
/// <c>GET /api/archive/points</c>: to which moments the cluster's archive can be restored; <c>GET /api/archive/plan?time=T</c> (or <c>lsn=SHARD:LSN</c>, <c>only-shard=on</c>): what a restore would read.
/// These read the archive's small objects for each answer; <c>GET /api/archive/verify</c> reads all of it, and answers when it has. One request at a time of either kind.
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

    /// <summary>Returns the status of the answer.</summary>
    public async Task<int> WriteAsync(HttpRequest request, ArrayBufferWriter<byte> body, CancellationToken cancellation)
    {
        var gate = request.Path.Value == VerifyPath ? _oneVerification : _one;
        await gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var store = target.OpenForReading(Retries);
            await using (store.ConfigureAwait(false))
            {
                if (request.Path.Value == PointsPath)
                {
                    var points = await RestorePoints.ReadAsync(store, root, Retries, cancellation).ConfigureAwait(false);
                    Write(body, writer => RestorePointsJson.Write(writer, points));
                    return StatusCodes.Status200OK;
                }

                if (request.Path.Value == VerifyPath)
                {
                    var found = await ArchiveVerifier.VerifyAsync(store, root, new ArchiveVerifyOptions { Retries = Retries, Identities = target.TestRestoreIdentities }, cancellation).ConfigureAwait(false);
                    Write(body, writer => VerificationJson.Write(writer, root, found));
                    return StatusCodes.Status200OK;
                }

                var wanted = RestoreRequestText.Parse(latest: false, Text(request, "time"), Text(request, "lsn"), Text(request, "only-shard") is "on" or "true");
                wanted = wanted with { IfUncertain = RestoreRequestText.ParseChoice(Text(request, "if-uncertain")) };
                var catalog = await ArchiveCatalog.ReadAsync(store, root, Retries, cancellation).ConfigureAwait(false);

                // Which record a moment is lies in the records: without an identity the plan does without.
                var planning = new RestorePlanning(store, catalog, target.TestRestoreIdentities, Retries);
                var plan = await planning.PlanAsync(wanted, target.Recipients.Count == 0 || target.TestRestoreIdentities.Count > 0, cancellation).ConfigureAwait(false);
                Write(body, writer => RestorePlanJson.Write(writer, wanted, plan, planning.Damage));
                return StatusCodes.Status200OK;
            }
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

    private static string? Text(HttpRequest request, string key) => request.Query[key] is [{ Length: > 0 } text, ..] ? text : null;

    private static void Write(ArrayBufferWriter<byte> body, Action<Utf8JsonWriter> fields)
    {
        using var writer = new Utf8JsonWriter(body);
        writer.WriteStartObject();
        fields(writer);
        writer.WriteEndObject();
    }
}
