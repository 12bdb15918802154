namespace Cluster.Storage.Log.Recovery;

/// <summary>Reports recovery progress every few megabytes and checks for cancellation.</summary>
internal sealed class OpeningProgressReporter(ShardLogOptions options) : IOpeningProgress
{
    private const long StepBytes = 4L << 20;

    private long _done;
    private long _total;
    private long _next;

    /// <summary>Adds up the sizes of the files to be read.</summary>
    public void Begin(IEnumerable<string> paths)
    {
        foreach (var path in paths)
            _total += options.Environment.Files.FileLength(path);
        Report(OpeningPhase.Reading);
    }

    public void Expect(long bytes)
    {
        _total += bytes;
        Report(OpeningPhase.Reading);
    }

    public void Advance(long bytes)
    {
        options.OpeningCancelled.ThrowIfCancellationRequested();
        _done += bytes;
        if (_done < _next)
            return;
        _next = _done + StepBytes;
        Report(OpeningPhase.Reading);
    }

    public void Report(OpeningPhase phase) =>
        options.Environment.Events.Opening(new OpeningProgress(options.Shard, options.Folder, phase, Math.Min(_done, _total), _total));
}
