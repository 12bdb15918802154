using System.Buffers.Binary;
using Cluster.Storage;
using Cluster.Storage.Errors;
using Cluster.Storage.Log.Reading;

namespace Cluster.Persistence.Log;

/// <summary>Reads entries from memory or disk and verifies every checksum.</summary>
internal sealed partial class PersistenceLog
{
    /// <summary>
    /// The entry, or null if it has been deleted meanwhile. May block on the disk. Throws <see cref="WalCorruptException"/>, which names
    /// the file, or <see cref="StorageFailedException"/>.
    /// </summary>
    public EntryContent? Read(LogEntry entry) => ReadBytes(entry) is { } bytes ? EntryFormat.ReadEntry(bytes) : null;

    private byte[]? ReadBytes(LogEntry entry)
    {
        while (true)
        {
            Lsn lsn;
            RecordLocation record;
            int offset;
            byte[] bytes;
            lock (_gate)
            {
                ThrowIfFailed();
                if (entry.IsRemoved) return null;
                (lsn, record, offset) = (entry.Lsn, entry.Record, entry.Offset);
                bytes = new byte[entry.Length];
            }

            if (_log.TryReadAt(record, offset, bytes))
            {
                if (EntryFormat.IsWhole(bytes)) return bytes;
                return FromVerifiedBatch(lsn, offset, bytes);
            }

            // Its segment was released, so the entry has been moved or deleted.
            lock (_gate)
            {
                if (!entry.IsRemoved && entry.Lsn == lsn)
                    throw new StorageFailedException(StorageFailure.Io, $"read LSN {lsn} of", _options.Folder);
            }
        }
    }

    /// <summary>
    /// Rereads an entry that failed its checksum, verifying the whole batch. If the file is corrupt, the exception names it.
    /// </summary>
    private byte[] FromVerifiedBatch(Lsn lsn, int offset, byte[] bytes)
    {
        if (_log.ReadFromDisk(lsn - 1, 1, out LogSlice? slice) == LogReadOutcome.Records)
        {
            using (slice!)
            {
                ReadOnlySpan<byte> record = slice!.Range(0);
                int length = BinaryPrimitives.ReadInt32LittleEndian(record);
                if (slice.First == lsn && offset + bytes.Length <= length) record.Slice(offset, bytes.Length).CopyTo(bytes);
            }
        }

        return EntryFormat.IsWhole(bytes)
            ? bytes
            : throw new WalCorruptException(_options.Folder, offset, lsn, "entry checksum mismatch");
    }
}
