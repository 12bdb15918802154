using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport.ObjectStores;

namespace Cluster.ObjectStores.Tests.Stores;

/// <summary>An in-memory bucket on a real socket that imitates a vendor's quirks. It does not verify signatures.</summary>
internal sealed class S3Imitation : IDisposable
{
    private const int PageLength = 5;

    private readonly HttpListener _listener = new();
    private readonly S3Vendor _vendor;
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, (byte[] Bytes, string Tag, long At)> _objects = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SortedDictionary<int, byte[]>> _uploads = [];
    private readonly HashSet<string> _conflicted = [];

    public S3Imitation(S3Vendor vendor)
    {
        _vendor = vendor;
        Endpoint = S3Proxy.FreeEndpoint();

        _listener.Prefixes.Add(Endpoint.ToString());
        _listener.Start();
        _ = Task.Run(AcceptAsync);
    }

    public Uri Endpoint { get; }

    public S3Options Options => new()
    {
        Bucket = "bucket", Endpoint = Endpoint, AccessKey = "key", SecretKey = "secret", Region = "us-east-1", PartBytes = 300_000,
        Retries = new RetryPolicy { Delay = TimeSpan.FromMilliseconds(1), BusyDelay = TimeSpan.FromMilliseconds(25) },
    };

    public int Downloads { get; private set; }

    public int OpenUploads => _uploads.Count;

    /// <summary>One bit of the next body flips on the way.</summary>
    public bool DamagesNextBody { get; set; }

    /// <summary>The bucket's policy. It sees each request.</summary>
    public Func<HttpListenerRequest, bool> Denies { get; init; } = static _ => false;

    /// <summary>The status with which a request fails, or null.</summary>
    public Func<HttpListenerRequest, int?> Fails { get; set; } = static _ => null;

    /// <summary>The next request gets 503 with this Retry-After.</summary>
    public string? RetryAfter { get; set; }

    public void Dispose() => _listener.Close();

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
                _ = ServeAsync(await _listener.GetContextAsync());
        }
        catch (Exception error) when (error is HttpListenerException or InvalidOperationException)
        {
            // Closed.
        }
    }

    private async Task ServeAsync(HttpListenerContext context)
    {
        try
        {
            var body = new MemoryStream();
            await context.Request.InputStream.CopyToAsync(body);
            Answer answer;
            lock (_lock)
                answer = Route(context.Request, body.ToArray());
            var response = context.Response;
            (response.StatusCode, response.ContentLength64) = (answer.Status, answer.Body.Length);
            if (answer.Tag is not null)
                response.Headers["ETag"] = answer.Tag;
            if (answer.Status == 503)
                (response.Headers["Retry-After"], RetryAfter) = (RetryAfter, null);
            if (_vendor.NamesRegion)
                response.Headers["x-amz-bucket-region"] = _vendor.Region;
            if (_vendor.Kms)
                response.Headers["x-amz-server-side-encryption"] = "aws:kms";
            if (context.Request.HttpMethod != "HEAD")
                await response.OutputStream.WriteAsync(answer.Body);
            response.Close();
        }
        catch (Exception error) when (error is HttpListenerException or IOException or ObjectDisposedException)
        {
            context.Response.Abort();
        }
    }

    private Answer Route(HttpListenerRequest request, byte[] body)
    {
        if (_vendor.Region is { } region && request.Headers["Authorization"]!.Split('/')[2] != region)
            return Error(400, "AuthorizationHeaderMalformed");
        if (RetryAfter is not null)
            return Error(503, "ServiceUnavailable");
        if (Fails(request) is { } status)
            return Error(status, $"{(HttpStatusCode)status}");
        if (Denies(request))
            return Error(403, "AccessDenied");
        if (_vendor.RefusesChecksums && request.Headers.AllKeys.Any(static key => key!.Contains("-checksum-", StringComparison.Ordinal)))
            return Error(400, "InvalidArgument");
        if (DamagesNextBody && body.Length > 0)
            (body[0], DamagesNextBody) = ((byte)(body[0] ^ 1), false);
        if (_vendor.ChecksDigests && request.Headers["Content-MD5"] is { } digest && digest != Convert.ToBase64String(Md5(body)))
            return Error(400, "BadDigest");
        var name = request.Url!.AbsolutePath["/bucket".Length..].TrimStart('/');
        if (request.QueryString["uploadId"] is { } upload)
            return InParts(request, name, upload, body);
        return request.HttpMethod switch
        {
            "POST" => Initiate(),
            "PUT" => Write(request, name, body, TagOf(body), _vendor.OnPut),
            "DELETE" => _objects.Remove(name) || _vendor.DeleteMissing == 204 ? new(204, []) : Error(_vendor.DeleteMissing, "NoSuchKey"),
            _ => name.Length == 0 ? List(request) : Read(request, name),
        };
    }

    private Answer Initiate()
    {
        var id = $"{Guid.NewGuid():N}";
        _uploads[id] = [];
        return Xml(200, "InitiateMultipartUploadResult", $"<UploadId>{id}</UploadId>");
    }

    private Answer InParts(HttpListenerRequest request, string name, string upload, byte[] body)
    {
        if (!_uploads.TryGetValue(upload, out var parts))
            return Error(404, "NoSuchUpload");
        if (request.HttpMethod == "PUT")
        {
            parts[int.Parse(request.QueryString["partNumber"]!, CultureInfo.InvariantCulture)] = body;
            return new(200, [], TagOf(body));
        }

        var answer = request.HttpMethod == "DELETE"
            ? new(204, [])
            : Write(request, name, [.. parts.Values.SelectMany(static part => part)], $"\"{upload}-{parts.Count}\"", _vendor.OnComplete);
        if (answer.Status is 200 or 204 or 409)
            _uploads.Remove(upload);
        return answer.Status == 200 ? Xml(200, "CompleteMultipartUploadResult", $"<ETag>{answer.Tag}</ETag>") : answer;
    }

    private Answer Write(HttpListenerRequest request, string name, byte[] bytes, string tag, Conditions conditions)
    {
        var exists = _objects.TryGetValue(name, out var old);
        if (exists && Stopwatch.GetElapsedTime(old.At) < _vendor.WriteInterval)
            return Error(429, "TooManyRequests");
        var match = request.Headers["If-Match"];
        if ((match ?? request.Headers["If-None-Match"]) is not null && conditions != Conditions.Ignored)
        {
            if (conditions == Conditions.NotImplemented)
                return Error(501, "NotImplemented");
            if (_vendor.Conflicts && _conflicted.Add(name))
                return Error(409, "ConditionalRequestConflict");
            if (match is not null && !exists && !_vendor.MatchesMissing)
                return Error(404, "NoSuchKey");
            if (exists && match != (_vendor.BareTags ? old.Tag.Trim('"') : old.Tag))
                return Error(412, "PreconditionFailed");
        }

        _objects[name] = (bytes, tag, Stopwatch.GetTimestamp());
        return new(200, [], tag);
    }

    private Answer Read(HttpListenerRequest request, string name)
    {
        if (!_objects.TryGetValue(name, out var found))
            return Error(404, "NoSuchKey");
        if (request.HttpMethod == "GET")
            Downloads++;
        if (request.Headers["Range"] is not { } range)
            return new(200, found.Bytes, found.Tag);
        var wanted = System.Net.Http.Headers.RangeHeaderValue.Parse(range).Ranges.Single();
        var (offset, end) = ((int)wanted.From!, (int)Math.Min(wanted.To + 1 ?? long.MaxValue, found.Bytes.Length));
        return offset < found.Bytes.Length ? new(206, found.Bytes[offset..end], found.Tag) : Error(416, "InvalidRange");
    }

    private Answer List(HttpListenerRequest request)
    {
        var page = _objects.Where(item => item.Key.StartsWith(request.QueryString["prefix"] ?? "", StringComparison.Ordinal)
            && string.CompareOrdinal(item.Key, request.QueryString["continuation-token"]) > 0).Take(PageLength).ToList();
        var text = string.Concat(page.Select(static item => $"<Contents><Key>{item.Key}</Key><Size>{item.Value.Bytes.Length}</Size>"
            + $"<LastModified>{DateTime.UtcNow - Stopwatch.GetElapsedTime(item.Value.At):O}</LastModified></Contents>"));
        if (page.Count == PageLength)
            text += $"<IsTruncated>true</IsTruncated><NextContinuationToken>{page[^1].Key}</NextContinuationToken>";
        return Xml(200, "ListBucketResult", text);
    }

    private string TagOf(byte[] body) => $"\"{_vendor.Tag?.Invoke() ?? Convert.ToHexStringLower(Md5(body))}\"";

    private static byte[] Md5(byte[] body) => S3ObjectStore.Md5(new MemoryStream(body));

    private static Answer Error(int status, string code) => Xml(status, "Error", $"<Code>{code}</Code><Message>{code}</Message>");

    private static Answer Xml(int status, string root, string text) => new(status, Encoding.UTF8.GetBytes($"<{root}>{text}</{root}>"));

    private sealed record Answer(int Status, byte[] Body, string? Tag = null);
}
