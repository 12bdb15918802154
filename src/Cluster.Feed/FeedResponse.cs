using System.Text;
using System.Text.Json;
using ClusterConnections;

namespace Cluster.Feed;

/// <summary>
/// Reads the lines of one stream as batches. Invariant: changes are passed on only with the cursor that follows them, so a broken stream
/// repeats and splits nothing.
/// </summary>
/// <param name="keepsLines">A change has only its line.</param>
internal sealed class FeedResponse(HttpResponseMessage response, bool keepsLines) : IDisposable
{
    private const int BufferBytes = 128 << 10;

    /// <summary>A node sends a line at least every 5 s.</summary>
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(30);

    private readonly ChangeParser _parser = new();
    private Stream? _body;
    private byte[] _buffer = new byte[BufferBytes];
    private int _start, _searched, _end;

    /// <summary>For a line or a reply that has an error and its code.</summary>
    public static FeedException ErrorOf(JsonElement line) => new(
        line.GetProperty("code").GetString() switch
        {
            HttpErrorCode.Unavailable => FeedError.Unavailable,
            HttpErrorCode.Gap => FeedError.Gap,
            HttpErrorCode.OtherHistory => FeedError.OtherHistory,
            HttpErrorCode.NoSlot => FeedError.NoSlot,
            _ => FeedError.Refused,
        },
        line.GetProperty("error").GetString()!);

    /// <summary>Null at the end that the request has asked for.</summary>
    public async Task<FeedBatch?> ReadAsync(CancellationToken cancellation)
    {
        for (List<FeedChange> changes = []; ;)
        {
            int length = _buffer.AsSpan(_searched.._end).IndexOf((byte)'\n');
            if (length < 0)
            {
                await FillAsync(cancellation).ConfigureAwait(false);
                continue;
            }

            var text = _buffer.AsMemory(_start..(_searched + length));
            _start = _searched += length + 1;
            if (text.Span.StartsWith("{\"op\":"u8))
            {
                changes.Add(keepsLines ? new() { Operation = "", Line = Encoding.UTF8.GetString(text.Span) } : _parser.Parse(text.Span));
                continue;
            }

            using var document = JsonDocument.Parse(text);
            var line = document.RootElement;
            if (line.TryGetProperty("error", out _)) throw ErrorOf(line);
            if (line.TryGetProperty("end", out _)) return null;
            if (!line.TryGetProperty("cursor", out var cursor)) throw new JsonException("a line is neither a change nor a cursor");
            return new FeedBatch
            {
                Changes = changes, Cursor = cursor.GetString()!, IsCopying = line.TryGetProperty("copying", out _),
                Behind = line.TryGetProperty("behind", out var behind) ? behind.GetInt64() : null,
            };
        }
    }

    public void Dispose() => response.Dispose();

    private async Task FillAsync(CancellationToken cancellation)
    {
        int kept = _end - _start;
        var target = kept == _buffer.Length ? new byte[2 * kept]
            : kept == 0 && _buffer.Length > BufferBytes ? new byte[BufferBytes]
            : _buffer;
        if (_start > 0 || target != _buffer) _buffer.AsSpan(_start.._end).CopyTo(target);
        (_buffer, _start, _searched, _end) = (target, 0, kept, kept);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(SilenceMax);
        _body ??= await response.Content.ReadAsStreamAsync(limit.Token).ConfigureAwait(false);
        _end += await _body.ReadAtLeastAsync(_buffer.AsMemory(_end), minimumBytes: 1, cancellationToken: limit.Token).ConfigureAwait(false);
    }
}
