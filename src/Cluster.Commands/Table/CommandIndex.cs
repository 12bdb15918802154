using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace Cluster.Commands.Table;

/// <summary>Finds commands by name, in any case, without allocating. It compares eight letters of a name in one step.</summary>
internal sealed class CommandIndex<T> where T : CommandInfo
{
    private const int NameBytesMax = 32;
    private const ulong CaseBits = 0x2020_2020_2020_2020;

    private readonly Slot[] _slots;

    public CommandIndex(IReadOnlyCollection<T> commands)
    {
        _slots = new Slot[BitOperations.RoundUpToPowerOf2((uint)commands.Count * 2 + 1)];
        foreach (var command in commands)
        {
            byte[] name = command.NameBytes;
            ref var slot = ref SlotOf(name);
            if (slot.Command is not null) throw new ArgumentException($"{command.Name} is listed twice", nameof(commands));
            byte[] cases = Array.ConvertAll(name, next => (byte)(char.IsAsciiLetter((char)next) ? 0x20 : 0));
            int last = Math.Max(0, name.Length - sizeof(ulong));
            ulong letters = StartOf(cases), endLetters = StartOf(cases.AsSpan(last));
            slot = new Slot(command, StartOf(name) | letters, letters, StartOf(name.AsSpan(last)) | endLetters, endLetters, name.Length);
        }
    }

    /// <param name="Start">In lower case.</param>
    /// <param name="Letters">The bits in which the start may differ.</param>
    /// <param name="End">Like the start, for the last eight bytes.</param>
    private readonly record struct Slot(T? Command, ulong Start, ulong Letters, ulong End, ulong EndLetters, int Length);

    /// <summary>Null if there is no such command.</summary>
    public T? Find(ReadOnlySpan<byte> name) => name.Length is 0 or > NameBytesMax ? null : SlotOf(name).Command;

    /// <summary>The first eight bytes. A shorter name repeats some of its bytes, in a way that depends only on its length.</summary>
    private static ulong StartOf(ReadOnlySpan<byte> name) => name.Length switch
    {
        >= 8 => BinaryPrimitives.ReadUInt64LittleEndian(name),
        >= 4 => BinaryPrimitives.ReadUInt32LittleEndian(name) | ((ulong)BinaryPrimitives.ReadUInt32LittleEndian(name[^4..]) << 32),
        _ => (ulong)(name[0] | (name[name.Length / 2] << 8) | (name[^1] << 16)),
    };

    private ref Slot SlotOf(ReadOnlySpan<byte> name)
    {
        ulong start = StartOf(name);
        for (int hash = (int)((((start | CaseBits) + (ulong)name.Length) * 0x9e3779b97f4a7c15) >> 48); ; hash++)
        {
            ref var slot = ref _slots[hash & (_slots.Length - 1)];
            if (slot.Command is null) return ref slot;
            if ((start | slot.Letters) != slot.Start || name.Length != slot.Length) continue;
            if (name.Length <= sizeof(ulong)) return ref slot;
            if ((StartOf(name[^sizeof(ulong)..]) | slot.EndLetters) != slot.End) continue;
            if (name.Length <= 2 * sizeof(ulong) || Ascii.EqualsIgnoreCase(name, slot.Command.NameBytes)) return ref slot;
        }
    }
}
