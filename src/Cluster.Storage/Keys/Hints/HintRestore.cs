using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Log.Recovery;

namespace Cluster.Storage.Keys.Hints;

/// <summary>Applies a hint to the key state, with the same result as replaying its segment.</summary>
internal static class HintRestore
{
    /// <summary>Returns null, changing nothing, if the segment has no valid hint.</summary>
    /// <param name="keys">False if the keys were already loaded from data files and only the log's metadata is needed.</param>
    public static SegmentSummary? Run(
        KeyState state, HintSource source, IFileLayer files, string folder, in SealedSegment segment, bool keys = true)
    {
        var hint = source.Take(segment.Name, out var isLarge);
        if (isLarge)
            return RunLarge(state, files, folder, segment, keys);
        if (hint is null || !hint.Header.Describes(segment))
            return null;

        // Hints cover only committed records, so everything before the segment is committed too.
        if (keys)
            state.CommitThrough(segment.Name.First - 1);
        var file = checked((uint)segment.Number);
        for (var i = 0; keys && i < hint.Chunks; i++)
            state.Directory.Apply(file, hint.Chunk(i));
        return Finish(state, hint, segment, keys);
    }

    /// <summary>Reads a hint that is too large for memory twice: once to validate it and once to apply it.</summary>
    private static SegmentSummary? RunLarge(KeyState state, IFileLayer files, string folder, in SealedSegment segment, bool keys)
    {
        using var reader = HintReader.TryOpen(files, folder, segment);
        if (reader is null)
            return null;
        if (keys)
            state.CommitThrough(segment.Name.First - 1);
        var file = checked((uint)segment.Number);
        var rest = new LoadedHint(reader.Header);
        while (reader.TryNextBlock(out var entries))
        {
            while (!entries.IsEmpty)
            {
                var parsed = HintEntry.TryRead(entries, reader.Header, out var entry);
                Invariant.Check(parsed, "a validated hint stays valid while it is applied");
                rest.Add(entry, state.Hasher, keys);
                entries = entries[entry.Length..];
            }

            for (var i = 0; i < rest.Chunks; i++)
                state.Directory.Apply(file, rest.Chunk(i));
            rest.ForgetOperations();
        }

        return Finish(state, rest, segment, keys);
    }

    private static SegmentSummary Finish(KeyState state, LoadedHint hint, in SealedSegment segment, bool keys)
    {
        if (keys)
        {
            var controls = 0;
            foreach (var (first, stamps) in hint.Stamps)
            {
                while (controls < hint.Controls.Count && hint.Controls[controls].Lsn <= first)
                    state.AddControl(hint.Controls[controls++]);
                HintStamps.Apply(stamps, first, state.ExpiryOffset, state.Sessions.Committed);
            }

            while (controls < hint.Controls.Count)
                state.AddControl(hint.Controls[controls++]);
            state.CommitThrough(segment.Name.Last);
        }

        return new SegmentSummary
        {
            DigestAfter = hint.Header.DigestAfter,
            LastTerm = hint.Header.LastTerm,
            LastTimestamp = hint.Header.LastTimestamp,
            Terms = hint.Terms,
            Batches = hint.Places,
        };
    }

    /// <summary>Deletes the hints of segments that no longer exist. After a failure the next open retries.</summary>
    public static void DeleteOrphans(IFileLayer files, string folder)
    {
        var hints = new HashSet<string>(StringComparer.Ordinal);
        var names = files.ListFiles(folder);
        foreach (var name in names)
        {
            if (name.EndsWith(SegmentName.HintSuffix, StringComparison.Ordinal))
                hints.Add(name);
        }

        foreach (var name in names)
        {
            if (SegmentName.TryParse(name, out var segment) && segment.IsSealed)
                hints.Remove(segment.HintName);
        }

        foreach (var orphan in hints)
        {
            try
            {
                files.Delete(Path.Combine(folder, orphan));
            }
            catch (StorageFailedException)
            {
                return;
            }
        }
    }
}
