using System.Text.Json;

namespace Cluster.Feed;

/// <summary>
/// Takes the rest of a copy from the socket into a temporary file once the consumer is slow. A node disconnects a consumer that reads
/// nothing, and no copy can be continued. Invariant: the file has exactly the lines up to the copy's last cursor, or to an error.
/// </summary>
internal sealed class CopySpool(LineReader socket, Func<string> createFile) : IAsyncDisposable
{
    /// <summary>The file has no buffer of its own, which would fail again when it is closed on a full disk.</summary>
    private const int WriteBytes = 64 << 10;

    private static readonly TimeSpan SlowFrom = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _disposed = new();
    private TaskCompletionSource _asked = new();
    private Task _filling = Task.CompletedTask;
    private FileStream? _file;
    private LineReader? _stored;

    /// <summary>Why the file could not be created or written. Null if it was not needed, or has worked.</summary>
    public Exception? FileFailure { get; private set; }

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

    private static bool EndsCopy(ReadOnlyMemory<byte> line)
    {
        if (FeedResponse.IsChange(line.Span)) return false;
        using var document = JsonDocument.Parse(line);
        return !document.RootElement.TryGetProperty("copying", out _);
    }

    /// <summary>The file has no name, so a crash leaves nothing. Null without a folder for it: the copy then stays in the socket.</summary>
    private FileStream? TryCreateFile()
    {
        try
        {
            string path = createFile();
            var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, bufferSize: 0);
            File.Delete(path);
            FileFailure = null;
            return file;
        }
        catch (Exception refusal) when (refusal is IOException or UnauthorizedAccessException)
        {
            FileFailure = refusal;
            return null;
        }
    }

    private async Task StoreAsync(MemoryStream lines, CancellationToken cancellation)
    {
        try
        {
            await _file!.WriteAsync(lines.GetBuffer().AsMemory(0, (int)lines.Length), cancellation).ConfigureAwait(false);
            lines.SetLength(0);
        }
        catch (IOException failure)
        {
            FileFailure = failure;
            throw;
        }
    }

    private async Task FillIfSlowAsync(Task asked, CancellationToken cancellation)
    {
        await asked.WaitAsync(SlowFrom, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (asked.IsCompleted || cancellation.IsCancellationRequested) return;
        _file = TryCreateFile();
        if (_file is null) return;
        using var lines = new MemoryStream();
        for (bool hasEnded = false; !hasEnded;)
        {
            var line = await socket.ReadAsync(cancellation).ConfigureAwait(false);
            lines.Write(line.Span);
            lines.WriteByte((byte)'\n');
            hasEnded = EndsCopy(line);
            if (hasEnded || lines.Length >= WriteBytes) await StoreAsync(lines, cancellation).ConfigureAwait(false);
        }

        _file.Position = 0;
        _stored = new(_file);
    }
}
