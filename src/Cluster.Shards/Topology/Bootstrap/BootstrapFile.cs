using System.Buffers.Binary;
using Cluster.Actors.Wire;
using Cluster.Storage.Checksums;
using Cluster.Storage.Files;
using Cluster.Storage.State;

namespace Cluster.Actors.Membership;

/// <summary>
/// The bootstrap.state file: a node's bootstrap state and latest topology (docs/formats/bootstrap-state.md).
/// Layout, little-endian: u32 magic 'CLBS', u16 version, u16 0, u32 CRC32C of the rest, u32 length, body.
/// It is replaced atomically (write, sync, rename, sync the folder). An unreadable file stops the node.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BootstrapFile(IFileLayer files, string folder) : IBootstrapStore
{
    public const string FileName = "bootstrap.state";

    private const string GivenUpPrefix = "given-up";
    private const uint Magic = 0x5342_4C43;
    private const int HeaderBytes = 16;

    private readonly string _path = Path.Combine(folder, FileName);

    private readonly Lock _gate = new();
    private BootstrapState? _stored;
    private bool _hasFailed;

    /// <summary>Runs each write. A node gives it the reserve, because a topology may end a move or drop a shard.</summary>
    internal Action<Action> Writing { get; init; } = static write => write();

    /// <summary>After a failed save this is the state from before it: the file may show the new one, which a power loss can undo.</summary>
    public BootstrapState Load()
    {
        lock (_gate) return _stored = (_hasFailed ? _stored : null) ?? WithGivenUpMark(Read());
    }

    /// <summary>Saves the state that was loaded or saved last, if the file no longer has it. Any thread.</summary>
    public bool RewriteIfDamaged()
    {
        lock (_gate)
        {
            if (_stored is null || !StateFile.IsDamaged(Read)) return false;
            Save(_stored);
            return true;
        }
    }

    private BootstrapState Read()
    {
        if (!files.FileExists(_path)) return BootstrapState.Empty;
        byte[] bytes;
        using (var file = files.Open(_path, FileOpening.Read))
        {
            if (file.Length > StateFile.ContentBytesMax) throw new StateFileException(_path, $"its length is {file.Length}");
            bytes = new byte[file.Length];
            if (file.Read(0, bytes) != bytes.Length) throw new StateFileException(_path, "it ends early");
        }

        if (bytes.Length < HeaderBytes) throw new StateFileException(_path, $"expected at least {HeaderBytes} bytes, found {bytes.Length}");
        var header = bytes.AsSpan(0, HeaderBytes);
        if (BinaryPrimitives.ReadUInt32LittleEndian(header) != Magic)
            throw new StateFileException(_path, "it does not start with its magic number");
        ushort version = BinaryPrimitives.ReadUInt16LittleEndian(header[4..]);
        if (version == 0) throw new StateFileException(_path, "its format version is 0");
        int length = BinaryPrimitives.ReadInt32LittleEndian(header[12..]);
        if (length != bytes.Length - HeaderBytes)
            throw new StateFileException(_path, $"expected {length} bytes after the header, found {bytes.Length - HeaderBytes}");
        if (BinaryPrimitives.ReadUInt16LittleEndian(header[6..]) != 0
            || BinaryPrimitives.ReadUInt32LittleEndian(header[8..]) != Checksum(bytes))
            throw new StateFileException(_path, "its checksum is wrong");
        // Checked after the checksum, so that damage is not mistaken for a newer format.
        if (version > BootstrapState.NewestFormat)
            throw new NewerBuildException(_path, $"expected format version 1 to {BootstrapState.NewestFormat}, found {version}");
        try
        {
            return BootstrapState.Decode(bytes.AsMemory(HeaderBytes), version);
        }
        catch (WireFormatException damaged)
        {
            throw damaged.IsOfNewerBuild ? new NewerBuildException(_path, damaged.Message) : new StateFileException(_path, damaged.Message);
        }
    }

    public void Save(BootstrapState state)
    {
        var body = state.Encode();
        var bytes = new byte[HeaderBytes + body.Length];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), state.Format);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), body.Length);
        body.CopyTo(bytes.AsSpan(HeaderBytes));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Checksum(bytes));
        lock (_gate)
        {
            _hasFailed = true;
            try
            {
                Writing(() => StateFile.Replace(files, _path, bytes));
            }
            catch (StorageException) when (state.SupersededBy is { } newer)
            {
                // An empty file needs no block of the disk.
                files.Open(Path.Combine(folder, $"{GivenUpPrefix}.{newer.Generation}.{newer.Recovery:N}"), FileOpening.Replace).Dispose();
                files.SyncFolder(folder);
            }

            (_stored, _hasFailed) = (state, false);
        }
    }

    /// <summary>A mark no longer counts once the node has taken part in that recovery.</summary>
    private BootstrapState WithGivenUpMark(BootstrapState state)
    {
        if (state is not { Committed: { } own, SupersededBy: null, Recovering: null }) return state;
        foreach (string file in files.ListFiles(folder))
            if (Path.GetFileName(file).Split('.') is [GivenUpPrefix, var number, var id] && long.TryParse(number, out long generation)
                && generation > own.RecoveryGeneration && Guid.TryParse(id, out var recovery))
                return state with { SupersededBy = new ClusterLineage(own.ClusterId, generation, recovery) };
        return state;
    }

    /// <summary>Covers the length field and the body.</summary>
    private static uint Checksum(ReadOnlySpan<byte> file) => Crc32C.Compute(file[12..]);
}
