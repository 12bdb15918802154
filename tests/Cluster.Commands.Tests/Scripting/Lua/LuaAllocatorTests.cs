using Cluster.Commands.Scripting.Lua;

namespace Cluster.Commands.Tests.Scripting.Lua;

public sealed unsafe class LuaAllocatorTests
{
    [Fact]
    public void Blocks_keep_their_bytes_while_they_and_others_are_resized_freed_and_reused()
    {
        var random = new Random(1);
        var allocator = new LuaAllocator();
        var blocks = new (nint Address, byte[] Bytes)[8192];
        Array.Fill(blocks, (0, []));
        for (int step = 0; step < Loops.Of(200_000); step++)
        {
            // Now and then all are freed, which is more than it keeps.
            bool freesAll = step / blocks.Length % 6 == 5;
            Resize(ref blocks[freesAll ? step % blocks.Length : random.Next(blocks.Length)], freesAll ? 0 : random.Next(200));
        }

        foreach (ref var block in blocks.AsSpan()) Resize(ref block, 0);
        allocator.FreeKept();

        void Resize(ref (nint Address, byte[] Bytes) block, int size)
        {
            Assert.True(new Span<byte>((void*)block.Address, block.Bytes.Length).SequenceEqual(block.Bytes));
            void* moved = allocator.Resize((void*)block.Address, (nuint)block.Bytes.Length, (nuint)size);
            int kept = Math.Min(size, block.Bytes.Length);
            Assert.Equal(size == 0, moved is null);
            Assert.True(new Span<byte>(moved, kept).SequenceEqual(block.Bytes.AsSpan(0, kept)));
            block = ((nint)moved, new byte[size]);
            random.NextBytes(block.Bytes);
            block.Bytes.CopyTo(new Span<byte>(moved, size));
        }
    }
}
