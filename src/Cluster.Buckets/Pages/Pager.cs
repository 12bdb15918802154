using Cluster.Platform.Files;

namespace Cluster.Buckets.Pages;

/// <param name="Shared">Takes the place of a cache of its own. Then <paramref name="CachePages"/> only bounds a transaction.</param>
internal sealed record PagerOptions(IFileLayer Files, bool ReadOnly, int CachePages, int CheckpointPages, PageCache? Shared = null);

/// <summary>
/// The committed pages of a bucket (docs/design/buckets.md). This part opens, commits and checkpoints.
/// The owner allows one transaction at a time. Everything else is thread-safe.
/// Invariants:
///   I1 the main file is written only from a synced WAL, and the WAL is reset only after the main file is synced;
///   I2 after a failed sync nothing is written any more.
/// </summary>
internal sealed partial class Pager : IDisposable
{
    public const string WalSuffix = "-wal";

    private const int PagesPerWrite = 32;

    /// <summary>What each of a node's many buckets may keep between its transactions, beside the shared cache.</summary>
    private const int SharedSparesMax = 32;

    /// <summary>A cursor in JSON must survive readers that hold numbers as doubles.</summary>
    private const long GenerationLimit = 1L << 53;

    /// <summary>Serializes changes of the two files. Taken before <see cref="_view"/>.</summary>
    private readonly Lock _disk = new();
    private readonly PagerOptions _options;
    private readonly BucketFile _file;
    private readonly Stack<byte[]> _spareBuffers = [];
    private BucketWal? _wal;
    private byte[]? _run;
    private long _generation;
    private Exception? _failure;
    private volatile bool _isClosed;

    public Pager(string path, PagerOptions options)
    {
        (Path, _options, _cache) = (path, options, (options.Shared ?? new PageCache((long)options.CachePages * Page.Size)).NewPart());
        bool existed = options.Files.FileExists(path);
        _file = new BucketFile(options.Files, path, options.ReadOnly);
        try
        {
            Recover(existed);
            (_versions, _sequence) = (new PageVersions(_state), _state.Commit.Sequence);
        }
        catch
        {
            _wal?.Dispose();
            _file.Dispose();
            throw;
        }
    }

    public string Path { get; }

    public string Folder => System.IO.Path.GetDirectoryName(Path)!;

    public bool IsInMemory => _options.Files is MemoryFiles;

    public long WalBytes => _wal?.CommittedBytes ?? 0;

    /// <summary>A transaction moves its pages to the WAL when it holds more than this.</summary>
    public int DirtyPagesMax => Math.Max(4, _options.CachePages / 2);

    /// <summary>Only for the open transaction.</summary>
    public BucketWal Wal => _wal!;

    private long CheckpointBytes => (long)_options.CheckpointPages * Page.Size;

    /// <summary>A due checkpoint runs here and not after a commit, so that its failure rejects a write that has not happened.</summary>
    public PageTransaction Begin()
    {
        lock (_disk)
        {
            CheckWritable();
            if (WalBytes >= CheckpointBytes) Checkpoint(keepBytes: 2 * CheckpointBytes);
            if (_generation == 0 || _generation != _state.Commit.Generation) _generation = Random.Shared.NextInt64(1, GenerationLimit);
            return new PageTransaction(this, _state, _generation);
        }
    }

    public Page RentPage() => _spareBuffers.TryPop(out byte[]? bytes) ? new Page(bytes) : Page.Uninitialized();

    public void ReturnPage(byte[] bytes)
    {
        if (_spareBuffers.Count < (_options.Shared is null ? DirtyPagesMax : SharedSparesMax)) _spareBuffers.Push(bytes);
    }

    public void Spill(IEnumerable<Page> pages)
    {
        lock (_disk)
        {
            CheckWritable();
            Wal.Write(pages, commit: null);
        }
    }

    public void Commit(Dictionary<int, Page> dirty, Dictionary<int, long> sequences, BucketState state, bool sync)
    {
        lock (_disk)
        {
            CheckWritable();
            Wal.Write(dirty.Values, state);
            var written = Wal.EndTransaction();
            if (sync) FailForGoodUnless(Wal.Sync);
            Publish(written, dirty, sequences, state);
        }
    }

    public void Sync()
    {
        if (_options.ReadOnly) return;
        lock (_disk)
        {
            CheckWritable();
            FailForGoodUnless(Wal.Sync);
        }
    }

    /// <summary>The caller excludes writers. The WAL stays while it holds parts of an unfinished transfer.</summary>
    public void Checkpoint(long keepBytes = 0)
    {
        lock (_disk)
        {
            CheckWritable();
            CopyWalToFile();
            if (Wal.Uncommitted.Count == 0) FailForGoodUnless(() => Wal.Reset(_state.Commit, keepBytes));
        }
    }

    /// <summary>Reads the header and the WAL from the disk again.</summary>
    public void VerifyFiles()
    {
        lock (_disk)
        {
            if (WalBytes == 0 && _file.ReadState() != _state) throw BucketException.Corrupt($"the header of {Path} is damaged");
            if (WalBytes > 0 && new BucketWal(Wal.Data).Recover([]) != _state) throw BucketException.Corrupt($"{Wal.Data.Path} is damaged");
        }
    }

    public void Dispose()
    {
        lock (_disk)
        {
            if (_isClosed) return;
            _isClosed = true;
            using (_file)
            using (_wal)
            {
                _cache.Clear();
                if (_options.ReadOnly || _failure is not null) return;
                CopyWalToFile();
                DeleteWal();
            }
        }
    }

    private void Recover(bool existed)
    {
        var (files, walPath) = (_options.Files, Path + WalSuffix);
        var stored = _file.ReadState();
        if (existed && files.FileExists(walPath))
            _wal = new BucketWal(files.Open(walPath, _options.ReadOnly ? FileOpening.Read : FileOpening.Write));
        var logged = _wal?.Recover(_inWal);
        _state = logged ?? stored ?? throw BucketException.Corrupt($"{Path} is not a bucket, or its header is damaged");
        if (logged is null && _state.PageCount > 0 && _file.Data.Length != BucketFile.OffsetOf(_state.PageCount))
            throw BucketException.Corrupt($"{Path} has {_file.Data.Length} bytes; expected {BucketFile.OffsetOf(_state.PageCount)}");
        var meta = _state.PageCount > 0 ? new MetaPage(Load(0, Page.Uninitialized())) : default;
        if (_state.PageCount > 0 && meta.Commit != _state.Commit) throw BucketException.Corrupt($"page 0 of {Path} is out of date");
        if (logged is not null && stored is { Commit: var commit } && commit != Wal.Base
            && (commit.Sequence < Wal.Base.Sequence || !meta.DescendsFrom(commit)))
            throw BucketException.Corrupt($"{walPath} belongs to another copy of the bucket; remove it if you replaced {Path}");
        if (logged is not null) Wal.Data.Sync();
        if (_options.ReadOnly) return;
        CopyWalToFile();
        _wal?.Dispose();
        if (files.FileExists(walPath)) DeleteWal();
        _wal = new BucketWal(files.Open(walPath, FileOpening.Create));
        _wal.Reset(_state.Commit, 0);
        files.SyncFolder(Folder);
    }

    private void DeleteWal()
    {
        _options.Files.Delete(Path + WalSuffix);
        _options.Files.SyncFolder(Folder);
    }

    /// <summary>Readers continue meanwhile: they take every page that is overwritten here from the WAL.</summary>
    private void CopyWalToFile()
    {
        if (_inWal.Count == 0) return;
        FailForGoodUnless(Wal.Sync); // I1
        int[] ids = [.. _inWal.Keys.Where(id => id < _state.PageCount).Order()];
        var scratch = Page.Uninitialized();
        _run ??= new byte[PagesPerWrite * Page.Size];
        for (int first = 0, count; first < ids.Length; first += count)
        {
            for (count = 0; count < PagesPerWrite && first + count < ids.Length && ids[first + count] == ids[first] + count; count++)
                (_cache.Find(ids[first + count]) ?? Load(ids[first + count], scratch).Bytes).CopyTo(_run, count * Page.Size);
            _file.Data.Write(BucketFile.OffsetOf(ids[first]), _run.AsSpan(0, count * Page.Size));
        }

        _file.WriteState(_state);
        FailForGoodUnless(_file.Data.Sync);
        using (Exclusive()) _inWal.Clear();
    }

    private void FailForGoodUnless(Action succeeds)
    {
        try
        {
            succeeds();
        }
        catch (Exception e)
        {
            _failure = e; // I2
            throw;
        }
    }

    private void CheckWritable()
    {
        CheckOpen();
        if (_options.ReadOnly) throw new BucketException(BucketError.ReadOnly, $"{Path} was opened read-only");
        if (_failure is not null) throw new BucketException(BucketError.Failed, $"reopen {Path}: {_failure.Message}", _failure);
    }

    private void CheckOpen()
    {
        if (_isClosed) throw new ObjectDisposedException(Path);
    }
}
