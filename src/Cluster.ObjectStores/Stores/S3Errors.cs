using System.Net.Sockets;
using Amazon.Runtime;
using Amazon.S3;
using Cluster.Storage;
using RetryPolicy = Cluster.Storage.Archive.Stores.RetryPolicy;

namespace Cluster.ObjectStores.Stores;

/// <summary>Classifies S3 errors.</summary>
internal static class S3Errors
{
    /// <summary>The condition of a put did not hold.</summary>
    public static bool IsRefusedCondition(Exception error) =>
        error is AmazonS3Exception { ErrorCode: "PreconditionFailed" } || StatusOf(error) == 412;

    /// <summary>The request was throttled or conflicted with another. That says nothing about its precondition.</summary>
    public static bool IsBusy(Exception error) =>
        StatusOf(error) is 409 or 429 || error is AmazonS3Exception { ErrorCode: "SlowDown" or "SlowDownWrite" or "SlowDownRead" };

    public static bool IsWrongRegion(Exception error) => StatusOf(error) == 301 || error is AmazonS3Exception
    {
        ErrorCode: "AuthorizationHeaderMalformed" or "InvalidRegion" or "InvalidRegionName" or "IllegalLocationConstraintException",
    };

    /// <summary>The multipart upload was completed, aborted or has expired, and must be restarted.</summary>
    public static bool IsUploadGone(Exception error) => error is AmazonS3Exception { ErrorCode: "NoSuchUpload" };

    public static bool IsNotFound(Exception error) =>
        StatusOf(error) == 404 && error is not AmazonS3Exception { ErrorCode: "NoSuchBucket" or "NoSuchUpload" };

    /// <summary>The requested range starts at or beyond the end of the object.</summary>
    public static bool IsEmptyRange(Exception error) => StatusOf(error) == 416;

    public static async Task<T> GuardAsync<T>(string operation, string name, Func<Task<T>> action, CancellationToken cancellation)
    {
        try
        {
            return await action().ConfigureAwait(false);
        }
        catch (Exception error) when (error is not (StorageException or OperationCanceledException)
            || (error is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            throw Translate(operation, name, error);
        }
    }

    public static ObjectStoreException Translate(string operation, string name, Exception error)
    {
        var (problem, reason) = error switch
        {
            AmazonS3Exception answer when IsWrongRegion(answer) => (
                ObjectStoreProblem.Invalid, $"{answer.Message} ({answer.ErrorCode}); add the bucket's region to the address: region=NAME"),
            AmazonS3Exception answer => (ProblemOf(answer), $"{answer.Message} ({answer.ErrorCode}, {(int)answer.StatusCode})"),
            _ when AnswerIn(error) is { } answer => (
                IsRefusal(answer) ? ObjectStoreProblem.Denied : ObjectStoreProblem.Unavailable,
                $"no credentials were issued: {answer.Message} ({answer.ErrorCode}, {(int)answer.StatusCode})"),
            TimeoutException => (ObjectStoreProblem.Unavailable, error.Message),
            OperationCanceledException => (ObjectStoreProblem.Unavailable, "the request timed out"),
            AmazonClientException { InnerException: HttpRequestException or IOException or SocketException }
                or HttpRequestException or IOException or SocketException => (ObjectStoreProblem.Unavailable, error.Message),

            // The response was truncated, or came from a proxy.
            System.Xml.XmlException => (ObjectStoreProblem.Unavailable, $"the response cannot be parsed: {error.Message}"),
            AmazonServiceException => (ObjectStoreProblem.Unavailable, error.Message),
            AmazonClientException => (ObjectStoreProblem.Denied, error.Message),
            _ => (ObjectStoreProblem.Invalid, error.Message),
        };

        // An upload that is gone starts again with other requests.
        var translated = new ObjectStoreException(problem, operation, name, reason, error);
        return IsUploadGone(error) ? translated : RetryPolicy.Translated(error, translated);
    }

    /// <summary>The error that a service for credentials has sent. The SDK wraps those of some sources.</summary>
    private static AmazonServiceException? AnswerIn(Exception? error) => error switch
    {
        null or AmazonS3Exception => null,
        AmazonServiceException { ErrorCode: not null } answer when (int)answer.StatusCode >= 400 => answer,
        _ => AnswerIn(error.InnerException),
    };

    private static bool IsRefusal(AmazonServiceException answer) =>
        (int)answer.StatusCode <= 404 && answer.ErrorCode is not ("Throttling" or "IDPCommunicationError" or "SlowDownException");

    private static int StatusOf(Exception error) => error is AmazonS3Exception answer ? (int)answer.StatusCode : 0;

    private static ObjectStoreProblem ProblemOf(AmazonS3Exception answer) => answer.ErrorCode switch
    {
        "RequestTimeTooSkewed" or "RequestExpired" => ObjectStoreProblem.Clock,
        "BadDigest" or "InvalidDigest" or "XAmzContentSHA256Mismatch" or "IncompleteBody" or "XAmzContentChecksumMismatch" =>
            ObjectStoreProblem.Mismatch,
        "NoSuchBucket" or "InvalidBucketName" => ObjectStoreProblem.Invalid,
        "QuotaExceeded" or "XMinioStorageFull" or "XMinioAdminBucketQuotaExceeded" or "InsufficientStorage" => ObjectStoreProblem.Full,
        "RequestTimeout" or "SlowDown" or "ServiceUnavailable" or "InternalError" or "OperationAborted" => ObjectStoreProblem.Unavailable,
        "NoSuchUpload" or "ConditionalRequestConflict" => ObjectStoreProblem.Unavailable,
        _ => ObjectStoreException.ProblemOf((int)answer.StatusCode),
    };
}
