using System.Collections.Concurrent;
using System.Net;
using Amazon.Runtime;
using Amazon.S3;

namespace Cluster.ObjectStores.Stores;

/// <summary>Sends requests to one server. Retries those that are throttled or signed for the wrong region.</summary>
internal sealed class S3Connection : HttpClientFactory, IDisposable
{
    private readonly S3Options _options;
    private readonly S3HttpHandler _handler;
    private readonly HttpClient _http;
    private readonly ConcurrentDictionary<string, Lazy<AmazonS3Client>> _clients = [];
    private volatile string _region;

    public S3Connection(S3Options options)
    {
        _options = options;
        _region = options.Region ?? S3Region.Find(options.Environment);
        Meter = new UploadMeter(options.Retries.Time);
        _handler = new S3HttpHandler(options.Transport(), options.Retries, Meter);
        _http = new HttpClient(_handler) { Timeout = Timeout.InfiniteTimeSpan };
        _ = ClientOf(_region); // Settings that the SDK refuses fail at once.
    }

    public string Region => _region;

    public UploadMeter Meter { get; }

    /// <summary><paramref name="send"/> must create a new request for each attempt. SDK exceptions propagate.</summary>
    public Task<T> SendAsync<T>(Func<AmazonS3Client, Task<T>> send, CancellationToken cancellation) =>
        _options.Retries.WhileBusyAsync(() => InRegionAsync(send), S3Errors.IsBusy, cancellation);

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => _http;

    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    public void Dispose()
    {
        foreach (var client in _clients.Values.Where(static client => client.IsValueCreated))
            client.Value.Dispose();
        _http.Dispose();
    }

    /// <summary>
    /// Unless the address names the region, it is a guess: that of the environment may be meant for other services. If the server refuses
    /// it, the region that the server has named is tried, or else the default. The refusal of a HEAD has no body, and so no error code.
    /// </summary>
    private async Task<T> InRegionAsync<T>(Func<AmazonS3Client, Task<T>> send)
    {
        var guess = _region;
        try
        {
            return await send(ClientOf(guess)).ConfigureAwait(false);
        }
        catch (AmazonS3Exception error) when (_options.Region is null && (_handler.BucketRegion ?? S3Region.Default) is var other
            && other != guess && (S3Errors.IsWrongRegion(error) || error.ErrorCode == "SignatureDoesNotMatch"
                || (error.StatusCode == HttpStatusCode.BadRequest && other == _handler.BucketRegion)))
        {
            var answer = await send(ClientOf(other)).ConfigureAwait(false);
            _region = other;
            return answer;
        }
    }

    private AmazonS3Client ClientOf(string region) => _clients.GetOrAdd(region, name => new(() => NewClient(name))).Value;

    private AmazonS3Client NewClient(string region)
    {
        var settings = new AmazonS3Config
        {
            ForcePathStyle = _options.PathStyle && !S3Url.IsArn(_options.Bucket),
            MaxErrorRetry = 0,
            HttpClientFactory = this,

            // Content-MD5 is the only checksum that all servers accept. Some reject the SDK's x-amz-checksum headers.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (_options.Endpoint is null)
        {
            settings.RegionEndpoint = Amazon.RegionEndpoint.GetBySystemName(region);
        }
        else
        {
            settings.ServiceURL = _options.Endpoint.ToString();
            settings.AuthenticationRegion = region;
        }

        return _options.AccessKey is null
            ? new AmazonS3Client(settings)
            : new AmazonS3Client(new BasicAWSCredentials(_options.AccessKey, _options.SecretKey ?? ""), settings);
    }
}
