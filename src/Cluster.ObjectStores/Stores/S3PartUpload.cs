using System.Buffers;
using System.Security.Cryptography;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// A multipart upload. Each part has its own checksum and is retried separately. The object is published only if its SHA-256 matches.
/// </summary>
internal sealed class S3PartUpload(
    S3ObjectStore store, S3Connection connection, S3Options options, string name, CancellationToken cancellation)
{
    /// <summary>The limit of S3. A larger object gets larger parts.</summary>
    private const int PartsMax = 10_000;

    private const int ReadBytes = 64 << 10;

    public async Task<PutResult> PutAsync(ObjectContent content, PutCondition condition)
    {
        // An earlier attempt may have succeeded. Checking first avoids resending all parts.
        if (!await HoldsAsync(condition).ConfigureAwait(false))
            return default;
        var start = new InitiateMultipartUploadRequest { BucketName = options.Bucket, Key = name, StorageClass = options.StorageClass };
        foreach (var (header, value) in content.Metadata)
            start.Metadata.Add(header, value);
        var upload = await SendAsync(client => client.InitiateMultipartUploadAsync(start, cancellation)).ConfigureAwait(false);
        PutResult result = default;
        try
        {
            var parts = await PartsAsync(upload.UploadId, content).ConfigureAwait(false);

            // Some servers enforce conditions only on single-part puts.
            if (await HoldsAsync(condition).ConfigureAwait(false))
                result = await CompleteAsync(upload.UploadId, parts, condition).ConfigureAwait(false);
            return result;
        }
        finally
        {
            if (!result.Written)
                await AbortAsync(upload.UploadId).ConfigureAwait(false);
        }
    }

    private async Task<bool> HoldsAsync(PutCondition condition)
    {
        if (condition == PutCondition.None)
            return true;
        var found = await RetryAsync(() => store.FindAsync(name, cancellation)).ConfigureAwait(false);
        return condition.IsCreate ? found is null : found?.Tag == condition.Tag;
    }

    private async Task<PutResult> CompleteAsync(string uploadId, List<PartETag> parts, PutCondition condition)
    {
        var request = new CompleteMultipartUploadRequest
        {
            BucketName = options.Bucket,
            Key = name,
            UploadId = uploadId,
            PartETags = parts,
            IfNoneMatch = condition.IsCreate ? "*" : null,
            IfMatch = store.Dialect.IfMatch(condition),
        };
        try
        {
            var done = await SendAsync(client => client.CompleteMultipartUploadAsync(request, cancellation)).ConfigureAwait(false);
            return string.IsNullOrEmpty(done.ETag)
                ? throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "put", name, "the response has no ETag")
                : new PutResult(true, done.ETag);
        }
        catch (AmazonS3Exception error) when (error.ErrorCode == "NotImplemented" && condition != PutCondition.None)
        {
            return await CompleteAsync(uploadId, parts, PutCondition.None).ConfigureAwait(false);
        }
        catch (AmazonS3Exception error) when (S3Errors.IsRefusedCondition(error))
        {
            // The object may be ours, from a request whose response was lost. The next attempt compares the contents.
            throw new ObjectStoreException(ObjectStoreProblem.Unavailable, "put", name,
                "the object was written by another request during the upload", error);
        }
    }

    private async Task<List<PartETag>> PartsAsync(string uploadId, ObjectContent content)
    {
        var parts = new List<PartETag>();
        var body = content.Open();
        await using (body.ConfigureAwait(false))
        {
            using var whole = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            var partBytes = Math.Max(options.PartBytes, (content.Length / PartsMax) + 1);
            long sent = 0;
            while (await HashPartAsync(body, partBytes, whole).ConfigureAwait(false) is (> 0 and var count, var md5))
            {
                parts.Add(await PartAsync(uploadId, parts.Count + 1, content, sent, count, md5).ConfigureAwait(false));
                sent += count;
            }

            content.Check(name, sent, whole);
        }

        return parts;
    }

    /// <summary>A part is read again when it is sent, so none is held in memory. Its MD5 proves that both reads agree.</summary>
    private async Task<(long Bytes, byte[] Md5)> HashPartAsync(Stream body, long partBytes, IncrementalHash whole)
    {
        using var md5 = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        using var buffer = MemoryPool<byte>.Shared.Rent(ReadBytes);
        long bytes = 0;
        while (await body.ReadAsync(buffer.Memory[..(int)Math.Min(ReadBytes, partBytes - bytes)], cancellation).ConfigureAwait(false)
            is > 0 and var count)
        {
            whole.AppendData(buffer.Memory.Span[..count]);
            md5.AppendData(buffer.Memory.Span[..count]);
            bytes += count;
        }

        return (bytes, md5.GetHashAndReset());
    }

    private Task<PartETag> PartAsync(string uploadId, int number, ObjectContent content, long offset, long count, byte[] md5)
    {
        return SendAsync(async client =>
        {
            using var part = content.Open();
            part.Position = offset;
            var request = new UploadPartRequest
            {
                BucketName = options.Bucket,
                Key = name,
                UploadId = uploadId,
                PartNumber = number,
                PartSize = count,
                InputStream = part,
                UseChunkEncoding = false,
                DisableDefaultChecksumValidation = true,
                MD5Digest = Convert.ToBase64String(md5),
            };
            var response = await client.UploadPartAsync(request, cancellation).ConfigureAwait(false);
            return new PartETag(number, store.Dialect.Confirm(name, response.ETag, md5));
        });
    }

    private Task<T> SendAsync<T>(Func<AmazonS3Client, Task<T>> send) => RetryAsync(() => connection.SendAsync(send, cancellation));

    private Task<T> RetryAsync<T>(Func<Task<T>> step) => options.Retries.RunAsync(_ => step(), IsTransient, cancellation);

    private bool IsTransient(Exception error) => !S3Errors.IsUploadGone(error)
        && (error as ObjectStoreException ?? S3Errors.Translate("put", name, error)).IsTransient;

    /// <summary>Discards the uploaded parts. If that fails, they use space until a lifecycle rule removes them.</summary>
    private async Task AbortAsync(string uploadId)
    {
        try
        {
            await connection.SendAsync(
                client => client.AbortMultipartUploadAsync(options.Bucket, name, uploadId, CancellationToken.None), cancellation)
                .ConfigureAwait(false);
        }
        catch (Exception error) when (error is AmazonServiceException or AmazonClientException or HttpRequestException or IOException
            or OperationCanceledException or TimeoutException or ObjectDisposedException)
        {
            // The caller reports the original failure, which matters more.
        }
    }
}
