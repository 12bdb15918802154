namespace Cluster.Platform.Files;

/// <summary>An unmanaged buffer of a vectored write.</summary>
internal readonly record struct IoRange(nint Address, int Length);

/// <summary>
/// One open file, positional access only. Reads are safe on any thread; writes, syncs and truncation have one caller at a time.
/// </summary>
internal interface IDataFile : IDisposable
{
    string Path { get; }

    long Length { get; }

    /// <summary>Reads up to the span's length; fewer bytes only at the end of the file.</summary>
    int Read(long offset, Span<byte> destination);

    /// <summary>
    /// Fills a short span from the page cache. Never waits for the disk and reports no errors. False says nothing about the file: fall back
    /// to <see cref="Read"/>.
    /// </summary>
    bool TryReadCached(long offset, Span<byte> destination) => false;

    /// <summary>A hint: that range will be read soon. Returns at once, reports nothing, and may do nothing.</summary>
    void Prefetch(long offset, long length)
    {
    }

    /// <summary>Writes everything or throws; after a throw any part of it may have been written.</summary>
    void Write(long offset, ReadOnlySpan<byte> source);

    /// <summary>Writes all ranges consecutively at <paramref name="offset"/>, or throws.</summary>
    void Write(long offset, ReadOnlySpan<IoRange> source);

    /// <summary>
    /// Makes the written bytes and the file length durable. After a failure, everything since the last successful sync may be lost, even if
    /// reads still return it and another sync succeeds. Never rely on a retry.
    /// </summary>
    void Sync();

    /// <summary>A hint: a sync will follow, so the disk may begin. It makes nothing durable, and leaves errors to that sync.</summary>
    void StartWriteBack()
    {
    }

    void Truncate(long length);

    /// <summary>
    /// Frees the last bytes of a file that is deleted and open nowhere else. Reports no errors. Returns false, with nothing changed, for
    /// any other file, for one that is no longer than that, or where the system cannot do it. Disposal frees the rest.
    /// </summary>
    bool TryShrinkDeleted(long bytes) => false;

    /// <summary>Reserves blocks up to that length and raises the file's length to it; the new bytes read as zero.</summary>
    void Allocate(long length);
}
