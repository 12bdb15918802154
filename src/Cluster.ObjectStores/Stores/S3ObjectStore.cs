using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Stores objects in a bucket. <see cref="StoreProbe"/> runs on open, because many servers accept a condition or checksum and then
/// ignore it. A multipart object appears only on completion, so IObjectStore.O1 holds for it too. A crash leaves an incomplete upload,
/// which a bucket lifecycle rule should remove.
/// </summary>
internal sealed class S3ObjectStore : IObjectStore, IProbedStore
{
    private readonly S3Connection _connection;
    private readonly S3Options _options;

    private S3ObjectStore(S3Options options)
    {
        _connection = new S3Connection(options);
        _options = options;
    }

    public string Address => $"bucket {_options.Bucket} at {_options.Endpoint?.ToString() ?? $"Amazon S3, {_connection.Region}"}";

    public StoreProtections Protections { get; private set; } = StoreProtections.All;

    public bool DetectsStalls => true;

    public long? UploadBytesPerSecond => _connection.Meter.BytesPerSecond;

    string IProbedStore.UnusedTag => "\"00000000000000000000000000000000\"";

    internal S3Dialect Dialect { get; set; }

    /// <summary>Connects and probes the server's capabilities. Throws <see cref="ObjectStoreException"/>.</summary>
    public static async Task<S3ObjectStore> OpenAsync(S3Options options, CancellationToken cancellation = default) =>
        await StoreProbe.PrepareAsync(OpenForReading(options), cancellation).ConfigureAwait(false);

    /// <summary>Skips the probe and connects on the first request, so read-only credentials are enough.</summary>
    public static S3ObjectStore OpenForReading(S3Options options) => new(options);

    public Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation = default)
    {
        CheckName("put", name);
        Protections.Require(name, condition);
        return S3Errors.GuardAsync(
            "put",
            name,
            async () =>
            {
                if (condition.Tag is not null && Dialect.MatchesMissing
                    && await FindAsync(name, cancellation).ConfigureAwait(false) is null)
                    return default;
                try
                {
                    return content.Length > _options.PartBytes
                        ? await new S3PartUpload(this, _connection, _options, name, cancellation).PutAsync(content, condition)
                            .ConfigureAwait(false)
                        : await PutWholeAsync(name, content, content.CheckedMd5(name), condition, cancellation).ConfigureAwait(false);
                }
                catch (AmazonS3Exception error) when (condition != PutCondition.None
                    && (S3Errors.IsRefusedCondition(error) || (condition.Tag is not null && S3Errors.IsNotFound(error))))
                {
                    return default;
                }
            },
            cancellation);
    }

    public Task<ObjectDownload> OpenAsync(string name, long offset = 0, CancellationToken cancellation = default) =>
        OpenRangeAsync(name, offset, long.MaxValue, cancellation);

    public Task<ObjectDownload> OpenRangeAsync(string name, long offset, long count, CancellationToken cancellation = default)
    {
        CheckName("open", name);
        return S3Errors.GuardAsync(
            "open",
            name,
            async () =>
            {
                var request = new GetObjectRequest { BucketName = _options.Bucket, Key = name };
                long? last = count < long.MaxValue - offset ? offset + count - 1 : null;
                if (offset > 0 || last is not null)
                    request.ByteRange = new ByteRange(FormattableString.Invariant($"bytes={offset}-{last}"));
                try
                {
                    var response = await _connection.SendAsync(client => client.GetObjectAsync(request, cancellation), cancellation)
                        .ConfigureAwait(false);
                    if (offset > 0 && (int)response.HttpStatusCode != 206)
                    {
                        response.Dispose();
                        throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "open", name, "the server ignores the Range header");
                    }

                    var body = new IdleLimitStream(response.ResponseStream, _options.Retries, cancellation);
                    return new ObjectDownload(name, body, response.ContentLength, response.Metadata[S3HttpHandler.TagHeader], response)
                        .Take(count);
                }
                catch (AmazonS3Exception error) when (S3Errors.IsEmptyRange(error))
                {
                    var found = await FindAsync(name, cancellation).ConfigureAwait(false);
                    return found?.Bytes == offset
                        ? new ObjectDownload(name, Stream.Null, 0, found.Tag)
                        : throw new ObjectStoreException(ObjectStoreProblem.Invalid, "open", name,
                            $"offset {offset} is beyond the end of the object");
                }
            },
            cancellation);
    }

    public Task<StoredObject?> FindAsync(string name, CancellationToken cancellation = default)
    {
        CheckName("find", name);
        return S3Errors.GuardAsync<StoredObject?>(
            "find",
            name,
            async () =>
            {
                try
                {
                    var found = await _connection.SendAsync(
                        client => client.GetObjectMetadataAsync(_options.Bucket, name, cancellation), cancellation).ConfigureAwait(false);
                    var metadata =
                        found.Metadata.Keys.ToDictionary(key => key, key => found.Metadata[key], StringComparer.OrdinalIgnoreCase);
                    return new StoredObject(name, found.ContentLength, found.ETag) { Metadata = metadata.Count > 0 ? metadata : null };
                }
                catch (AmazonS3Exception error) when (S3Errors.IsNotFound(error))
                {
                    return null;
                }
            },
            cancellation);
    }

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellation = default) =>
        ListAfterAsync(prefix, "", cancellation);

    public async IAsyncEnumerable<StoredObject> ListAfterAsync(
        string prefix, string after, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        if (!_options.AllowsAnyName)
            ObjectName.CheckPrefix(prefix);
        var request = new ListObjectsV2Request { BucketName = _options.Bucket, Prefix = prefix, StartAfter = after is "" ? null : after };
        while (true)
        {
            var page = await S3Errors.GuardAsync("list", prefix, PageAsync, cancellation).ConfigureAwait(false);
            foreach (var item in (page.S3Objects ?? []).Where(item => string.CompareOrdinal(item.Key, after) > 0))
            {
                yield return new StoredObject(item.Key, item.Size ?? 0, null)
                {
                    Modified = item.LastModified?.ToUniversalTime(), IsCold = item.StorageClass?.Value is "GLACIER" or "DEEP_ARCHIVE",
                };
            }

            if (page.IsTruncated != true)
                yield break;

            // A repeated continuation token must not cause an endless loop.
            if (page.NextContinuationToken is null || page.NextContinuationToken == request.ContinuationToken)
                throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "list", prefix,
                    "the listing is incomplete, but the server sent no new continuation token");
            (request.ContinuationToken, request.StartAfter) = (page.NextContinuationToken, null);
        }

        Task<ListObjectsV2Response> PageAsync() =>
            _connection.SendAsync(client => client.ListObjectsV2Async(request, cancellation), cancellation);
    }

    public Task DeleteAsync(string name, CancellationToken cancellation = default)
    {
        CheckName("delete", name);
        return S3Errors.GuardAsync("delete", name, TryDeleteAsync, cancellation);

        async Task<bool> TryDeleteAsync()
        {
            try
            {
                await _connection.SendAsync(client => client.DeleteObjectAsync(_options.Bucket, name, cancellation), cancellation)
                    .ConfigureAwait(false);
                return true;
            }
            catch (AmazonS3Exception error) when (S3Errors.IsNotFound(error))
            {
                // Google Cloud Storage answers 404 where the others answer 204.
                return false;
            }
        }
    }

    public ValueTask DisposeAsync()
    {
        _connection.Dispose();
        return ValueTask.CompletedTask;
    }

    async Task IProbedStore.ProbeAsync(CancellationToken cancellation) =>
        Protections = await StoreProbe.RunAsync(this, _options.Prefix, cancellation).ConfigureAwait(false);

    Task IProbedStore.PutWithDigestAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation) =>
        S3Errors.GuardAsync("put", name, () => PutWholeAsync(name, content, md5, condition, cancellation), cancellation);

    // Servers compute MD5, so it checks the transfer. Protection against tampering is left to the side objects' SHA-256.
#pragma warning disable CA5351
    internal static byte[] Md5(Stream stream) => MD5.HashData(stream);
#pragma warning restore CA5351

    /// <summary>SDK exceptions propagate.</summary>
    internal Task<PutResult> PutWholeAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation) => _connection.SendAsync(
        async client =>
        {
            using var body = content.Open();
            var request = new PutObjectRequest
            {
                BucketName = _options.Bucket,
                Key = name,
                InputStream = body,
                AutoCloseStream = false,
                UseChunkEncoding = false,
                DisableDefaultChecksumValidation = true,
                MD5Digest = Convert.ToBase64String(md5),
                IfNoneMatch = condition.IsCreate ? "*" : null,
                IfMatch = Dialect.IfMatch(condition),
                StorageClass = condition.Tag is null ? _options.StorageClass : null, // A lease is replaced every few seconds.
            };
            foreach (var (header, value) in content.Metadata)
                request.Metadata.Add(header, value);
            var response = await client.PutObjectAsync(request, cancellation).ConfigureAwait(false);
            return new PutResult(true, Dialect.Confirm(name, response.ETag, md5));
        },
        cancellation);

    private void CheckName(string operation, string name)
    {
        if (!_options.AllowsAnyName)
            ObjectName.Check(operation, name);
    }
}
