using System.Buffers.Binary;
using Cluster.Platform.Checksums;
using Cluster.Platform.Files;
using Cluster.Shards.Wire;
using Cluster.Storage.Errors;
using Cluster.Storage.State;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>
/// The bootstrap.state file: a node's bootstrap state and latest topology (docs/formats/bootstrap-state.md).
/// Layout, little-endian: u32 magic 'CLBS', u16 version, u16 0, u32 CRC32C of the rest, u32 length, body.
/// It is replaced atomically (write, sync, rename, sync the folder). An unreadable file stops the node.
/// A change of only the users and settings goes to the <see cref="BootstrapDeltas"/>, until those are as large as this file.
/// </summary>
internal sealed class BootstrapFile(IFileLayer files, string folder) : IBootstrapStore
{
    public const string FileName = "bootstrap.state";

    private const string GivenUpPrefix = "given-up";
    private const uint Magic = 0x5342_4C43;
    private const int HeaderBytes = 16;

    private readonly string _path = Path.Combine(folder, FileName);

    private readonly Lock _gate = new();
    private readonly BootstrapDeltas _deltas = new(files, folder);
    private BootstrapState? _stored;
    private bool _hasFailed;

    /// <summary>What this object has saved last. Null if the files may hold anything else.</summary>
    private BootstrapState? _written;

    /// <summary>Runs each write. A node gives it the reserve, because a topology may end a move or drop a shard.</summary>
    internal Action<Action> Writing { get; init; } = static write => write();

    /// <summary>After a failed save this is the state from before it: the file may show the new one, which a power loss can undo.</summary>
    public BootstrapState Load()
    {
        lock (_gate)
        {
            _written = null;
            return _stored = (_hasFailed ? _stored : null) ?? WithGivenUpMark(Read());
        }
    }

    /// <summary>Saves the state that was loaded or saved last, if the file no longer has it. Any thread.</summary>
    public bool RewriteIfDamaged()
    {
        lock (_gate)
        {
            if (_stored is null || !StateFile.IsDamaged(Read)) return false;
            _written = null;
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
            return BootstrapState.Decode(_deltas.ApplyTo(bytes[HeaderBytes..]), version);
        }
        catch (WireFormatException damaged)
        {
            throw damaged.IsOfNewerBuild ? new NewerBuildException(_path, damaged.Message) : new StateFileException(_path, damaged.Message);
        }
    }

    public void Save(BootstrapState state)
    {
        var body = state.Encode();
        lock (_gate)
        {
            byte[]? delta = DeltaTo(state, body);
            (_written, _hasFailed) = (null, true);
            try
            {
                Writing(delta is null ? () => Replace(body, state.Format) : () => _deltas.Append(delta));
                _written = state;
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

    /// <summary>Null if the state must be written whole. The loss of a delta goes unnoticed, so none may hold a promise.</summary>
    private byte[]? DeltaTo(BootstrapState state, byte[] body)
    {
        if (_written?.Committed is not { } before || state.Committed is not { } after) return null;
        if (_deltas.Bytes >= body.Length || !files.FileExists(_path)) return null;
        var expected = _written with { Committed = before with { Epoch = after.Epoch, SharedConfig = after.SharedConfig } };
        return expected.Encode().AsSpan().SequenceEqual(body) ? ByteDelta.Between(_written.Encode(), body) : null;
    }

    private void Replace(byte[] body, ushort format)
    {
        var bytes = new byte[HeaderBytes + body.Length];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(4), format);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), body.Length);
        body.CopyTo(bytes.AsSpan(HeaderBytes));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Checksum(bytes));
        StateFile.Replace(files, _path, bytes);
        _deltas.Restart();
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
