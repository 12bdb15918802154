using Cluster.Storage.Files;

namespace Cluster.Storage.Log;

/// <summary>
/// The entries of the shared WAL that a shard's open segment may lack (S41). They count only under the ticket in the shard's state, which
/// the next opening clears. A truncation seals the segment, which voids them too. So an entry never meets other bytes at its offset, and
/// writing it again does no harm.
/// </summary>
internal sealed class SharedReplay
{
    private readonly ILookup<ulong, SharedEntry> _bySegment;

    private SharedReplay(List<SharedContent>? contents, int shard, ulong ticket)
    {
        IsWhole = contents?.TrueForAll(static content => content.IsWhole) == true;
        _bySegment = (contents ?? []).SelectMany(content => content.Entries[shard]).Where(entry => entry.Ticket == ticket)
            .ToLookup(static entry => entry.SegmentId);
    }

    public static SharedReplay None { get; } = new([], 0, 0);

    /// <summary>False if the shared WAL is damaged or missing, so that acknowledged records may be in neither place.</summary>
    public bool IsWhole { get; }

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
            foreach (var entry in EntriesOf(file))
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

    private SharedEntry[] EntriesOf(IDataFile segment)
    {
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        return SegmentHeader.TryRead(bytes[..segment.Read(0, bytes)], out var header) ? [.. _bySegment[header.SegmentId]] : [];
    }

    private sealed class ReplayedFile(IDataFile file, SharedReplay replay) : IDataFile
    {
        private SharedEntry[] Entries => field ??= replay.EntriesOf(file);

        public string Path => file.Path;

        public long Length => Entries.Select(static entry => entry.Offset + entry.Bytes.Length).Append(file.Length).Max();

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
