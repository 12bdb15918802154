using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;

namespace Cluster.Storage.Keys.Hints;

/// <summary>
/// Supplies a folder's hints to recovery in segment order. An optional thread reads, validates and hashes ahead while recovery applies the
/// current hint; the result is the same without it. At most three hints are in memory.
/// </summary>
internal sealed class HintSource(IFileLayer files, string folder, KeyHasher hasher, bool ownThread) : IDisposable
{
    /// <summary>A hint with more entries (64 MiB at most) is not loaded into memory. It is read twice instead.</summary>
    private readonly long _entriesMax = MemoryBudget.Scale(2 << 20);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _ready = new(0);
    private readonly SemaphoreSlim _room = new(1);
    private Thread? _thread;
    private bool _started;
    private Result? _next;
    private Result _handed;
    private volatile bool _stopped;

    private readonly record struct Result(SegmentName Name, LoadedHint? Hint, Exception? Failure, bool IsEnd);

    /// <summary>
    /// Returns the segment's hint, or null if it is missing, damaged or too large (<paramref name="isLarge"/>). Call it in segment order.
    /// The caller must check that the hint matches the segment.
    /// </summary>
    public LoadedHint? Take(in SegmentName name, out bool isLarge)
    {
        var result = ownThread ? Await(name) : new Result(name, Read(name), null, false);
        if (result.Failure is { } failure)
            throw new StorageFailedException(StorageFailure.Io, "read hints", folder, 0, failure);
        isLarge = result.Hint is { Chunks: 0 } hint && hint.Header.Entries > _entriesMax;
        return isLarge ? null : result.Hint;
    }

    /// <summary>Keys are not loaded for segments that end at or before this LSN. Set it before the first <see cref="Take"/>.</summary>
    public Lsn KeysAfter { get; set; }

    /// <summary>
    /// The key count stored in the newest hint, or 0. Capped at the entries of all hints plus <paramref name="elsewhere"/>, those of the
    /// data files.
    /// </summary>
    public long ExpectedKeys(long elsewhere)
    {
        long entries = elsewhere, keys = 0;
        foreach (var name in Names())
        {
            using var reader = HintReader.TryOpen(files, folder, name);
            if (reader is null)
                continue;
            entries += Math.Max(0, Math.Min(reader.Header.Entries, reader.Header.BlockBytes / HintEntry.HeadBytes));
            keys = reader.Header.Keys;
        }

        return Math.Clamp(keys, 0, entries);
    }

    public void Dispose()
    {
        _stopped = true;
        _room.Release();
        _thread?.Join();
        _ready.Dispose();
        _room.Dispose();
    }

    private Result Await(in SegmentName name)
    {
        if (!_started)
        {
            _started = true;
            _thread = new Thread(Run) { IsBackground = true, Name = "storage-hints" };
            _thread.Start();
        }

        while (true)
        {
            _next ??= Receive();
            var next = _next.Value;
            if (next.IsEnd || next.Name.First > name.First)
                return new Result(name, null, next.Failure, false);
            _next = null;
            if (next.Name.Equals(name))
                return next;
        }
    }

    private Result Receive()
    {
        _ready.Wait();
        Result result;
        lock (_gate)
            result = _handed;
        if (!result.IsEnd)
            _room.Release();
        return result;
    }

    private void Run()
    {
        Exception? failure = null;
        try
        {
            foreach (var name in Names())
            {
                if (!Hand(new Result(name, Read(name), null, false)))
                    return;
            }
        }
        catch (Exception error)
        {
            // Rethrown on the opening thread, which can report it.
            failure = error;
        }

        Hand(new Result(default, null, failure, true));
    }

    /// <summary>Returns false if the consumer has stopped.</summary>
    private bool Hand(in Result result)
    {
        _room.Wait();
        if (_stopped)
            return false;
        lock (_gate)
            _handed = result;
        _ready.Release();
        return true;
    }

    private LoadedHint? Read(in SegmentName name)
    {
        using var reader = HintReader.TryOpen(files, folder, name);
        if (reader is null)
            return null;
        try
        {
            return reader.Header.Entries > _entriesMax
                ? new LoadedHint(reader.Header)
                : LoadedHint.Read(reader, hasher, keys: name.Last > KeysAfter);
        }
        catch (StorageFailedException)
        {
            // The segment is read instead.
            return null;
        }
    }

    private List<SegmentName> Names()
    {
        var names = new List<SegmentName>();
        foreach (var file in files.ListFiles(folder))
        {
            if (SegmentName.TryParse(file, out var segment) && segment.IsSealed)
                names.Add(segment);
        }

        names.Sort(static (left, right) => left.First.Value.CompareTo(right.First.Value));
        return names;
    }
}
