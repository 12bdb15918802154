using System.Text.Json;

namespace Cluster.Feed;

/// <summary>
/// Takes the rest of a copy from the socket into a temporary file once the consumer is slow. A node disconnects a consumer that reads
/// nothing, and no copy can be continued. Invariant: the file has exactly the lines up to the copy's last cursor, or to an error.
/// </summary>
internal sealed class CopySpool(LineReader socket) : IAsyncDisposable
{
    private static readonly TimeSpan SlowFrom = TimeSpan.FromSeconds(1);
    private static readonly byte[] LineEnd = [(byte)'\n'];

    private readonly CancellationTokenSource _disposed = new();
    private TaskCompletionSource _asked = new();
    private Task _filling = Task.CompletedTask;
    private FileStream? _file;
    private LineReader? _stored;

    /// <summary>The consumer has got a batch, and more of the copy will follow.</summary>
    public void Pause()
    {
        if (_stored is not null) return;
        _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _filling = FillIfSlowAsync(_asked.Task, _disposed.Token);
    }

    /// <summary>Returns the reader that has the next batch.</summary>
    public async Task<LineReader> ResumeAsync(CancellationToken cancellation)
    {
        _asked.TrySetResult();
        await _filling.WaitAsync(cancellation).ConfigureAwait(false);
        return _stored ?? socket;
    }

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync().ConfigureAwait(false);
        await _filling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _disposed.Dispose();
        if (_file is not null) await _file.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>The file has no name, so a crash leaves nothing. Null without a folder for it: the copy then stays in the socket.</summary>
    private static FileStream? TryCreateFile()
    {
        try
        {
            string path = Path.GetTempFileName();
            var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 64 << 10);
            File.Delete(path);
            return file;
        }
        catch (Exception refusal) when (refusal is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static bool EndsCopy(ReadOnlyMemory<byte> line)
    {
        if (FeedResponse.IsChange(line.Span)) return false;
        using var document = JsonDocument.Parse(line);
        return !document.RootElement.TryGetProperty("copying", out _);
    }

    private async Task FillIfSlowAsync(Task asked, CancellationToken cancellation)
    {
        await asked.WaitAsync(SlowFrom, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (asked.IsCompleted || cancellation.IsCancellationRequested) return;
        _file = TryCreateFile();
        if (_file is null) return;
        ReadOnlyMemory<byte> line;
        do
        {
            line = await socket.ReadAsync(cancellation).ConfigureAwait(false);
            await _file.WriteAsync(line, cancellation).ConfigureAwait(false);
            await _file.WriteAsync(LineEnd, cancellation).ConfigureAwait(false);
        }
        while (!EndsCopy(line));

        _file.Position = 0;
        _stored = new(_file);
    }
}
