using Cluster.ObjectStores.Lz4;
using Cluster.Platform;

namespace Cluster.Sqlite.Restore;

/// <summary>Builds a database file from a snapshot of Litestream 0.3 and the WAL files after it.</summary>
internal sealed class LegacyDatabaseBuilder(PendingFile output, Action<long, long>? progress)
{
    /// <summary>Blocks.</summary>
    public void Build(ObjectReplicaStore store, IReadOnlyList<LegacyFile> files, int parallelism, CancellationToken cancellation)
    {
        var folder = Path.GetDirectoryName(output.Content.Path)!;
        var sources = files.Select(file => new ReadAhead.Source(file.Bytes, token => store.OpenAsync(file.Name, token)));
        using var downloads = new ReadAhead(sources, parallelism, folder, cancellation);
        long done = 0, total = files.Sum(file => file.Bytes);
        Decompress(files[0], output);
        foreach (var segments in files.Skip(1).GroupBy(file => file.Index))
        {
            using var wal = ScratchFile.Create(folder);
            foreach (var segment in segments)
            {
                if (segment.WalOffset != wal.Length)
                    throw new SqliteRestoreException(SqliteRestoreProblem.Gap, $"missing WAL segment {segment.Index:x8}_{wal.Length:x8}");
                Decompress(segment, wal);
            }

            try
            {
                Checkpoint(wal);
            }
            catch (InvalidDataException error)
            {
                throw SqliteRestoreException.Damaged($"WAL index {segments.Key:x8}", error);
            }
        }

        void Decompress(LegacyFile file, Stream target)
        {
            try
            {
                using var content = new Lz4FrameReader(downloads.Next());
                content.CopyTo(target);
            }
            catch (Exception error) when (FileDamage.Is(error))
            {
                throw SqliteRestoreException.Damaged(file, error);
            }

            done += file.Bytes;
            progress?.Invoke(done, total);
        }
    }

    private static SqliteWalReader Rewind(Stream wal)
    {
        wal.Position = 0;
        return SqliteWalReader.Open(wal) ?? throw new InvalidDataException("its header is invalid");
    }

    /// <summary>Copies the committed frames. SQLite would take an invalid frame for the end, but a replica holds only valid ones.</summary>
    private void Checkpoint(Stream wal)
    {
        uint committedFrames = 0, pages = 0;
        var reader = Rewind(wal);
        while (reader.TryRead(out var frame))
        {
            if (frame.Commit != 0)
                (committedFrames, pages) = (reader.Frames, frame.Commit);
        }

        if (SqliteWalReader.OffsetAfter(reader.Frames, reader.PageSize) != wal.Length)
            throw new InvalidDataException($"frame {reader.Frames + 1} is invalid");
        reader = Rewind(wal);
        while (reader.Frames < committedFrames && reader.TryRead(out var frame))
        {
            if (frame.PageNumber <= pages)
                output.WriteAt((frame.PageNumber - 1L) * reader.PageSize, frame.Page);
        }

        if (committedFrames > 0)
            output.Content.Truncate((long)pages * reader.PageSize);
    }
}
