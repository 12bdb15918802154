using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Cluster.Sqlite.Capture;

/// <summary>What SQLite has published about its WAL.</summary>
/// <param name="Salt">Identifies the WAL between two restarts.</param>
/// <param name="Frames">The committed frames.</param>
/// <param name="Checksum">The running checksum of the last committed frame.</param>
/// <param name="Pages">The size of the database. It is only set if there are frames.</param>
/// <param name="Backfilled">The frames that checkpoints have copied to the database file.</param>
/// <param name="MayBeBackfilling">A checkpoint has begun and not finished. SQLite also assumes so after it has rebuilt the index.</param>
internal readonly record struct WalIndex(ulong Salt, uint Frames, ulong Checksum, uint Pages, uint Backfilled, bool MayBeBackfilling)
{
    /// <summary>Rises by one with each commit, also across restarts of the WAL.</summary>
    public uint Commits { get; init; }
}

/// <summary>
/// The layout of the wal-index, which all versions of SQLite share. Each region lists the pages of 4,096 frames and ends with a hash table
/// of them. In the first region the headers take the place of 34 frames. Frames count from 1. Changes need the write lock.
/// </summary>
internal readonly struct WalIndexMemory(DatabaseFile file)
{
    public const int RegionBytes = 32768;

    /// <summary>The marks of the readers that use frames. Mark 0, of those that read only the database file, is not counted.</summary>
    public const int ReadMarks = 4;

    private const int HeaderBytes = 48;
    private const int RegionFrames = 4096;
    private const int HashFactor = 383;

    // Positions in the first region, in words.
    private const int Backfilled = 24;
    private const int FirstReadMark = 26;
    private const int BackfillAttempted = 32;
    private const int FirstFrame = 34;

    /// <summary>Counts commits. A read that begins later sees at least this one. The connection must have read in WAL mode.</summary>
    public uint Commits => Volatile.Read(ref Words(file.MapIndex(0))[2]);

    /// <summary>Null while a writer updates the header, or if one died doing so. The connection must have read in WAL mode.</summary>
    public WalIndex? Read()
    {
        var region = file.MapIndex(0);
        if (region.IsEmpty) return null;

        // Writers update the second copy of the header first. So equal copies mean that no update overlapped these reads.
        Span<byte> header = stackalloc byte[HeaderBytes];
        region[..HeaderBytes].CopyTo(header);
        Interlocked.MemoryBarrier();
        uint backfilled = Words(region)[Backfilled], attempted = Words(region)[BackfillAttempted];
        Interlocked.MemoryBarrier();
        if (header[12] == 0 || !header.SequenceEqual(region.Slice(HeaderBytes, HeaderBytes))) return null;
        if (SqliteWalReader.Extend(0, header[..40], bigEndian: false) != ReadChecksum(header[40..])) return null;

        uint frames = BitConverter.ToUInt32(header[16..]), pages = BitConverter.ToUInt32(header[20..]);
        ulong salt = BinaryPrimitives.ReadUInt64BigEndian(header[32..]);
        return new WalIndex(
            salt, frames, ReadChecksum(header[24..]), pages, Math.Min(backfilled, frames), attempted != backfilled || backfilled > frames)
        {
            Commits = BitConverter.ToUInt32(header[8..]),
        };
    }

    public uint PageOf(uint frame)
    {
        var (region, word) = PlaceOf(frame);
        return Words(file.MapIndex(region))[word];
    }

    /// <summary>Readers ignore the frame until it is published.</summary>
    public void Add(uint frame, uint page)
    {
        var (number, word) = PlaceOf(frame);
        var region = file.MapIndex(number, extend: true);
        var table = MemoryMarshal.Cast<byte, ushort>(region[(RegionFrames * sizeof(uint))..]);
        int entry = number == 0 ? (int)frame : word + 1;
        if (entry == 1 || Words(region)[word] != 0)
        {
            // These entries are left from before a restart, or from a transaction that did not commit.
            foreach (ref ushort other in table)
            {
                if (other >= entry) other = 0;
            }

            Words(region)[word..RegionFrames].Clear();
        }

        int slot = (int)(page * HashFactor % table.Length);
        while (table[slot] != 0) slot = (slot + 1) % table.Length;
        Words(region)[word] = page;
        Volatile.Write(ref table[slot], (ushort)entry);
    }

    public void Publish(WalIndex index, int pageSize)
    {
        var region = file.MapIndex(0);
        Span<byte> header = stackalloc byte[HeaderBytes];
        region[..HeaderBytes].CopyTo(header);
        BitConverter.TryWriteBytes(header[8..], BitConverter.ToUInt32(header[8..]) + 1); // counts transactions
        BitConverter.TryWriteBytes(header[14..], (ushort)(pageSize | (pageSize >> 16)));
        BitConverter.TryWriteBytes(header[16..], index.Frames);
        BitConverter.TryWriteBytes(header[20..], index.Pages);
        WriteChecksum(header[24..], index.Checksum);
        BinaryPrimitives.WriteUInt64BigEndian(header[32..], index.Salt);
        WriteChecksum(header[40..], SqliteWalReader.Extend(0, header[..40], bigEndian: false));
        Interlocked.MemoryBarrier();
        header.CopyTo(region[HeaderBytes..]);
        Interlocked.MemoryBarrier();
        header.CopyTo(region);
    }

    /// <summary>Needs the locks of the checkpoint and of the read marks too.</summary>
    public void ResetMarks()
    {
        var words = Words(file.MapIndex(0));
        words[Backfilled] = words[BackfillAttempted] = words[FirstReadMark] = 0;
        words.Slice(FirstReadMark + 1, ReadMarks - 1).Fill(uint.MaxValue);
    }

    private static (int Region, int Word) PlaceOf(uint frame) => Math.DivRem((int)frame - 1 + FirstFrame, RegionFrames);

    private static Span<uint> Words(Span<byte> region) => MemoryMarshal.Cast<byte, uint>(region);

    private static ulong ReadChecksum(ReadOnlySpan<byte> words) => ulong.RotateLeft(BitConverter.ToUInt64(words), 32);

    private static void WriteChecksum(Span<byte> words, ulong checksum) =>
        BitConverter.TryWriteBytes(words, ulong.RotateLeft(checksum, 32));
}
