using System.Buffers;
using System.Net;
using System.Text;
using Cluster.Buckets;
using Cluster.Buckets.Bson;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;
using Cluster.Commands.Collections;
using Cluster.Server.Buckets;
using Cluster.Server.Http;
using MongoDB.Bson;

namespace Cluster.Node.Verbs.Buckets;

/// <summary>Runs commands on a bucket file or on a bucket of a cluster.</summary>
internal sealed class BucketTarget(string location, CancellationToken cancellation) : IDisposable
{
    private Bucket? _bucket;
    private HttpClient? _http;

    /// <summary>Reads from a cluster need no quorum.</summary>
    public bool IsLocal { get; init; }

    public JsonForm Form { get; init; }

    /// <summary>Null for the bucket's own documents.</summary>
    public string? Collection { get; init; }

    /// <summary>Whether the last command has failed after it may have been committed.</summary>
    public bool IsInDoubt { get; private set; }

    public static bool IsTooLarge(BucketException e) =>
        e.InnerException is HttpRequestException { StatusCode: HttpStatusCode.RequestEntityTooLarge };

    public async Task RunAsync(string command, BsonDocument arguments, Action<string> print)
    {
        cancellation.ThrowIfCancellationRequested();
        if (Collection is not null) arguments[CollectionCommands.Argument] = Collection;
        try
        {
            if (location.Contains("://", StringComparison.Ordinal)) await PostAsync(command, arguments, print).ConfigureAwait(false);
            else RunOnFile(command, arguments, print);
        }
        catch (Exception e) when (e is not BucketException)
        {
            IsInDoubt = _http is null ? _bucket is not null && e is not OperationCanceledException : !PeerClient.WasNotSent(e);
            throw;
        }
    }

    public void Dispose()
    {
        _http?.Dispose();
        _bucket?.Dispose();
    }

    private void RunOnFile(string name, BsonDocument arguments, Action<string> print)
    {
        var command = BucketCommands.Parse(name, arguments);
        if (!BucketCommands.MayCreate(name, arguments) && !File.Exists(location))
            throw new SettingsException($"there is no file {location}; for a bucket of a cluster, use cluster://HOST:HTTP-PORT/NAME");
        if (location == Bucket.InMemory) throw new SettingsException("a bucket in memory would end with this command; name a file");
        _bucket ??= Bucket.Open(location, new BucketOptions { ReadOnly = BucketCommands.Reads.Contains(name) });
        using var results = command(_bucket, cancellation).GetEnumerator();
        for (var lines = new ArrayBufferWriter<byte>(); Bucket.ReadSome(results) is { Count: > 0 } some; lines.ResetWrittenCount())
        {
            JsonText.WriteLines(lines, some, Form);
            print(Encoding.UTF8.GetString(lines.WrittenSpan));
        }
    }

    private async Task PostAsync(string command, BsonDocument arguments, Action<string> print)
    {
        _http ??= AdminClient.OpenNamed(location, BucketEndpoint.Path, Timeout.InfiniteTimeSpan);
        arguments.Add("local", true, IsLocal).Add("exact", true, Form == JsonForm.Exact);
        using var request = new HttpRequestMessage(HttpMethod.Post, command);
        request.Content = new StringContent(JsonText.Of(JsonInput.WrappedForm(arguments)?.AsBsonDocument ?? arguments, JsonForm.Exact));
        using var reply = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
        using var text = new StreamReader(await reply.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false));
        char[] buffer = new char[1 << 16];
        while (await text.ReadBlockAsync(buffer, cancellation).ConfigureAwait(false) is var count
            && (count > 0 || !reply.IsSuccessStatusCode))
        {
            if (!reply.IsSuccessStatusCode) throw ErrorOf((int)reply.StatusCode, new string(buffer, 0, count));
            print(new string(buffer, 0, count));
        }
    }

    private static Exception ErrorOf(int status, string body)
    {
        var error = ErrorReply.Parse(body);
        string message = error?.Message ?? $"HTTP {status}: {body[..Math.Min(body.Length, 300)]}";
        if (status == 503 && error is not null) return new BucketException(BucketError.Failed, message);
        if (status >= 500) return new IOException(message);
        var refusal = new HttpRequestException(message, null, (HttpStatusCode)status);
        return new BucketException(BucketError.InvalidInput, message, refusal) { DocumentIndex = error?.DocumentIndex };
    }
}
