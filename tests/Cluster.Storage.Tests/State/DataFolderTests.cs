using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Cluster.Platform;
using Cluster.Platform.Linux;
using Cluster.Storage.Files;
using Cluster.Storage.State;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Microsoft.Win32.SafeHandles;
using Xunit;

namespace Cluster.Storage.Tests.State;

[SupportedOSPlatform("linux")]
public sealed partial class DataFolderTests : IDisposable
{
    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly string _root = Directory.CreateTempSubdirectory("data-folder-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void A_new_folder_survives_a_power_loss_wherever_an_earlier_attempt_was_interrupted()
    {
        const string Folder = "/var/data/node";
        var whole = new SimulatedFileLayer();
        DurableFolder.Ensure(whole, Folder);
        for (var call = 0; call < whole.OperationCount; call++)
        {
            var first = new SimulatedFileLayer { CrashAfter = call };
            Assert.Throws<SimulatedCrashException>(() => DurableFolder.Ensure(first, Folder));
            var second = first.AfterProcessDeath();
            DurableFolder.Ensure(second, Folder + "/");
            for (var seed = 0; seed < Loops.Of(20); seed++)
                Assert.True(second.AfterPowerLoss(new Random(seed)).FolderExists(Folder), $"call {call}, seed {seed}");
        }
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public void A_released_folder_is_free_while_a_starting_child_process_still_shares_its_descriptor()
    {
        using var first = DataFolderLock.Acquire(_root);
        var path = Path.Combine(Path.GetFileName(_root), DataFolderLock.LockFileName);
        var descriptor = Directory.GetFileSystemEntries("/proc/self/fd")
            .Single(link => new FileInfo(link).LinkTarget?.EndsWith(path, StringComparison.Ordinal) == true);
        using var inherited = new SafeFileHandle(Duplicate(int.Parse(Path.GetFileName(descriptor))), ownsHandle: true);
        Assert.False(inherited.IsInvalid);
        first.Dispose();
        Assert.Null(Record.Exception(() => DataFolderLock.Acquire(_root).Dispose()));
    }

    [Fact]
    public void An_existing_folder_in_an_unreadable_parent_is_accepted_but_a_failed_sync_is_not()
    {
        var files = new SimulatedFileLayer();
        DurableFolder.Ensure(files, "/data");
        files.Fault = call => FileErrors.Of(call.Name, call.Path, Libc.EACCES);
        DurableFolder.Ensure(files, "/data");
        files.Fault = call => FileErrors.Of(call.Name, call.Path, Libc.EIO);
        Assert.Throws<StorageFailedException>(() => DurableFolder.Ensure(files, "/data"));
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public void New_folders_and_files_are_private_and_existing_folders_keep_their_mode()
    {
        const UnixFileMode Shared = ReadWrite | UnixFileMode.UserExecute | UnixFileMode.GroupExecute;
        File.SetUnixFileMode(_root, Shared);
        var files = CurrentPlatform.Files;
        using var existing = DataFolderLock.Acquire(_root);
        using var created = DataFolderLock.Acquire(Path.Combine(_root, "data/node"));
        files.CreateFolder(Path.Combine(_root, "other/shard"));
        files.Open(Path.Combine(_root, "other/shard/log"), FileOpening.Create).Dispose();

        Assert.Equal(Shared, File.GetUnixFileMode(_root));
        var pids = Directory.GetFiles(_root, DataFolderLock.PidFileName, SearchOption.AllDirectories);
        Assert.All(pids, path => Assert.Equal(ReadWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead, File.GetUnixFileMode(path)));
        Assert.All(
            Directory.GetFileSystemEntries(_root, "*", SearchOption.AllDirectories).Except(pids),
            path => Assert.Equal(File.Exists(path) ? ReadWrite : ReadWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(path)));
    }

    [Fact]
    public void The_directory_flag_of_this_processor_refuses_a_file()
    {
        var path = Path.Combine(_root, "file");
        File.WriteAllText(path, "");
        Assert.Equal(Libc.ENOTDIR, Assert.Throws<StorageFailedException>(() => CurrentPlatform.Files.SyncFolder(path)).Errno);
    }

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Duplicate(int descriptor);
}
