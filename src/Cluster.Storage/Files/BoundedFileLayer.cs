using Cluster.Storage.State;

namespace Cluster.Storage.Files;

/// <summary>
/// Bounds the descriptors of segments and data files, whose number grows with the data. It closes those that were not used lately, and
/// opens them again by name. Any thread.
/// Invariants:
/// I1 A descriptor stays open during a call, and while it has unsynced writes: a later one might not see their errors.
/// I2 A file stays readable until it is disposed. So a deleted one keeps its descriptor, or else a temporary name, which the next
///   opening of the shard deletes after a crash.
/// </summary>
internal sealed class BoundedFileLayer(IFileLayer files, int descriptorsMax) : IFileLayer
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Name> _names = [];
    private readonly Queue<Handle> _open = new();
    private int _descriptors;
    private long _deletions;

    public IDataFile Open(string path, FileOpening opening)
    {
        var fileName = Path.GetFileName(path);
        if (!SegmentName.TryParse(fileName, out _) && !DataFileInfo.IsName(fileName))
            return files.Open(path, opening);
        Handle handle;
        lock (_gate)
        {
            if (!_names.TryGetValue(path, out var name))
                _names[path] = name = new Name(path);
            name.Handles.Add(handle = new Handle(this, name, path, opening));
        }

        try
        {
            handle.Use().Dispose();
            return handle;
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    public void Rename(string from, string to)
    {
        if (Find(from) is not { } name)
        {
            files.Rename(from, to);
            Forget(to);
            if (files.FolderExists(to))
                ForgetFolder(from);
            return;
        }

        lock (name)
        {
            files.Rename(from, to);
            Forget(to);
            lock (_gate)
            {
                if (_names.Remove(from))
                    _names[to] = name;
            }

            name.Path = to;
        }
    }

    public void Delete(string path)
    {
        if (Find(path) is not { } name)
        {
            files.Delete(path);
            return;
        }

        lock (name)
        {
            bool isOpen;
            lock (_gate)
                isOpen = name.Handles.TrueForAll(static handle => handle.IsOpen);
            var aside = isOpen || !files.FileExists(path) ? null : Path.Combine(
                Path.GetDirectoryName(path)!, $"deleted-{Interlocked.Increment(ref _deletions)}{StateFile.TemporarySuffix}");
            if (aside is null)
                files.Delete(path);
            else
                files.Rename(path, aside);
            Forget(path);
            (name.Path, name.IsDeleted) = (aside, true);
        }
    }

    public void DeleteFolder(string path)
    {
        ForgetFolder(path);
        files.DeleteFolder(path);
    }

    public bool FileExists(string path) => files.FileExists(path);

    public bool FolderExists(string path) => files.FolderExists(path);

    public void CreateFolder(string path) => files.CreateFolder(path);

    public long FileLength(string path) => files.FileLength(path);

    public IReadOnlyList<string> ListFiles(string folder) => files.ListFiles(folder);

    public void SyncFolder(string folder) => files.SyncFolder(folder);

    public long FreeBytes(string folder) => files.FreeBytes(folder);

    private Name? Find(string path)
    {
        lock (_gate)
            return _names.GetValueOrDefault(path);
    }

    /// <summary>The path no longer leads to that file, which must not be mistaken for a later one.</summary>
    private void Forget(string path)
    {
        lock (_gate)
        {
            if (_names.Remove(path, out var name))
                name.Path = null;
        }
    }

    private void ForgetFolder(string folder)
    {
        lock (_gate)
        {
            foreach (var path in _names.Keys.Where(path => Path.GetDirectoryName(path) == folder).ToArray())
                Forget(path);
        }
    }

    /// <summary>Makes room first. A file that was used since its last turn gets another one.</summary>
    private IDataFile OpenDescriptor(Handle handle, string path, FileOpening opening)
    {
        lock (_gate)
        {
            for (var turns = 2 * _open.Count; turns > 0 && (_descriptors >= descriptorsMax || _open.Count > 2 * _descriptors); turns--)
            {
                if (_open.TryDequeue(out var oldest) && !oldest.IsDisposed && !(_descriptors >= descriptorsMax && oldest.TryClose()))
                    _open.Enqueue(oldest);
            }
        }

        var file = files.Open(path, opening);
        Interlocked.Increment(ref _descriptors);
        lock (_gate)
            _open.Enqueue(handle);
        return file;
    }

    private void Close(IDataFile file)
    {
        Interlocked.Decrement(ref _descriptors);
        file.Dispose();
    }

    /// <summary>The caller holds the name's lock.</summary>
    private void Remove(Name name, Handle handle)
    {
        lock (_gate)
        {
            name.Handles.Remove(handle);
            if (name.Handles.Count > 0 || name.Path is null)
                return;
            _names.Remove(name.Path);
        }

        try
        {
            if (name.IsDeleted)
                files.Delete(name.Path);
        }
        catch (StorageFailedException)
        {
            // The next opening deletes it.
        }
    }

    /// <summary>Its lock orders the openings and closings of a file with the changes of its path.</summary>
    private sealed class Name(string path)
    {
        public volatile string? Path = path;

        public bool IsDeleted { get; set; }

        public List<Handle> Handles { get; } = [];
    }

    private sealed class Handle(BoundedFileLayer layer, Name name, string path, FileOpening opening) : IDataFile
    {
        private volatile IDataFile? _file;
        private volatile bool _isDirty;
        private bool _wasUsed;
        private int _calls;

        public string Path => path;

        public bool IsOpen => _file is not null;

        public bool IsDisposed { get; private set; }

        public long Length
        {
            get
            {
                using var call = Use();
                return call.File.Length;
            }
        }

        public int Read(long offset, Span<byte> destination)
        {
            using var call = Use();
            return call.File.Read(offset, destination);
        }

        public bool TryReadCached(long offset, Span<byte> destination)
        {
            if (TryUse() is not { } file)
                return false;
            using var call = new Call(this, file);
            return file.TryReadCached(offset, destination);
        }

        public void Prefetch(long offset, long length)
        {
            using var call = Use();
            call.File.Prefetch(offset, length);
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

        public bool TryShrinkDeleted(long bytes)
        {
            if (TryUse() is not { } file)
                return false;
            using var call = new Call(this, file);
            return file.TryShrinkDeleted(bytes);
        }

        public void Allocate(long length)
        {
            using var call = Change();
            call.File.Allocate(length);
        }

        public void StartWriteBack()
        {
            using var call = Use();
            call.File.StartWriteBack();
        }

        public void Sync()
        {
            using var call = Use();
            call.File.Sync();
            _isDirty = false;
        }

        public void Dispose()
        {
            lock (name)
            {
                if (IsDisposed)
                    return;
                IsDisposed = true;
                if (Interlocked.Exchange(ref _file, null) is { } file)
                    layer.Close(file);
                layer.Remove(name, this);
            }
        }

        public Call Use()
        {
            if (TryUse() is { } open)
                return new Call(this, open);
            lock (name)
            {
                ObjectDisposedException.ThrowIf(IsDisposed, this);
                _file ??= layer.OpenDescriptor(
                    this, name.Path ?? throw new StorageFailedException(StorageFailure.Missing, "open", path), opening);
                opening = opening == FileOpening.Read ? opening : FileOpening.Write;
                return new Call(this, TryUse()!);
            }
        }

        public bool TryClose()
        {
            (var wasUsed, _wasUsed) = (_wasUsed, false);
            if (wasUsed || !Monitor.TryEnter(name))
                return false;
            // A call announces itself before it takes the descriptor, so one of the two sees the other.
            var file = Interlocked.Exchange(ref _file, null);
            var isIdle = file is not null && Volatile.Read(ref _calls) == 0 && !_isDirty && name.Path is not null;
            if (isIdle)
                layer.Close(file!);
            else
                _file = file;
            Monitor.Exit(name);
            return isIdle;
        }

        private IDataFile? TryUse()
        {
            Interlocked.Increment(ref _calls);
            _wasUsed = true;
            var file = _file;
            if (file is null)
                Interlocked.Decrement(ref _calls);
            return file;
        }

        private Call Change()
        {
            var call = Use();
            _isDirty = true;
            return call;
        }

        public readonly struct Call(Handle handle, IDataFile file) : IDisposable
        {
            public IDataFile File => file;

            public void Dispose() => Interlocked.Decrement(ref handle._calls);
        }
    }
}
