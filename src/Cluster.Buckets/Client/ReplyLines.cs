using MongoDB.Bson;

namespace Cluster.Buckets.Client;

/// <summary>The documents of a successful HTTP reply.</summary>
internal sealed class ReplyLines(HttpResponseMessage response, TimeSpan patience) : IDisposable
{
    private StreamReader? _text;

    /// <summary>Null at the end.</summary>
    public BsonDocument? Current { get; private set; }

    public async Task MoveAsync(CancellationToken cancellation)
    {
        if (await TryMoveAsync(cancellation).ConfigureAwait(false) is { } cut) throw cut;
    }

    /// <summary>Returns the error if the reply has broken off.</summary>
    public async Task<BucketException?> TryMoveAsync(CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(patience);
        try
        {
            _text ??= new StreamReader(await response.Content.ReadAsStreamAsync(limit.Token).ConfigureAwait(false));
            Current = await _text.ReadLineAsync(limit.Token).ConfigureAwait(false) is { } line ? JsonInput.ParseDocument(line) : null;
            return null;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or BucketException)
        {
            cancellation.ThrowIfCancellationRequested();
            return new BucketException(BucketError.Unavailable, $"the reply is incomplete: {e.Message}", e);
        }
    }

    public void Dispose()
    {
        _text?.Dispose();
        response.Dispose();
    }
}
