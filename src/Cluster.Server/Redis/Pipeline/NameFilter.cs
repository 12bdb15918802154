using System.Buffers.Binary;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Redis.Pipeline;

/// <summary>The conditions of a scan that a shard does not know. The client's node applies them to the names in the reply.</summary>
/// <param name="EmptyOnly">The pattern is empty, which a shard takes for no pattern.</param>
internal readonly record struct NameFilter(bool EmptyOnly, int? Slot)
{
    /// <summary>Takes names, each after its length, until one passes.</summary>
    public bool TryTake(scoped ref ReadOnlySpan<byte> names, out ReadOnlySpan<byte> name)
    {
        for (name = default; !names.IsEmpty;)
        {
            name = names.Slice(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(names));
            names = names[(sizeof(int) + name.Length)..];
            if ((!EmptyOnly || name.IsEmpty) && (Slot is null || Slot == HashSlot.Of(name))) return true;
        }

        return false;
    }
}
