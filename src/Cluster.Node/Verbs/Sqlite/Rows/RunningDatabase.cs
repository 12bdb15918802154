using System.Globalization;
using System.Net;
using System.Text.Json;
using Cluster.Server.PageLogs;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite;
using Cluster.Sqlite.Client;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <param name="Done">So many leading groups are committed.</param>
/// <param name="Refusal">Why the next group was not. Null if it has not run.</param>
internal readonly record struct RewriteOutcome(int Done, Refusal? Refusal);

/// <summary>The database of the running cluster that a restore or an undo writes to. It need not exist.</summary>
internal sealed class RunningDatabase : IDisposable
{
    private readonly string _url;
    private readonly HttpPageLog _log;
    private readonly HttpClient _client;

    public RunningDatabase(string address, string name)
    {
        CheckName(name);
        _url = new Uri(AdminClient.RootOf(address), $"{SqliteEndpoint.Path[1..]}/{name}").AbsoluteUri;
        _log = new(_url);
        _client = AdminClient.OpenNamed(_url, SqliteEndpoint.Path, TimeSpan.FromMinutes(10));
    }

    public static void CheckName(string name)
    {
        if (!PageLogName.IsValid(name)) throw new NodeRefusedException($"expected a database name of {PageLogName.Rule}");
    }

    /// <summary>Turns a failure of the cluster or of a temporary file into one line and exit code 1.</summary>
    public static async Task<int> ReportingAsync(TextWriter errors, Func<Task<int>> run)
    {
        try
        {
            return await run().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidDataException or PageLogException)
        {
            string cause = e.Message.ReplaceLineEndings(" ").TrimEnd('.');
            await errors.WriteLineAsync($"cluster: {cause}. Any rows written so far remain, and the same command writes the rest")
                .ConfigureAwait(false);
            return ExitCode.Failed;
        }
    }

    /// <summary>Checks the address and the right to read, because reading the archive may take hours.</summary>
    public async Task CheckAsync(CancellationToken cancellation)
    {
        try
        {
            await _log.ListAsync(LtxFileInfo.SnapshotLevel, 0, cancellation).ConfigureAwait(false);
        }
        catch (PageLogException e)
        {
            throw new NodeRefusedException($"--into: {_url}: {e.Message}");
        }
    }

    /// <summary>Copies its latest state, which takes no lock. A missing database gives an empty copy.</summary>
    public async Task<LocalDatabase> CopyAsync(string path, CancellationToken cancellation)
    {
        var options = new SqliteRestoreOptions { IfReplicaExists = true, IntegrityCheck = IntegrityCheck.None };
        await SqliteRestore.RestoreAsync(new PageLogStore(_log), path, options, cancellation).ConfigureAwait(false);
        return new(path);
    }

    public Task CreateIfMissingAsync(CancellationToken cancellation) => _log.RequestAsync(HttpMethod.Put, "", cancellation);

    /// <summary>Makes a file its content, in one transaction, on the condition that it is missing or empty.</summary>
    public async Task FillAsync(string path, TextWriter errors, CancellationToken cancellation)
    {
        using var upload = new DatabaseUpload(_url, replaces: false);
        using var progress = new ProgressLine(errors);
        await upload.RunAsync(path, (done, total) => progress.Show("import", done, total), cancellation).ConfigureAwait(false);
    }

    /// <summary>Sends a <see cref="RowRewrite"/>.</summary>
    /// <exception cref="IOException">It has failed as a whole, or its outcome is unknown.</exception>
    public async Task<RewriteOutcome> RewriteAsync(List<List<GroupStatement>> groups, long schemaVersion, CancellationToken cancellation)
    {
        var statements = groups.Select(group => group.Select(statement => HranaOf(statement.Query)));
        var request = new { type = "rewrite", schema_version = schemaVersion, groups = statements };
        var reply = (await PostAsync(new { requests = new[] { request } }, cancellation).ConfigureAwait(false)).GetProperty("results")[0];
        if (reply.TryGetProperty("error", out var failure)) throw new IOException($"{_url}: {failure.GetProperty("message")}");
        var result = reply.GetProperty("response").GetProperty("result");
        int done = result.GetProperty("done").GetInt32();
        if (result.TryGetProperty("error", out var error)) return new(done, new($"{error.GetProperty("message")}".ReplaceLineEndings(" ")));
        return new(done, result.TryGetProperty("failed", out var failed) ? groups[done][failed.GetInt32()].IfRow : null);
    }

    public void Dispose()
    {
        _log.Dispose();
        _client.Dispose();
    }

    private static object HranaOf(Query query) => new { sql = query.Sql, args = query.Arguments.Select(HranaValueOf) };

    private static object HranaValueOf(object? value) => value switch
    {
        long number => new { type = "integer", value = number.ToString(CultureInfo.InvariantCulture) },
        double number => new { type = "float", value = number.ToString("R", CultureInfo.InvariantCulture) },
        string text => new { type = "text", value = text },
        RawText text => new { type = "text", value = "", base64 = text.Bytes },
        byte[] bytes => new { type = "blob", base64 = bytes },
        _ => new { type = "null" },
    };

    private async Task<JsonElement> PostAsync(object pipeline, CancellationToken cancellation)
    {
        using var content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(pipeline));
        try
        {
            using var response = await _client.PostAsync(SqlCall.Pipeline, content, cancellation).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            if (response.IsSuccessStatusCode) return JsonElement.Parse(body);
            string hint = response.StatusCode == HttpStatusCode.BadRequest ? ". If its writer has an older release, upgrade it" : "";
            throw new IOException($"{_url}: {ApiError.TextOf(body).TrimEnd('.')}{hint}");
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or OperationCanceledException
            && !cancellation.IsCancellationRequested)
        {
            throw new IOException($"{_url}: {e.GetBaseException().Message}", e);
        }
    }
}
