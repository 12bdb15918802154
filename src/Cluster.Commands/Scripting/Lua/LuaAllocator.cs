using System.Runtime.InteropServices;

namespace Cluster.Commands.Scripting.Lua;

/// <summary>
/// The memory of one Lua state. Each run makes a dozen small tables and strings, and the collector frees them in bursts, for which the C
/// library's own cache is too small. So some freed blocks are kept, in a list per size. Lua names a block's size when it frees it.
/// </summary>
internal sealed unsafe class LuaAllocator
{
    private const int SmallBytesMax = 128;
    private const int KeptBytesMax = 256 << 10;
    private const int StepBytes = 16;

    /// <summary>By size class. The first word of a free block points to the next.</summary>
    private readonly nint[] _free = new nint[SmallBytesMax / StepBytes + 1];

    private nuint _keptBytes;

    /// <summary>Like realloc. A null block has no size, and a new size of 0 frees the block.</summary>
    public void* Resize(void* block, nuint oldSize, nuint newSize)
    {
        if (block is null) return newSize == 0 ? null : Take(newSize);
        if (newSize == 0)
        {
            Free(block, oldSize);
            return null;
        }

        if (newSize > SmallBytesMax) return NativeMemory.Realloc(block, newSize);
        if (ClassOf(oldSize) == ClassOf(newSize)) return block;
        void* moved = Take(newSize);
        NativeMemory.Copy(block, moved, Math.Min(oldSize, newSize));
        Free(block, oldSize);
        return moved;
    }

    /// <summary>After the state has freed its last block.</summary>
    public void FreeKept()
    {
        for (nuint size = StepBytes; size <= SmallBytesMax; size += StepBytes)
            while (_free[ClassOf(size)] != 0) NativeMemory.Free(Take(size));
    }

    private static nuint ClassOf(nuint size) => (size + StepBytes - 1) / StepBytes;

    private void* Take(nuint size)
    {
        if (size > SmallBytesMax) return NativeMemory.Alloc(size);
        var block = (nint*)_free[ClassOf(size)];
        if (block is null) return NativeMemory.Alloc(ClassOf(size) * StepBytes);
        _free[ClassOf(size)] = *block;
        _keptBytes -= ClassOf(size) * StepBytes;
        return block;
    }

    private void Free(void* block, nuint size)
    {
        if (size > SmallBytesMax || _keptBytes >= KeptBytesMax)
        {
            NativeMemory.Free(block);
            return;
        }

        *(nint*)block = _free[ClassOf(size)];
        _free[ClassOf(size)] = (nint)block;
        _keptBytes += ClassOf(size) * StepBytes;
    }
}
