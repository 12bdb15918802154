using System.Runtime.InteropServices;
using Cluster.Platform;
using Cluster.Platform.Checksums;

namespace Cluster.Sqlite.Capture;

/// <summary>
/// A checksum of every page of a database, kept in a file (docs/formats/sqlite-position.md). Access in ascending order is fast.
/// The file is not synced. It describes a state exactly if <see cref="Digest"/> is that state's. One caller at a time.
/// </summary>
internal sealed class PageChecksums : IDisposable
{
    private const int BlockEntries = 512;

    /// <summary>The journal mode and the change counter differ between copies of one state.</summary>
    private const int IgnoredHeadBytes = 28;

    private readonly FileStream _file;
    private readonly ulong[] _block = new ulong[BlockEntries];
    private long _blockAt = -1;
    private bool _isDirty;

    /// <summary>All later entries are 0.</summary>
    private uint _lastPage;

    private PageChecksums(FileStream file)
    {
        _file = file;
        _lastPage = (uint)(file.Length / sizeof(ulong));
        for (uint page = 1; page <= _lastPage; page++) Digest += Entry(page);
    }

    /// <summary>The sum of the checksums.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Of the WAL that the pages were last captured from; 0 if unknown.</summary>
    public ulong WalInode
    {
        get => Entry(0);
        set
        {
            Entry(0) = value;
            _isDirty = true;
        }
    }

    public static PageChecksums Open(string path) =>
        new(new FileStream(CurrentPlatform.Files.OpenHandle(path, FileMode.OpenOrCreate), FileAccess.ReadWrite, bufferSize: 0));

    public static PageChecksums CreateTemporary(string? folder) => new(ScratchFile.Create(folder));

    public static ulong Of(uint number, ReadOnlySpan<byte> page) => XxHash64.Compute(number == 1 ? page[IgnoredHeadBytes..] : page, number);

    /// <summary>False beyond the database, and for the lock page.</summary>
    public bool Has(uint number) => Entry(number) != 0;

    /// <summary>False if the file was damaged since it was opened. It reads all entries.</summary>
    public bool IsIntact()
    {
        ulong sum = 0;
        for (uint page = 1; page <= _lastPage; page++) sum += Entry(page);
        return sum == Digest;
    }

    public void CopyFrom(PageChecksums other, uint pages)
    {
        Clear();
        for (uint page = 1; page <= pages; page++) Replace(page, other.Entry(page));
        _lastPage = pages;
        Flush();
    }

    public bool Matches(uint number, ReadOnlySpan<byte> page) => Entry(number) == Of(number, page);

    public void Set(uint number, ReadOnlySpan<byte> page)
    {
        Replace(number, Of(number, page));
        _lastPage = Math.Max(_lastPage, number);
    }

    /// <summary>Ends a change that leaves the database with that many pages.</summary>
    public void Commit(uint pages)
    {
        for (; _lastPage > pages; _lastPage--) Replace(_lastPage, 0);
        Flush();
    }

    public void Clear()
    {
        Commit(0);

        // An entry that was damaged on disk leaves a remainder.
        Digest = 0;
    }

    public void Dispose() => _file.Dispose();

    private void Replace(uint number, ulong checksum)
    {
        ref ulong entry = ref Entry(number);
        Digest += checksum - entry;
        (entry, _isDirty) = (checksum, true);
    }

    private ref ulong Entry(uint number)
    {
        var bytes = MemoryMarshal.AsBytes(_block.AsSpan());
        long at = (long)(number / BlockEntries) * bytes.Length;
        if (at != _blockAt)
        {
            Flush();
            bytes[RandomAccess.Read(_file.SafeFileHandle, bytes, at)..].Clear();
            _blockAt = at;
        }

        return ref _block[number % BlockEntries];
    }

    private void Flush()
    {
        if (_isDirty) RandomAccess.Write(_file.SafeFileHandle, MemoryMarshal.AsBytes(_block.AsSpan()), _blockAt);
        _isDirty = false;
    }
}
