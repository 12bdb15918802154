using System.Net;
using System.Text.Json;
using Cluster.Server.Sqlite;
using Cluster.Server.Sqlite.Sql;

namespace Cluster.Node.Verbs.Sqlite;

/// <summary>Sends a file to the writer over one stream, and has it imported (docs/formats/sql-session.md).</summary>
internal sealed class DatabaseUpload(string url, bool replaces) : IDisposable
{
    private const int PartBytes = 512 << 10;
    private const string NotEmpty = "the database is not empty; add -replace to replace all that it holds";

    private readonly HttpClient _client = AdminClient.OpenNamed(url, SqliteEndpoint.Path, TimeSpan.FromHours(1));
    private string? _baton;

    public async Task RunAsync(string path, Action<long, long> progress, CancellationToken cancellation)
    {
        using (var database = new HttpPageLog(url)) await database.RequestAsync(HttpMethod.Put, "", cancellation).ConfigureAwait(false);

        // The writer checks again. This saves a long upload.
        var probe = new { type = "execute", stmt = new { sql = "SELECT 1 FROM sqlite_master LIMIT 1" } };
        if (!replaces && (await SendAsync(probe, false, cancellation).ConfigureAwait(false))
            .GetProperty("result").GetProperty("rows").GetArrayLength() > 0)
        {
            throw Failure(NotEmpty, isUnknown: false);
        }

        using var file = File.OpenRead(path);
        byte[] buffer = new byte[PartBytes];
        while (await file.ReadAsync(buffer, cancellation).ConfigureAwait(false) is > 0 and var count)
        {
            await SendAsync(new { type = "upload", part = buffer.AsMemory(0, count) }, false, cancellation).ConfigureAwait(false);
            progress(file.Position, file.Length);
        }

        await SendAsync(new { type = "import", replaces }, commits: true, cancellation).ConfigureAwait(false);
    }

    public void Dispose() => _client.Dispose();

    private async Task<JsonElement> SendAsync(object request, bool commits, CancellationToken cancellation)
    {
        using var content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(new { baton = _baton, requests = new[] { request } }));
        try
        {
            using var response = await _client.PostAsync(SqlCall.Pipeline, content, cancellation).ConfigureAwait(false);
            byte[] body = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            if (!response.IsSuccessStatusCode)
                throw Failure(ApiError.TextOf(body), commits && response.StatusCode >= HttpStatusCode.InternalServerError);

            var reply = JsonElement.Parse(body);
            _baton = reply.GetProperty("baton").GetString();
            var result = reply.GetProperty("results")[0];
            return result.TryGetProperty("error", out var error)
                ? throw Failure(error.GetProperty("message").ToString(), isUnknown: false)
                : result.GetProperty("response");
        }
        catch (Exception e) when (e is HttpRequestException or JsonException or OperationCanceledException
            && (commits || !cancellation.IsCancellationRequested))
        {
            throw Failure(e.GetBaseException().Message, commits);
        }
    }

    private IOException Failure(string cause, bool isUnknown) =>
        new($"{url}: {cause.TrimEnd('.')}. {(isUnknown ? "Either all or nothing" : "Nothing")} was imported");
}
