using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Cluster.Platform.Checksums;
using Cluster.Storage.Integrity.Mending;
using Cluster.Storage.Log.Sharing;

namespace Cluster.Storage.Log.Folder;

/// <summary>The content of a shard folder's state file (docs/formats/state-files.md).</summary>
internal readonly record struct ShardFolderState(
    int Shard,
    Guid ClusterId,
    Guid BootId,
    FsyncMode Fsync,
    bool ClosedCleanly,
    bool Doubtful,
    Lsn Synced,
    Lsn Commit)
{
    public const uint Magic = 0x32534C43; // "CLS2"
    public const int Bytes = 128;
    public const ushort Version = 1;

    /// <summary>If not 0, the shared WAL's entries with this ticket belong to the log (<see cref="SharedReplay"/>).</summary>
    public ulong Ticket { get; init; }

    /// <summary>
    /// Whether a process with this boot id must assume that acknowledged records are missing. That is so if the state is already marked, or
    /// if the fsync mode was weak and the machine rebooted without a clean close.
    /// </summary>
    public bool IsDoubtfulAfter(Guid bootId) =>
        Doubtful || (Fsync != FsyncMode.Always && !ClosedCleanly && (BootId != bootId || bootId == Guid.Empty));

    /// <summary>An empty id is unknown, so it may stand for the same boot as well as for another.</summary>
    internal bool MayBeOfBoot(Guid bootId) => BootId == bootId || BootId == Guid.Empty || bootId == Guid.Empty;

    private const byte CleanFlag = 1;
    private const byte DoubtFlag = 2;

    public void Write(Span<byte> target, ulong sequence)
    {
        target = target[..Bytes];
        target.Clear();
        BinaryPrimitives.WriteUInt16LittleEndian(target[8..], Version);
        target[10] = (byte)Fsync;
        target[11] = (byte)((ClosedCleanly ? CleanFlag : 0) | (Doubtful ? DoubtFlag : 0));
        BinaryPrimitives.WriteInt32LittleEndian(target[12..], Shard);
        BinaryPrimitives.WriteUInt64LittleEndian(target[16..], sequence);
        MemoryMarshal.Write(target[24..], ClusterId);
        MemoryMarshal.Write(target[40..], BootId);
        BinaryPrimitives.WriteInt64LittleEndian(target[56..], Synced.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[64..], Commit.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(target[72..], Ticket);
        ChecksummedBlock.Seal(target, Magic);
    }

    public static bool TryRead(ReadOnlySpan<byte> source, out ShardFolderState state, out ulong sequence)
    {
        state = default;
        sequence = 0;
        if (!ChecksummedBlock.IsIntact(source, Magic, Bytes)
            || BinaryPrimitives.ReadUInt16LittleEndian(source[8..]) != Version)
            return false;
        sequence = BinaryPrimitives.ReadUInt64LittleEndian(source[16..]);
        state = new ShardFolderState(
            BinaryPrimitives.ReadInt32LittleEndian(source[12..]),
            MemoryMarshal.Read<Guid>(source[24..]),
            MemoryMarshal.Read<Guid>(source[40..]),
            (FsyncMode)source[10],
            (source[11] & CleanFlag) != 0,
            (source[11] & DoubtFlag) != 0,
            new Lsn(BinaryPrimitives.ReadInt64LittleEndian(source[56..])),
            new Lsn(BinaryPrimitives.ReadInt64LittleEndian(source[64..])))
        {
            Ticket = BinaryPrimitives.ReadUInt64LittleEndian(source[72..]),
        };
        return true;
    }
}

/// <summary>
/// Keeps two copies of the state in one file and overwrites them alternately. The newest valid copy wins, so a torn write loses at most the
/// latest update. Cheap enough to write every second. The file also marks the folder as completely created.
/// </summary>
internal sealed class ShardStateFile : IDisposable
{
    public const string FileName = "shard.state";

    /// <summary>Far enough apart that no device writes both at once.</summary>
    private const int PlaceBytes = 4096;

    private readonly IDataFile _file;
    private readonly byte[] _buffer = new byte[ShardFolderState.Bytes];
    private ulong _sequence;

    private ShardStateFile(IDataFile file) => _file = file;

    public ShardFolderState Current { get; private set; }

    public string Path => _file.Path;

    /// <summary>Creates the file in a folder under construction. The caller syncs the folder.</summary>
    public static void Create(IFileLayer files, string folder, in ShardFolderState state)
    {
        using var file = files.Open(System.IO.Path.Combine(folder, FileName), FileOpening.Replace);
        var both = new byte[2 * PlaceBytes];
        state.Write(both, 1);
        state.Write(both.AsSpan(PlaceBytes), 2);
        file.Write(0, both);
        file.Sync();
    }

    public static ShardStateFile Open(IFileLayer files, string folder)
    {
        var file = files.Open(System.IO.Path.Combine(folder, FileName), FileOpening.Write);
        try
        {
            var result = new ShardStateFile(file);
            result.Read();
            return result;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Reads the state without modifying the file.</summary>
    public static ShardFolderState Peek(IFileLayer files, string folder)
    {
        using var file = new ShardStateFile(files.Open(System.IO.Path.Combine(folder, FileName), FileOpening.Read));
        file.Read();
        return file.Current;
    }

    public void Save(in ShardFolderState state)
    {
        state.Write(_buffer, _sequence + 1);
        _file.Write((long)((_sequence + 1) % 2) * PlaceBytes, _buffer);
        _file.Sync();
        _sequence++;
        Current = state;
    }

    /// <summary>Overwrites only an invalid copy, so a crash cannot take the other.</summary>
    public void Mend(Action<string> mended)
    {
        for (var i = 0; i < 2; i++)
        {
            if (ShardFolderState.TryRead(_buffer.AsSpan(0, new ZeroFilledFile(_file).Read(i * PlaceBytes, _buffer)), out _, out _))
                continue;
            // A whole page, because a part of one that cannot be read cannot be written.
            var page = new byte[PlaceBytes];
            Current.Write(page, _sequence);
            _file.Write(i * PlaceBytes, page);
            _file.Sync();
            mended(Path);
        }
    }

    public void Dispose() => _file.Dispose();

    private void Read()
    {
        var found = false;
        Span<byte> place = stackalloc byte[ShardFolderState.Bytes];
        for (var i = 0; i < 2; i++)
        {
            var count = _file.Read(i * PlaceBytes, place);
            if (!ShardFolderState.TryRead(place[..count], out var state, out var sequence) || (found && sequence <= _sequence))
                continue;
            Current = state;
            _sequence = sequence;
            found = true;
        }

        if (!found)
            throw new StateFileException(_file.Path, "both copies of the state are invalid");
    }
}
