using System.Numerics;
using System.Text;

namespace Cluster.Commands;

/// <summary>Finds commands by name, in any case, without allocating.</summary>
public sealed class CommandIndex<T> where T : CommandInfo
{
    private const int NameBytesMax = 32;

    private readonly T?[] _slots;

    public CommandIndex(IReadOnlyCollection<T> commands)
    {
        _slots = new T?[BitOperations.RoundUpToPowerOf2((uint)commands.Count * 4 + 1)];
        foreach (var command in commands)
        {
            ref var slot = ref SlotOf(command.NameBytes);
            if (slot is not null) throw new ArgumentException($"{command.Name} is listed twice", nameof(commands));
            slot = command;
        }
    }

    /// <summary>Null if there is no such command.</summary>
    public T? Find(ReadOnlySpan<byte> name) => name.Length > NameBytesMax ? null : SlotOf(name);

    private ref T? SlotOf(ReadOnlySpan<byte> name)
    {
        int hash = 0;
        foreach (byte letter in name) hash = hash * 31 + (letter | 0x20);
        for (; ; hash++)
        {
            ref var slot = ref _slots[hash & (_slots.Length - 1)];
            if (slot is null || Ascii.EqualsIgnoreCase(name, slot.NameBytes)) return ref slot;
        }
    }
}
