using System.Text;
using System.Text.Json;
using ClusterConnections;

namespace Cluster.Feed;

/// <summary>
/// Reads the lines of one stream as batches. Invariant: changes are passed on only with the cursor that follows them, so a broken stream
/// repeats and splits nothing.
/// </summary>
/// <param name="keepsLines">A change has only its line.</param>
/// <param name="createSpoolFile">Null unless copies have a <see cref="CopySpool"/>.</param>
internal sealed class FeedResponse(HttpResponseMessage response, bool keepsLines, Func<string>? createSpoolFile) : IAsyncDisposable
{
    private readonly ChangeParser _parser = new();
    private LineReader? _socket;

    /// <summary>Null outside a copy.</summary>
    private CopySpool? _spool;

    public static bool IsChange(ReadOnlySpan<byte> line) => line.StartsWith("{\"op\":"u8);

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
        _socket ??= new(await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false));
        FeedBatch? batch;
        try
        {
            var lines = _spool is null ? _socket : await _spool.ResumeAsync(cancellation).ConfigureAwait(false);
            batch = await ParseAsync(lines, cancellation).ConfigureAwait(false);
        }
        catch (IOException) when (_spool?.FileFailure is { } cause)
        {
            // On another node the copy would begin again, and end in the same way.
            throw new InvalidOperationException("The copy has ended early. The handler is too slow to read it from the node, and no "
                + $"temporary file can hold it. Set TMPDIR to a writable folder with room for the copy: {cause.Message}", cause);
        }

        if (createSpoolFile is not null && batch is { IsCopying: true }) (_spool ??= new(_socket, createSpoolFile)).Pause();
        else await EndCopyAsync().ConfigureAwait(false);
        return batch;
    }

    public async ValueTask DisposeAsync()
    {
        using (response) await EndCopyAsync().ConfigureAwait(false);
    }

    private ValueTask EndCopyAsync() => Interlocked.Exchange(ref _spool, null)?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<FeedBatch?> ParseAsync(LineReader lines, CancellationToken cancellation)
    {
        for (List<FeedChange> changes = []; ;)
        {
            var text = await lines.ReadAsync(cancellation).ConfigureAwait(false);
            if (IsChange(text.Span))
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
}
