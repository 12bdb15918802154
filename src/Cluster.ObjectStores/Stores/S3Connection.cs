using Amazon.Runtime;
using Amazon.S3;

namespace Cluster.Storage.Archive.Stores;

/// <summary>Sends requests to one server. Retries those that are throttled or signed for the wrong region.</summary>
internal sealed class S3Connection : HttpClientFactory, IDisposable
{
    private const int BusyAttempts = 5;

    private readonly S3Options _options;
    private readonly HttpClient _http;
    private readonly string _region;
    private readonly AmazonS3Client _client;
    private readonly Lazy<AmazonS3Client> _defaultRegionClient;
    private volatile bool _usesDefaultRegion;

    public S3Connection(S3Options options)
    {
        _options = options;
        _region = options.Region ?? S3Region.Find(options.Environment);
        Meter = new UploadMeter(options.Retries.Time);
        _http = new HttpClient(new S3HttpHandler(options.Transport(), options.Retries, Meter)) { Timeout = Timeout.InfiniteTimeSpan };
        _client = ClientOf(_region);
        _defaultRegionClient = new(() => ClientOf(S3Region.Default));
    }

    public string Region => _usesDefaultRegion ? S3Region.Default : _region;

    public UploadMeter Meter { get; }

    /// <summary><paramref name="send"/> must create a new request for each attempt. SDK exceptions propagate.</summary>
    public async Task<T> SendAsync<T>(Func<AmazonS3Client, Task<T>> send, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await InRegionAsync(send).ConfigureAwait(false);
            }
            catch (AmazonS3Exception error) when (S3Errors.IsBusy(error) && attempt < BusyAttempts)
            {
                await Task.Delay(_options.Retries.BusyDelayAfter(attempt), _options.Retries.Time, cancellation).ConfigureAwait(false);
            }
        }
    }

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => _http;

    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    public void Dispose()
    {
        _client.Dispose();
        if (_defaultRegionClient.IsValueCreated)
            _defaultRegionClient.Value.Dispose();
        _http.Dispose();
    }

    /// <summary>The environment's region may be meant for other services. If the server refuses it, the default is tried.</summary>
    private async Task<T> InRegionAsync<T>(Func<AmazonS3Client, Task<T>> send)
    {
        if (_usesDefaultRegion)
            return await send(_defaultRegionClient.Value).ConfigureAwait(false);
        try
        {
            return await send(_client).ConfigureAwait(false);
        }
        catch (AmazonS3Exception error) when (_options.Region is null && _region != S3Region.Default
            && (S3Errors.IsWrongRegion(error) || error.ErrorCode == "SignatureDoesNotMatch"))
        {
            var answer = await send(_defaultRegionClient.Value).ConfigureAwait(false);
            _usesDefaultRegion = true;
            return answer;
        }
    }

    private AmazonS3Client ClientOf(string region)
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
