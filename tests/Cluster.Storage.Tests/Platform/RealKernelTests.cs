using Cluster.Platform;
using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Repair;
using Cluster.Storage.State;
using Xunit;

namespace Cluster.Storage.Tests.Platform;

/// <summary>Full and read-only file systems and invalid paths, as a real kernel reports them.</summary>
[Trait("Platform", "Linux")]
public sealed class RealKernelTests
{
    private const int ValueBytes = 8000;

    [Fact, Trait("Tier", "2")]
    public void A_filling_disk_rejects_new_writes_before_accepted_ones_stall()
    {
        using var disk = new SmallFileSystem(24 << 20);
        var live = new LiveStore(disk.Folder, new SpaceLimits { LowBytes = 6 << 20, HighBytes = 9 << 20, ReserveBytes = 2 << 20 });
        disk.Fill(leave: 10 << 20);
        var accepted = 0;
        while (true)
        {
            var result = live.Put(accepted, ValueBytes);
            if (result.Refusal == AppendRefusal.DiskFull)
                break;
            Assert.True(result.Appended && accepted < 2000, $"{result.Refusal} after {accepted}");
            accepted++;
            // Free space is measured once a second, so write no more per second than the low watermark covers.
            if (accepted % 10 == 0)
                live.FlushAll();
            if (accepted == 600)
                live.Await(() => live.Store.Log.Shortage is not null, "the low mark");
        }

        live.FlushAll();
        Assert.Equal((0, null, null), (live.Stalls, live.Failure, live.StalledBy));
        live.Store.AppendNoOp(new Term(1), 0);
        live.FlushAll();
        live.AssertHas(0, ValueBytes);
        live.AssertHas(accepted - 1, ValueBytes);

        disk.Empty();
        live.Await(() => live.Recoveries == 1, "space to be found again");
        Assert.True(live.Put(accepted++, ValueBytes).Appended);
        Assert.Null(live.Close());
        live.Reopen();
        live.AssertHas(accepted - 1, ValueBytes);
        Assert.Null(live.Close());
        live.Dispose();
    }

    [Fact, Trait("Tier", "2")]
    public void The_data_folder_can_be_locked_on_a_full_disk()
    {
        using var disk = new SmallFileSystem(1 << 20);
        DataFolderLock.Acquire(disk.Folder).Dispose();
        disk.Fill();
        using var held = DataFolderLock.Acquire(disk.Folder);
        Assert.Throws<DataFolderInUseException>(() => DataFolderLock.Acquire(disk.Folder));
    }

    [Fact, Trait("Tier", "2")]
    public void Writes_stalled_by_a_full_disk_complete_without_a_restart()
    {
        using var disk = new SmallFileSystem(4 << 20);
        var live = new LiveStore(disk.Folder);
        Assert.True(live.Put(0, ValueBytes).Appended);
        live.FlushAll();
        disk.Fill();
        var accepted = 1;
        for (; accepted < 200; accepted++)
            Assert.True(live.Put(accepted, ValueBytes).Appended);
        live.Store.RequestFlush();
        live.Await(() => live.StalledBy is not null, "the stall");
        var stall = Assert.IsType<StorageFailedException>(live.StalledBy);
        Assert.Equal((StorageFailure.NoSpace, 28), (stall.Failure, stall.Errno));
        Assert.Equal(AppendRefusal.DiskFull, live.Put(accepted, ValueBytes).Refusal);
        live.AssertHas(0, ValueBytes);

        disk.Empty();
        live.Await(() => live.StalledBy is null, "the end of the stall");
        live.FlushAll();
        Assert.Null(live.Failure);
        Assert.Null(live.Close());
        live.Reopen();
        for (var i = 0; i < accepted; i += 9)
            live.AssertHas(i, ValueBytes);
        Assert.Null(live.Close());
        live.Dispose();
    }

    [Fact, Trait("Tier", "2")]
    public void Truncation_on_a_real_full_disk_leaves_the_shard_usable()
    {
        using var disk = new SmallFileSystem(4 << 20);
        var live = new LiveStore(disk.Folder);
        for (var i = 0; i < 60; i++)
            Assert.True(live.Put(i, ValueBytes).Appended);
        live.FlushAll();
        disk.Fill();
        var done = false;
        Exception? error = new InvalidOperationException("not called");
        live.Store.TruncateAfter(new Lsn(20), result =>
        {
            error = result;
            Volatile.Write(ref done, true);
        });
        live.Await(() => live.StalledBy is not null || Volatile.Read(ref done), "the cut to wait or end");
        disk.Empty();
        live.Await(() => live.StalledBy is null && Volatile.Read(ref done), "the cut");
        Assert.Null(error);
        Assert.Null(live.Failure);
        Assert.Equal(new Lsn(20), live.Store.LastLsn);
        Assert.True(live.Put(100, ValueBytes).Appended);
        live.FlushAll();
        Assert.Null(live.Close());
        live.Reopen();
        Assert.Equal(new Lsn(21), live.Store.LastLsn);
        live.AssertHas(100, ValueBytes);
        Assert.False(live.Store.Find(LiveStore.Key(20)).Found);
        Assert.Null(live.Close());
        live.Dispose();
    }

    [Fact, Trait("Tier", "2")]
    public void A_read_only_file_system_fails_the_open_but_can_be_verified()
    {
        using var disk = new SmallFileSystem(8 << 20);
        using var live = new LiveStore(disk.Folder);
        for (var i = 0; i < 50; i++)
            Assert.True(live.Put(i, ValueBytes).Appended);
        live.FlushAll();
        Assert.Null(live.Close());
        disk.MakeReadOnly();
        var error = Assert.Throws<StorageFailedException>(live.Reopen);
        Assert.Equal((StorageFailure.NotWritable, 30), (error.Failure, error.Errno));
        Assert.Equal(StorageFailure.NotWritable, Assert.Throws<StorageFailedException>(() => DataFolderLock.Acquire(disk.Folder)).Failure);
        Assert.Equal(
            StorageFailure.NotWritable,
            Assert.Throws<StorageFailedException>(() => NodeStateFile.Open(disk.Folder, live.Environment, Guid.NewGuid())).Failure);
        using (var guard =
            SpaceGuard.Open(disk.Folder, new SpaceLimits { LowBytes = 0, HighBytes = 0, ReserveBytes = 1 << 20 }, live.Environment))
            Assert.Equal(0, guard.ReserveHeld);

        // Verification still works.
        var found = LogVerifier.Verify(CurrentPlatform.Files, Path.Combine(disk.Folder, "shard-0000"));
        Assert.Equal((true, new Lsn(50)), (found.Opens, found.Last));

        disk.MakeWritable();
        live.Reopen();
        live.AssertHas(49, ValueBytes);
        Assert.Null(live.Close());
    }

    [Fact]
    public void Deleting_a_real_folder_fails_its_log()
    {
        var folder = Directory.CreateTempSubdirectory("cluster-gone-").FullName;
        using var live = new LiveStore(folder);
        Assert.True(live.Put(0, ValueBytes).Appended);
        live.FlushAll();
        Directory.Delete(folder, recursive: true);
        for (var i = 1; live.Failure is null; i++)
        {
            Assert.True(i < 2000, "the deletion was not noticed");
            if (!live.Put(i, 100).Appended)
                break;
            var last = live.Store.LastLsn;
            live.Store.RequestFlush();
            live.Await(() => live.Store.FlushedLsn >= last || live.Failure is not null, "a flush or the failure");
            if (i > 20)
                live.Await(() => live.Failure is not null, "the deletion to be noticed");
        }

        Assert.Equal(StorageFailure.Missing, Assert.IsType<StorageFailedException>(live.Failure).Failure);
        live.Close();
    }

    [Fact]
    public void An_overlong_path_is_not_mistaken_for_a_missing_file()
    {
        var files = CurrentPlatform.Files;
        var path = "/tmp/" + new string('x', 300) + "/node.state";
        Assert.Equal(StorageFailure.BadPath, Assert.Throws<StorageFailedException>(() => files.FileExists(path)).Failure);
        Assert.Equal(
            StorageFailure.BadPath, Assert.Throws<StorageFailedException>(() => files.FolderExists(Path.GetDirectoryName(path)!)).Failure);
        Assert.Equal(StorageFailure.BadPath, Assert.Throws<StorageFailedException>(() => files.Open(path, FileOpening.Create)).Failure);
        var error = Assert.Throws<StorageFailedException>(() => new LiveStore(Path.GetDirectoryName(path)!));
        Assert.Equal((StorageFailure.BadPath, 36), (error.Failure, error.Errno));
        Assert.False(files.FileExists("/tmp/" + Guid.NewGuid() + "/node.state"));
        Assert.Equal(
            StorageFailure.Missing,
            Assert.Throws<StorageFailedException>(() => files.Open("/tmp/" + Guid.NewGuid(), FileOpening.Read)).Failure);
    }

    [Fact]
    public void An_unreadable_device_gives_a_typed_error()
    {
        // Nothing is mapped at the start of a process's memory: the kernel answers EIO.
        using var file = CurrentPlatform.Files.Open("/proc/self/mem", FileOpening.Read);
        var error = Assert.Throws<StorageFailedException>(() => file.Read(0, new byte[16]));
        Assert.Equal((StorageFailure.Io, 5, "read"), (error.Failure, error.Errno, error.Operation));
        Assert.False(error.IsTransient);
    }

    [Theory]
    [InlineData(28, StorageFailure.NoSpace, true)]
    [InlineData(122, StorageFailure.NoSpace, true)]
    [InlineData(30, StorageFailure.NotWritable, true)]
    [InlineData(13, StorageFailure.NotWritable, true)]
    [InlineData(1, StorageFailure.NotWritable, true)]
    [InlineData(24, StorageFailure.TooManyFiles, true)]
    [InlineData(23, StorageFailure.TooManyFiles, true)]
    [InlineData(2, StorageFailure.Missing, false)]
    [InlineData(20, StorageFailure.Missing, false)]
    [InlineData(36, StorageFailure.BadPath, false)]
    [InlineData(5, StorageFailure.Io, false)]
    [InlineData(116, StorageFailure.Io, false)]
    public void Error_numbers_map_to_their_failure_kinds(int errno, StorageFailure failure, bool isTransient)
    {
        var error = FileErrors.Of("write", "/some/file", errno);
        Assert.Equal((failure, errno, isTransient), (error.Failure, error.Errno, error.IsTransient));
        Assert.StartsWith("write /some/file: ", error.Message, StringComparison.Ordinal);
        Assert.False(FileErrors.Of("sync", "/some/file", errno).IsTransient);
        Assert.False(FileErrors.Of("sync folder", "/some", errno).IsTransient);
    }

    [Fact]
    public void Storage_does_not_use_memory_mapped_files()
    {
        var storage = typeof(ShardStore).Assembly;
        Assert.DoesNotContain(storage.GetReferencedAssemblies(), static name => name.Name == "System.IO.MemoryMappedFiles");
        foreach (var type in storage.GetTypes())
        {
            const System.Reflection.BindingFlags All = System.Reflection.BindingFlags.Static | System.Reflection.BindingFlags.Instance
                | System.Reflection.BindingFlags.Public | System.Reflection.BindingFlags.NonPublic;
            foreach (var method in type.GetMethods(All))
            {
                var import = (System.Runtime.InteropServices.DllImportAttribute?)Attribute.GetCustomAttribute(
                    method, typeof(System.Runtime.InteropServices.DllImportAttribute));
                Assert.False(import?.EntryPoint?.StartsWith("mmap", StringComparison.Ordinal) == true, $"{type}.{method.Name}");
            }
        }
    }
}
