using Cluster.Sqlite.Capture;
using Cluster.Storage;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Sqlite;

/// <summary>Sets the files of ended leases aside, and tries to seal each until that succeeds. Thread-safe.</summary>
internal sealed class FormerWriterFiles(DatabaseContext database) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly List<WriteFence> _unsealed = [];
    private volatile string? _problem;
    private bool _isStarted;

    public int SetAsideCount { get; private set; }

    public string? Problem => _problem;

    public bool HasUnsealed => _problem is not null;

    /// <summary>Takes the fence of a writer that could not seal its file.</summary>
    public void Add(WriteFence fence)
    {
        lock (_gate) _unsealed.Add(fence);
        Seal(TimeSpan.Zero);
    }

    /// <summary>Only while there is no writer, and from one thread.</summary>
    public void SetAside()
    {
        // The last run may have ended before it could seal these.
        foreach (string path in _isStarted ? [] : database.Folder.SetAsideFiles()) Add(new WriteFence(path));
        _isStarted = true;
        foreach (string path in database.Folder.WriterFiles()) SetAside(path);
    }

    private void SetAside(string path)
    {
        try
        {
            string folder = database.Folder.SetAside(path);
            Add(new WriteFence(Path.Combine(folder, Path.GetFileName(path))));
            SetAsideCount++;
            database.Logger.LogWarning("a former writer file may hold unreplicated transactions and is set aside in {Folder}", folder);
        }
        catch (Exception e) when (OperatingSystem.IsWindows() && e is IOException or UnauthorizedAccessException)
        {
            // Windows moves no folder with an open file. No later lease uses this one, so it can wait for the next call.
            Add(new WriteFence(path));
            database.Logger.LogWarning("the former writer file {Path} is in use, and will be set aside later: {Cause}", path, e.Message);
        }
    }

    /// <param name="timeout">How long to wait for each file's write lock.</param>
    public void Seal(TimeSpan timeout)
    {
        lock (_gate)
        {
            string? problem = null;
            foreach (var fence in _unsealed.ToArray())
            {
                if (TrySeal(fence, timeout) is { } cause) problem = $"the former writer file {fence.Path} still accepts writes: {cause}";
                else _unsealed.Remove(fence);
            }

            if (problem is not null && problem != _problem) database.Logger.LogWarning("{Problem}", problem);
            _problem = problem;
        }
    }

    public void Dispose() => _unsealed.ForEach(fence => fence.Dispose());

    /// <summary>Returns the cause if it has to be repeated.</summary>
    private string? TrySeal(WriteFence fence, TimeSpan timeout)
    {
        try
        {
            if (!fence.TryLock(timeout)) return "an application holds its write lock";
            fence.Seal();
        }
        catch (Exception e) when (e is IOException or StorageException)
        {
            if (e is not SqliteException { IsMalformed: true } && File.Exists(fence.Path)) return e.Message;
            database.Logger.LogWarning("{Path} is gone or damaged, and cannot be made read-only: {Cause}", fence.Path, e.Message);
            fence.Dispose();
        }

        return null;
    }
}
