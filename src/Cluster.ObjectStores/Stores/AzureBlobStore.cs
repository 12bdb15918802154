using System.Buffers;
using System.Security.Cryptography;
using Azure;
using Azure.Identity;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;

namespace Cluster.ObjectStores.Stores;

/// <summary>
/// Stores objects as block blobs, with ETags as tags. Staged blocks are invisible until one conditional request commits their list
/// (IObjectStore.O1, IObjectStore.O3). A crash leaves uncommitted blocks, which Azure discards after a week.
/// </summary>
internal sealed class AzureBlobStore : HttpObjectStore
{
    private const int BlocksMax = 50_000;

    /// <summary>The uncommitted blocks of a blob must have ids of one length. This is the longest allowed.</summary>
    private const int BlockIdBytes = 64;

    private readonly BlobContainerClient _container;

    public AzureBlobStore(StoreLocation location) : base(location, static query => !query.Contains("comp=", StringComparison.Ordinal)) =>
        _container = AzureConnection.Open(location, Http);

    public override string Address => $"container {_container.Uri.GetLeftPart(UriPartial.Path)}";

    public override string UnusedTag => "\"0x8D0000000000001\"";

    protected override async Task<string?> PutWholeAsync(
        string name, ObjectContent content, byte[] md5, PutCondition condition, CancellationToken cancellation)
    {
        // The SDK's Upload takes no checksum of the transfer. Put Blob verifies the blob's own MD5 in its place.
        using var body = content.Open();
        var options = new BlobUploadOptions
        {
            HttpHeaders = new() { ContentHash = md5 }, Metadata = content.Metadata.ToDictionary(), Conditions = ConditionsOf(condition),
        };
        return await PublishAsync(Blob(name).UploadAsync(body, options, cancellation), condition).ConfigureAwait(false);
    }

    protected override async Task<string?> PutLargeAsync(
        string name, ObjectContent content, PutCondition condition, CancellationToken cancellation)
    {
        using var body = content.Open();
        using var whole = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var block = ArrayPool<byte>.Shared.Rent((int)Math.Max(WholeBytesMax, (content.Length / BlocksMax) + 1));
        List<string> ids = [];
        try
        {
            while (await body.ReadAtLeastAsync(block, block.Length, throwOnEndOfStream: false, cancellation).ConfigureAwait(false)
                is > 0 and var count)
            {
                // Random ids keep the blocks of concurrent writers apart.
                ids.Add(Convert.ToBase64String(RandomNumberGenerator.GetBytes(BlockIdBytes)));
                whole.AppendData(block, 0, count);
                var staging = new BlockBlobStageBlockOptions
                {
                    TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 },
                };
                await RetryAsync(
                    _ => Blob(name).StageBlockAsync(ids[^1], new MemoryStream(block, 0, count), staging, cancellation), cancellation)
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(block);
        }

        content.Check(name, body.Position, whole);
        var options = new CommitBlockListOptions { Metadata = content.Metadata.ToDictionary(), Conditions = ConditionsOf(condition) };
        return await PublishAsync(Blob(name).CommitBlockListAsync(ids, options, cancellation), condition).ConfigureAwait(false);
    }

    protected override async Task<Body?> GetAsync(string name, long offset, long? count, CancellationToken cancellation)
    {
        try
        {
            var response = await Blob(name).DownloadStreamingAsync(new BlobDownloadOptions { Range = new(offset, count) }, cancellation)
                .ConfigureAwait(false);
            var (blob, isPartial) = (response.Value, response.GetRawResponse().Status == 206);
            return new Body(blob.Content, blob.Details.ContentLength, blob.Details.ETag.ToString("H"), isPartial, blob);
        }
        catch (RequestFailedException error) when (error.Status == 416)
        {
            return null;
        }
    }

    protected override async Task<StoredObject> HeadAsync(string name, CancellationToken cancellation)
    {
        var blob = (await Blob(name).GetPropertiesAsync(cancellationToken: cancellation).ConfigureAwait(false)).Value;
        return new StoredObject(name, blob.ContentLength, blob.ETag.ToString("H"))
        {
            Metadata = blob.Metadata.ToDictionary(StringComparer.OrdinalIgnoreCase),
        };
    }

    protected override async Task<(List<StoredObject> Items, string? Next)> ListPageAsync(
        string prefix, string? from, string? token, CancellationToken cancellation)
    {
        var options = new GetBlobsOptions { Prefix = prefix, StartFrom = from, Traits = BlobTraits.Metadata };
        var page = await _container.GetBlobsAsync(options, cancellation).AsPages(token).FirstAsync(cancellation).ConfigureAwait(false);

        // An account with a hierarchical namespace lists its folders too.
        var items = page.Values.Where(blob => !blob.Metadata.ContainsKey("hdi_isfolder")).Select(blob =>
            new StoredObject(blob.Name, blob.Properties.ContentLength ?? 0, null)
            {
                Modified = blob.Properties.LastModified, IsCold = blob.Properties.AccessTier == AccessTier.Archive,
            });
        return ([.. items], page.ContinuationToken);
    }

    protected override Task RemoveAsync(string name, CancellationToken cancellation) =>
        Blob(name).DeleteAsync(cancellationToken: cancellation);

    protected override (ObjectStoreProblem Problem, string Reason) Classify(Exception error) => error switch
    {
        RequestFailedException { Status: 0, InnerException: { } cause } => Classify(cause),

        // The further lines of the message repeat the response, which may quote the signature.
        RequestFailedException answer =>
            (ProblemOf(answer), $"{answer.Message.Split('\n')[0].Trim()} ({answer.ErrorCode}, {answer.Status})"),
        AuthenticationFailedException => (ObjectStoreProblem.Denied,
            $"no account key or SAS token is set, and no identity was issued: {error.Message.ReplaceLineEndings(" ")}"),
        _ => base.Classify(error),
    };

    private static ObjectStoreProblem ProblemOf(RequestFailedException answer) => answer.ErrorCode switch
    {
        "Md5Mismatch" => ObjectStoreProblem.Mismatch,
        "ContainerNotFound" or "BlobArchived" => ObjectStoreProblem.Invalid,
        "BlobImmutableDueToPolicy" or "BlobImmutableDueToLegalHold" => ObjectStoreProblem.Denied,
        "AuthenticationFailed" when answer.Message.Contains("date header", StringComparison.Ordinal) => ObjectStoreProblem.Clock,

        // Another writer's commit has discarded the staged blocks, or has replaced a blob whose download the SDK tried to resume.
        "InvalidBlockList" or "ConditionNotMet" => ObjectStoreProblem.Unavailable,
        _ => ObjectStoreException.ProblemOf(answer.Status),
    };

    private static BlobRequestConditions ConditionsOf(PutCondition condition) => new()
    {
        IfNoneMatch = condition.IsCreate ? ETag.All : null, IfMatch = condition.Tag is { } tag ? new ETag(tag) : null,
    };

    private static async Task<string?> PublishAsync(Task<Response<BlobContentInfo>> request, PutCondition condition)
    {
        try
        {
            return (await request.ConfigureAwait(false)).GetRawResponse().Headers.TryGetValue("ETag", out var tag) ? tag : "";
        }
        catch (RequestFailedException error) when (
            condition != PutCondition.None && error.ErrorCode is "ConditionNotMet" or "BlobAlreadyExists" or "BlobNotFound")
        {
            return null;
        }
    }

    private BlockBlobClient Blob(string name) => _container.GetBlockBlobClient(name);
}
