using Cluster.Storage;

namespace Cluster.Platform.Portable;

/// <summary>A file of a <see cref="ReopeningFileLayer"/>, which closes its handle between two calls to change its place.</summary>
internal sealed class ReopeningFile(ReopeningFileLayer layer, IFileLayer disk, string path, FileOpening opening) : IDataFile
{
    /// <summary>Calls share it, and a pause has it alone.</summary>
    private readonly ReaderWriterLockSlim _calls = new();

    private readonly Lock _reopening = new();
    private volatile IDataFile? _file;
    private bool _isDirty;

    /// <summary>A sync that the layer asked for has failed. The owner learns it from its own next one.</summary>
    private StorageFailedException? _failedSync;

    public string Path => path;

    /// <summary>The full path that the file has now. It changes during a pause, under the layer's lock.</summary>
    public required string Place { get; set; }

    /// <summary>It has been opened, and not disposed. Before that it stands for a name, and does not follow a file.</summary>
    public bool IsInUse { get; private set; }

    public long Length
    {
        get
        {
            using var call = Use();
            return call.File.Length;
        }
    }

    public void Open()
    {
        _calls.EnterReadLock();
        try
        {
            (_file, IsInUse) = (disk.Open(path, opening), true);

            // This makes the name durable. A temporary one matters only after its own sync or rename.
            if (opening is FileOpening.Create or FileOpening.Replace && !path.EndsWith(FileNames.TemporarySuffix, StringComparison.Ordinal))
                _file.Sync();
        }
        catch (StorageFailedException error) when (IsInUse)
        {
            // No write can have been lost yet, so the caller may try again.
            throw new StorageFailedException(error.Failure, "create", path, error.Errno);
        }
        finally
        {
            _calls.ExitReadLock();
        }
    }

    public int Read(long offset, Span<byte> destination)
    {
        using var call = Use();
        return call.File.Read(offset, destination);
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        using var call = Change();
        call.File.Write(offset, source);
    }

    public void Write(long offset, ReadOnlySpan<IoRange> source)
    {
        using var call = Change();
        call.File.Write(offset, source);
    }

    public void Truncate(long length)
    {
        using var call = Change();
        call.File.Truncate(length);
    }

    public void Allocate(long length)
    {
        using var call = Change();
        call.File.Allocate(length);
    }

    public void Sync()
    {
        using var call = Use();
        if (_failedSync is not null) throw _failedSync;
        call.File.Sync();
        _isDirty = false;
    }

    public void Dispose()
    {
        Pause();
        IsInUse = false;
        Close();
        Resume();
        layer.Forget(this);
    }

    /// <summary>Waits for the running calls, and holds up further ones.</summary>
    public void Pause() => _calls.EnterWriteLock();

    public void Resume() => _calls.ExitWriteLock();

    /// <summary>During a pause.</summary>
    public void SyncWrites()
    {
        try
        {
            if (_isDirty) _file?.Sync();
            _isDirty = false;
        }
        catch (StorageFailedException error)
        {
            _failedSync = error;
            throw;
        }
    }

    /// <summary>During a pause.</summary>
    public void Close()
    {
        _file?.Dispose();
        _file = null;
    }

    private Call Change()
    {
        var call = Use();
        _isDirty = true;
        return call;
    }

    private Call Use()
    {
        _calls.EnterReadLock();
        try
        {
            ObjectDisposedException.ThrowIf(!IsInUse, this);
            if (_file is { } open) return new Call(_calls, open);
            lock (_reopening)
                return new Call(_calls, _file ??= disk.Open(Place, opening == FileOpening.Read ? opening : FileOpening.Write));
        }
        catch
        {
            _calls.ExitReadLock();
            throw;
        }
    }

    private readonly struct Call(ReaderWriterLockSlim calls, IDataFile file) : IDisposable
    {
        public IDataFile File => file;

        public void Dispose() => calls.ExitReadLock();
    }
}
