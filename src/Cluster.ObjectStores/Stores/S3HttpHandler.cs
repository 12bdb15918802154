namespace Cluster.Storage.Archive.Stores;

internal sealed class S3HttpHandler(HttpMessageHandler transport, RetryPolicy policy, UploadMeter meter)
    : StoreHttpHandler(transport, policy, meter, static query => !query.Contains("list-type=", StringComparison.Ordinal))
{
    /// <summary>Carries a download's ETag past the SDK, which would treat it as an MD5 and fail if it is not one.</summary>
    public const string TagHeader = "x-amz-meta-cluster-etag";

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        if (request.Method == HttpMethod.Get && response.Headers.NonValidated.TryGetValues("ETag", out var tag))
        {
            response.Headers.TryAddWithoutValidation(TagHeader, tag.ToString());
            response.Headers.Remove("ETag");
        }

        return response;
    }
}
