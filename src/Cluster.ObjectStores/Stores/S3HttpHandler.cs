using System.Buffers;

namespace Cluster.ObjectStores.Stores;

internal sealed class S3HttpHandler(HttpMessageHandler transport, RetryPolicy policy, UploadMeter meter)
    : StoreHttpHandler(transport, policy, meter, static query => !query.Contains("list-type=", StringComparison.Ordinal))
{
    /// <summary>Carries a download's ETag past the SDK, which would treat it as an MD5 and fail if it is not one.</summary>
    public const string TagHeader = "x-amz-meta-cluster-etag";

    private static readonly SearchValues<char> RegionChars = SearchValues.Create("-0123456789abcdefghijklmnopqrstuvwxyz");

    /// <summary>The bucket's region, once a response has named it. It may become a part of Amazon's host name.</summary>
    public string? BucketRegion { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        // Without this, Tigris answers reads and conditions from the nearest region's copy.
        var host = "." + request.RequestUri!.Host;
        if (host.EndsWith(".tigris.dev", StringComparison.Ordinal) || host.EndsWith(".t3.storage.dev", StringComparison.Ordinal))
            request.Headers.TryAddWithoutValidation("X-Tigris-Consistent", "true");
        var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        if (response.Headers.NonValidated.TryGetValues("x-amz-bucket-region", out var named)
            && named.ToString() is { Length: > 0 and < 64 } region && !region.AsSpan().ContainsAnyExcept(RegionChars))
            BucketRegion = region;
        if (request.Method == HttpMethod.Get && response.Headers.NonValidated.TryGetValues("ETag", out var tag))
        {
            response.Headers.TryAddWithoutValidation(TagHeader, tag.ToString());
            response.Headers.Remove("ETag");
        }

        return response;
    }
}
