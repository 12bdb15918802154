using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Log.Folder;
using Cluster.Storage.Log.Truncation;

namespace Cluster.Storage.Log.Sharing;

/// <summary>
/// The entries of the shared WAL that a shard's open segment may lack (S41). They count only under the ticket in the shard's state, which
/// the next opening clears. A truncation seals the segment, which voids them too. So an entry never meets other records at its offset.
/// It may meet the same records in other batches, which a repair has made. The segment's valid beginning therefore stays as it is.
/// </summary>
internal sealed class SharedReplay
{
    private readonly ILookup<ulong, SharedEntry> _bySegment;

    private SharedReplay(List<SharedContent> contents, int shard, ulong ticket)
    {
        Damage = contents.Find(static content => content.Damage is not null)?.Damage;
        _bySegment = contents.SelectMany(content => content.Entries[shard]).Where(entry => entry.Ticket == ticket)
            .ToLookup(static entry => entry.SegmentId);
    }

    public static SharedReplay None { get; } = new([], 0, 0);

    /// <summary>Names a file that is damaged or missing, so that acknowledged records may be in neither place; or null.</summary>
    public string? Damage { get; }

    /// <summary>Blocks.</summary>
    /// <param name="wal">Null in a tool, which reads the files beside the folder.</param>
    public static SharedReplay Find(IFileLayer files, string folder, in ShardFolderState state, SharedWal? wal = null)
    {
        // A truncation begins with a sync, and its intent decides what the segment holds.
        if (state.Ticket == 0 || files.FileExists(Path.Combine(folder, TruncationIntent.FileName)))
            return None;
        var contents = wal is null ? SharedWal.ReadAll(files, Path.GetDirectoryName(folder)!) : wal.Read(state.Shard);
        return new SharedReplay(contents, state.Shard, state.Ticket);
    }

    /// <summary>Writes the entries into their segment, and syncs it.</summary>
    public void Apply(StorageEnvironment environment, string folder)
    {
        if (_bySegment.Count == 0)
            return;
        foreach (var name in SegmentListing.Read(environment.Files, folder).Where(static name => !name.IsSealed))
        {
            using var file = environment.Files.Open(Path.Combine(folder, name.ToString()), FileOpening.Write);
            // After a failed sync, bytes may be only in the page cache. Writing them again keeps them there until they are synced.
            foreach (var entry in EntriesOf(file).Where(entry => Holds(file, entry)))
                environment.WithReserve(forState: false, () => file.Write(entry.Offset, entry.Bytes.Span));
            foreach (var entry in MissingIn(file))
            {
                environment.WithReserve(forState: false, () => file.Write(entry.Offset, entry.Bytes.Span));
                environment.CrashPoints.Reached("shared.replayed");
            }

            file.Sync();
        }
    }

    /// <summary>The segment as <see cref="Apply"/> would leave it, for reading.</summary>
    public IDataFile Open(IFileLayer files, string folder, SegmentName name)
    {
        var file = files.Open(Path.Combine(folder, name.ToString()), FileOpening.Read);
        return name.IsSealed || _bySegment.Count == 0 ? file : new ReplayedFile(file, this);
    }

    private static bool Holds(IDataFile segment, SharedEntry entry)
    {
        var bytes = new byte[entry.Bytes.Length];
        return entry.Bytes.Span.SequenceEqual(bytes.AsSpan(0, new ZeroFilledFile(segment).Read(entry.Offset, bytes)));
    }

    private IEnumerable<SharedEntry> EntriesOf(IDataFile segment) =>
        FileSurvey.HeaderOf(segment) is { } header ? _bySegment[header.SegmentId] : [];

    /// <summary>What the entries have after the last batch of the segment's valid beginning.</summary>
    private SharedEntry[] MissingIn(IDataFile segment)
    {
        if (EntriesOf(segment).All(entry => Holds(segment, entry)))
            return [];
        using var scanner = new BatchScanner(new ZeroFilledFile(segment), FileSurvey.HeaderOf(segment)!.Value);
        while (scanner.TryNext(out _, out _))
        {
        }

        var end = scanner.Offset;
        return [.. EntriesOf(segment).Where(entry => entry.Offset + entry.Bytes.Length > end)
            .Select(entry => entry.Offset >= end ? entry : entry with { Offset = end, Bytes = entry.Bytes[(int)(end - entry.Offset)..] })];
    }

    private sealed class ReplayedFile(IDataFile file, SharedReplay replay) : IDataFile
    {
        private SharedEntry[] Entries => field ??= replay.MissingIn(file);

        public string Path => file.Path;

        public long Length =>
            field > 0 ? field : field = Entries.Select(static entry => entry.Offset + entry.Bytes.Length).Append(file.Length).Max();

        public int Read(long offset, Span<byte> destination)
        {
            destination = destination[..(int)Math.Clamp(Length - offset, 0, destination.Length)];
            destination[file.Read(offset, destination)..].Clear();
            foreach (var entry in Entries)
            {
                var from = Math.Max(offset, entry.Offset);
                var to = Math.Min(offset + destination.Length, entry.Offset + entry.Bytes.Length);
                if (from < to)
                    entry.Bytes.Span[(int)(from - entry.Offset)..(int)(to - entry.Offset)].CopyTo(destination[(int)(from - offset)..]);
            }

            return destination.Length;
        }

        public void Write(long offset, ReadOnlySpan<byte> source) => throw new NotSupportedException();

        public void Write(long offset, ReadOnlySpan<IoRange> source) => throw new NotSupportedException();

        public void Sync() => throw new NotSupportedException();

        public void Truncate(long length) => throw new NotSupportedException();

        public void Allocate(long length) => throw new NotSupportedException();

        public void Dispose() => file.Dispose();
    }
}
