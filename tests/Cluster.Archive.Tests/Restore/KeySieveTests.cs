using Cluster.Archive.Tests.Support;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Restore;

public sealed class KeySieveTests
{
    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    public async Task A_restore_of_some_keys_has_them_as_they_were_and_writes_no_others(int seed)
    {
        var random = new Random(seed);
        using var archive = new RealArchive(new MemoryObjectStore(), ArchiveEncoding.Lz4 | ArchiveEncoding.Age, -1, 0, 1);
        for (var round = 0; round < 4; round++)
        {
            archive.Random(random, 100);
            archive.Put(0, $"large-{round}", new string('x', 1 << 20));
            if (round == seed)
                archive.FlushAll(1);
            archive.Tick();
            archive.Upload(asTail: round % 2 == 0);
            if (round == 1)
                await archive.LayerAsync(0);
        }

        archive.Finish();
        var options = archive.Options("some") with { OnlyKeys = static name => name.StartsWith("key-1"u8) };
        var report = await ArchiveRestore.RunAsync(options, RestoreRequest.Latest);

        var wanted = archive.Model().Split('\n').Where(static line => line.Contains(" key-1", StringComparison.Ordinal));
        Assert.Equal(wanted, archive.Restored(report, "some").Split('\n', StringSplitOptions.RemoveEmptyEntries));
        var files = Directory.GetFiles(options.Folder, "wal-*", SearchOption.AllDirectories);
        Assert.DoesNotContain(files, static file => File.ReadAllBytes(file).AsSpan().IndexOf("large-"u8) >= 0);
    }
}
