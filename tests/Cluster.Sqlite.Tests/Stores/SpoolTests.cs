using Cluster.Sqlite.Stores;
using Cluster.Storage.Sqlite;
using Xunit;

namespace Cluster.Sqlite.Tests;

public sealed class SpoolTests
{
    [Fact]
    [Trait("Platform", "Linux")]
    public void A_bit_that_flips_on_disk_is_not_read()
    {
        using var folder = new ReplicaFolder();
        using var spool = new Spool(folder.Root, default);
        byte[] written = new byte[700_001], read = new byte[written.Length];
        new Random(1).NextBytes(written);
        foreach (byte[] piece in written.Chunk(99_999)) spool.Write(piece);
        spool.OpenRead().ReadExactly(read);
        Assert.Equal(written, read);

        // The spool's file has no name.
        string descriptor = Directory.GetFiles("/proc/self/fd")
            .Single(link => new FileInfo(link).LinkTarget?.StartsWith(folder.Root, StringComparison.Ordinal) == true);
        using (var file = File.OpenHandle(descriptor, FileMode.Open, FileAccess.Write))
            RandomAccess.Write(file, [(byte)(written[^1] ^ 1)], written.Length - 1);
        Assert.Throws<LtxException>(() => spool.OpenRead().ReadExactly(read));
    }
}
