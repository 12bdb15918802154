namespace Cluster.Server.Resources;

/// <summary>Reports changes to a group of files. It polls every second, because not every file system sends notifications.</summary>
internal sealed class WatchedFile : IDisposable
{
    private const int HashedBytesMax = 64 << 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly string[] _paths;
    private readonly Func<string?> _changed;
    private readonly TaskCompletionSource _stopped = new();
    private readonly (DateTime Written, long Length, int Hash)[] _seen;
    private volatile string? _refusal;
    private volatile string? _missing;
    private bool _wasMissing;

    /// <param name="changed">
    /// Called once per change on the watch's own thread, so it may wait for a disk. It returns why the files are of no use, or null.
    /// </param>
    /// <param name="paths">The files, which may be temporarily missing.</param>
    public WatchedFile(Func<string?> changed, params string[] paths)
    {
        _paths = paths;
        _changed = changed;
        _seen = [.. paths.Select(Stamp)];
        new Thread(Watch) { IsBackground = true, Name = "file-watch" }.Start();
    }

    /// <summary>Why the node could not start with these files now, or null.</summary>
    public string? Problem => _missing ?? _refusal;

    public void Dispose() => _stopped.TrySetResult();

    private void Watch()
    {
        while (!_stopped.Task.Wait(Interval)) Look();
    }

    private void Look()
    {
        bool isChanged = false;
        string? missing = null;
        for (int i = 0; i < _paths.Length; i++)
        {
            var stamp = Stamp(_paths[i]);
            if (stamp == default) missing = $"{_paths[i]} is missing";
            if (stamp == _seen[i] || stamp == default) continue;
            _seen[i] = stamp;
            isChanged = true;
        }

        // A file that is being replaced is gone for a moment.
        (_missing, _wasMissing) = (_wasMissing ? missing : null, missing is not null);
        if (isChanged) _refusal = _changed();
    }

    /// <summary>Follows symbolic links, which mounted secrets use.</summary>
    private static (DateTime Written, long Length, int Hash) Stamp(string path)
    {
        try
        {
            var file = new FileInfo(path);
            if (file.ResolveLinkTarget(returnFinalTarget: true) is FileInfo target) file = target;
            return file.Exists ? (file.LastWriteTimeUtc, file.Length, HashOf(file)) : default;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return default;
        }
    }

    /// <summary>A renewed certificate often has the length of the old one, and some tools give every file the same time.</summary>
    private static int HashOf(FileInfo file)
    {
        if (file.Length is 0 or > HashedBytesMax) return 0;
        try
        {
            var hash = default(HashCode);
            hash.AddBytes(File.ReadAllBytes(file.FullName));
            return hash.ToHashCode();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It counts as a change, so that the reader of the file reports the error.
            return 0;
        }
    }
}
