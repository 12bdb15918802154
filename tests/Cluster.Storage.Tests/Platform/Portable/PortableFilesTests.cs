using System.Text;
using Cluster.Platform;
using Cluster.Platform.Portable;
using Cluster.Storage.State;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Portable;

/// <summary>The portable form on the real disk.</summary>
public sealed class PortableFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("portable-").FullName;
    private readonly ISystemFiles _files = new PortableFileLayer();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Open_files_keep_their_content_when_they_are_moved_replaced_and_deleted()
    {
        _files.CreateFolder(At("f"));
        using (IDataFile a = Create("f/a"), b = Create("f/b"), c = Create("f/c"))
        {
            _files.Rename(At("f/a"), At("f/b"));
            _files.Delete(At("f/c"));
            _files.Rename(At("f"), At("g"));
            Assert.Equal(["b"], _files.ListFiles(At("g")));
            using (var named = _files.Open(At("g/b"), FileOpening.Read))
                Assert.Equal("f/a", Content(named));
            _files.DeleteFolder(At("g"));
            Assert.False(_files.FolderExists(At("g")));
            Assert.Equal(("f/a", "f/b", "f/c"), (Content(a), Content(b), Content(c)));
        }

        Assert.Empty(Directory.GetFileSystemEntries(_root));
    }

    [Fact]
    public async Task Reads_succeed_while_another_thread_renames_the_file()
    {
        using var file = Create("0");
        var renames = Task.Run(() =>
        {
            for (var i = 0; i < 200; i++)
                _files.Rename(At($"{i}"), At($"{i + 1}"));
        });
        do
        {
            Assert.Equal("0", Content(file));
        }
        while (!renames.IsCompleted);
        await renames;
    }

    [Fact]
    public void A_lock_bars_the_locks_of_either_form_but_no_reader()
    {
        Create("a").Dispose();
        using var first = _files.OpenHandle(At("a"), FileMode.OpenOrCreate);
        Assert.True(_files.TryLock(first, "a"));
        using var second = CurrentPlatform.Files.OpenHandle(At("a"), FileMode.OpenOrCreate);
        using var reader = _files.Open(At("a"), FileOpening.Read);
        Assert.Equal("a", Content(reader));
        Assert.False(CurrentPlatform.Files.TryLock(second, "a", shared: true));
        _files.Unlock(first);
        Assert.True(CurrentPlatform.Files.TryLock(second, "a", shared: true));
        Assert.False(_files.TryLock(first, "a"));
        Assert.True(_files.TryLock(first, "a", shared: true));
    }

    [Fact]
    public void A_disk_that_is_too_full_for_a_rename_still_deletes()
    {
        var disk = new SimulatedFileLayer();
        var files = new ReopeningFileLayer(disk);
        files.Open("/reserve", FileOpening.Create).Dispose();
        disk.Fault = call => call.Name == "rename" ? new StorageFailedException(StorageFailure.NoSpace, call.Name, call.Path) : null;
        Assert.Throws<StorageFailedException>(() => files.Rename("/reserve", "/other"));
        files.Delete("/reserve");
        Assert.Empty(disk.ListFiles("/"));
    }

    [Fact]
    public void A_link_takes_only_a_free_name()
    {
        Create("a").Dispose();
        Create("b").Dispose();
        Assert.False(_files.TryLink(At("a"), At("b")));
        Assert.True(_files.TryLink(At("a"), At("c")));
        Assert.Equal(("b", "a"), (File.ReadAllText(At("b")), File.ReadAllText(At("c"))));
    }

    [Fact]
    public void The_next_owner_of_a_data_folder_deletes_what_a_crash_has_left_aside()
    {
        _files.CreateFolder(At($".aside-{Guid.NewGuid():N}.tmp/shard"));
        Create($".aside-{Guid.NewGuid():N}.tmp").Dispose();
        Create(".aside-notes").Dispose();
        DataFolderLock.Acquire(_root).Dispose();
        Assert.Equal([At(".aside-notes"), At("node.lock")], Directory.GetFileSystemEntries(_root).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("users", "users")]
    [InlineData("Users", "Users+1")]
    [InlineData("USERS", "USERS+1f")]
    [InlineData("con", "con+0")]
    [InlineData("Lpt1", "Lpt1+1")]
    [InlineData("console", "console")]
    public void A_name_with_capitals_or_a_reserved_one_gets_a_suffix(string name, string fileName) =>
        Assert.Equal((fileName, name, null), (FileNames.Encode(name), FileNames.Decode(fileName), FileNames.ProblemOnWindows(fileName)));

    [Theory]
    [InlineData("NUL.bucket")]
    [InlineData("aux")]
    [InlineData("a:stream")]
    [InlineData("a\tb")]
    public void Devices_and_streams_are_no_file_names_on_Windows(string name) => Assert.NotNull(FileNames.ProblemOnWindows(name));

    private static string Content(IDataFile file)
    {
        var bytes = new byte[file.Length];
        return Encoding.UTF8.GetString(bytes, 0, file.Read(0, bytes));
    }

    private string At(string name) => Path.Combine(_root, name);

    private IDataFile Create(string name)
    {
        var file = _files.Open(At(name), FileOpening.Create);
        file.Write(0, Encoding.UTF8.GetBytes(name));
        return file;
    }
}
