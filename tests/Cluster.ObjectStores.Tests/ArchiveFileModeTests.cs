using System.Runtime.Versioning;
using Cluster.Archive.Restore;
using Cluster.Storage.Archive.Stores;
using Xunit;

namespace Cluster.ObjectStores.Tests;

[SupportedOSPlatform("linux")]
[Trait("Platform", "Linux")]
public sealed class ArchiveFileModeTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("modes-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("755", "700", "600")]
    [InlineData("2755", "2750", "640")]
    [InlineData("2770", "2770", "660")]
    public async Task A_folder_store_is_private_unless_it_is_shared_with_its_group(string root, string folders, string files)
    {
        File.SetUnixFileMode(_folder, (UnixFileMode)Convert.ToInt32(root, 8));
        await using var store = FolderObjectStore.Open(_folder);
        var first = await store.PutAsync("a/b/c", ObjectContent.FromBytes([1]), PutCondition.IfAbsent);
        await store.PutAsync("a/b/c", ObjectContent.FromBytes([2]), PutCondition.IfTag(first.Tag!));
        Assert.Equal([folders], Directory.GetDirectories(_folder, "*", SearchOption.AllDirectories).Select(Mode).Distinct());
        Assert.Equal([files], Directory.GetFiles(_folder, "*", SearchOption.AllDirectories).Select(Mode).Distinct());
    }

    [Fact]
    public void A_scratch_folder_is_private_and_deletes_only_abandoned_ones()
    {
        var foreign = Directory.CreateDirectory(Path.Combine(_folder, "cluster-restore-of-a-user")).FullName;
        var abandoned = Directory.CreateDirectory(Path.Combine(_folder, "cluster-restore-1")).FullName;
        File.WriteAllText(Path.Combine(abandoned, "scratch.lock"), "");
        using (var running = ScratchFolder.Create(_folder))
        {
            ScratchFolder.Create(_folder).Dispose();
            Assert.Equal("700", Mode(Path.GetDirectoryName(running.Content)!));
        }

        Assert.Equal([foreign], Directory.GetFileSystemEntries(_folder));
    }

    private static string Mode(string path) => Convert.ToString((int)File.GetUnixFileMode(path), 8);
}
