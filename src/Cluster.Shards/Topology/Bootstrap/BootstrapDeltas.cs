using System.Buffers.Binary;
using Cluster.Platform.Files;
using Cluster.Storage.State;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>
/// The changes of users and settings since bootstrap.state was written (docs/formats/bootstrap-state.md#deltas). Not thread-safe.
/// A delta applies only to the state before it. So a torn or damaged one, or one that a crash has left of an older bootstrap.state, ends
/// the file. The node has then missed changes, as if it had been away, and learns them when it starts (M14).
/// </summary>
internal sealed class BootstrapDeltas(IFileLayer files, string folder)
{
    public const string FileName = "bootstrap.deltas";

    private readonly string _path = Path.Combine(folder, FileName);

    /// <summary>Of the deltas that this object has appended since <see cref="Restart"/>.</summary>
    public long Bytes { get; private set; }

    public byte[] ApplyTo(byte[] state)
    {
        for (ReadOnlySpan<byte> rest = Read(); rest.Length >= sizeof(int);)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(rest);
            rest = rest[sizeof(int)..];
            if (length < 0 || length > rest.Length || ByteDelta.Apply(state, rest[..length]) is not { } next) break;
            state = next;
            rest = rest[length..];
        }

        return state;
    }

    /// <summary>After bootstrap.state was replaced. The file stays until the next delta overwrites it.</summary>
    public void Restart() => Bytes = 0;

    public void Append(byte[] delta)
    {
        var entry = new byte[sizeof(int) + delta.Length];
        BinaryPrimitives.WriteInt32LittleEndian(entry, delta.Length);
        delta.CopyTo(entry, sizeof(int));
        using (var file = files.Open(_path, Bytes == 0 ? FileOpening.Replace : FileOpening.Write))
        {
            file.Write(Bytes, entry);
            file.Sync();
        }

        if (Bytes == 0) files.SyncFolder(folder);
        Bytes += entry.Length;
    }

    private byte[] Read()
    {
        if (!files.FileExists(_path)) return [];
        using var file = files.Open(_path, FileOpening.Read);
        var bytes = new byte[Math.Min(file.Length, StateFile.ContentBytesMax)];
        return bytes[..file.Read(0, bytes)];
    }
}
