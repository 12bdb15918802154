using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport;
using Cluster.TestSupport.ObjectStores;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.ObjectStores.Tests.Stores;

public sealed class MemoryStoreTests : ObjectStoreConformance
{
    [Fact]
    public Task The_memory_store_conforms() => AllAsync(new MemoryObjectStore());

    [Fact]
    public Task A_store_without_conditional_replacement_or_creation_conforms() =>
        AllAsync(new MemoryObjectStore { Protections = StoreProtections.All with { Creates = false, Replaces = false } });

    /// <summary>Every third call goes wrong, each time in another way.</summary>
    [Fact]
    public Task The_retrying_store_hides_transient_faults()
    {
        var store = new MemoryObjectStore();
        var calls = 0;
        store.Fault = (operation, _) => (++calls % 3, calls / 3 % 4) switch
        {
            (0, 0) => StoreFault.Error,
            (0, 1) => StoreFault.LostAnswer,
            (0, 2) => operation == "open" ? StoreFault.Error : StoreFault.Hangs,
            (0, _) => operation is "list" ? StoreFault.Truncated : StoreFault.Error,
            _ => StoreFault.None,
        };
        return AllAsync(new RetryingObjectStore(store, new RetryPolicy
        {
            Attempts = 12, Delay = TimeSpan.FromMilliseconds(1), DelayMax = TimeSpan.FromMilliseconds(2),
            AttemptTimeout = TimeSpan.FromMilliseconds(40), UploadBytesPerSecondMin = 1 << 20,
        }));
    }
}

public sealed class FolderStoreTests : ObjectStoreConformance, IDisposable
{
    private readonly string _root = Path.Combine(Path.GetTempPath(), $"cluster-archive-{Guid.NewGuid():N}");

    public void Dispose()
    {
        if (Directory.Exists(_root))
            Directory.Delete(_root, recursive: true);
    }

    [Fact]
    public async Task The_folder_store_conforms_and_leaves_no_temporary_files()
    {
        await AllAsync(FolderObjectStore.Open(_root));
        Assert.Empty(Directory.EnumerateFiles(Path.Combine(_root, ".tmp")));
    }

    [Fact]
    public async Task Temporary_files_are_not_listed_and_old_ones_are_deleted()
    {
        FolderObjectStore.Open(_root);
        var left = Path.Combine(_root, ".tmp", "left");
        var recent = Path.Combine(_root, ".tmp", "recent");
        File.WriteAllText(left, "half");
        File.WriteAllText(recent, "half");
        File.SetLastWriteTimeUtc(left, DateTime.UtcNow.AddDays(-2));
        var store = FolderObjectStore.Open(_root);
        await foreach (var item in store.ListAsync(""))
            Assert.Fail(item.Name);
        Assert.False(File.Exists(left));
        Assert.True(File.Exists(recent));
    }

    /// <summary>A running cluster deletes tails while its archive is listed.</summary>
    [Fact, Trait("Tier", "2")]
    public async Task A_listing_tolerates_concurrent_deletions()
    {
        const int Objects = 5_000;
        var store = FolderObjectStore.Open(_root);
        var folder = Directory.CreateDirectory(Path.Combine(_root, "tails")).FullName;
        for (var i = 0; i < Objects; i++)
            File.WriteAllText(Path.Combine(folder, $"{i:D5}"), "tail");

        // Delete in reverse listing order, so that the two meet.
        var paths = new DirectoryInfo(folder).EnumerateFiles().Select(static file => file.FullName).Reverse().ToList();
        var deleting = Task.Run(() => paths.ForEach(File.Delete));
        do
        {
            await foreach (var item in store.ListAsync("tails/"))
                Assert.Equal(4, item.Bytes);
        }
        while (!deleting.IsCompleted);
        await deleting;
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task An_upload_in_flight_does_not_recreate_a_folder_that_has_gone()
    {
        var mount = Directory.CreateDirectory(Path.Combine(_root, "mount")).FullName;
        var store = FolderObjectStore.Open(Path.Combine(mount, "archive"));
        var (pipe, bytes) = (Path.Combine(_root, "pipe"), new byte[2 << 20]);
        Tool.Run("mkfifo", [], pipe);
        var content = ObjectContent.FromFile(pipe, bytes.Length, ObjectContent.FromBytes(bytes).Sha256);
        var put = store.PutAsync("tails/a", content, PutCondition.None);
        using (var source = new FileStream(pipe, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            // The pipe holds less than this, so the upload has begun. It cannot end before the pipe is closed.
            await source.WriteAsync(bytes);
            Directory.Move(mount, mount + "-gone");
        }

        Assert.Equal(ObjectStoreProblem.NotFound, (await Assert.ThrowsAsync<ObjectStoreException>(() => put)).Problem);
        Assert.False(Directory.Exists(mount));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_listing_fails_while_the_folder_is_unmounted_and_is_whole_afterwards(bool leavesMountPoint)
    {
        var folder = Path.Combine(Directory.CreateDirectory(_root).FullName, "archive");
        var store = FolderObjectStore.Open(folder);
        await store.PutAsync("tails/a", ObjectContent.FromBytes([1]), PutCondition.None);
        Directory.Move(folder, folder + "-gone");
        if (leavesMountPoint)
            Directory.CreateDirectory(folder);

        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => store.ListAsync("tails/").ToListAsync().AsTask());
        Assert.Contains("is it mounted?", error.Message, StringComparison.Ordinal);

        if (leavesMountPoint)
            Directory.Delete(folder);
        Directory.Move(folder + "-gone", folder);
        Assert.Equal("tails/a", Assert.Single(await store.ListAsync("tails/").ToListAsync()).Name);
    }

    [Fact]
    public void A_missing_parent_folder_is_reported_as_not_found() =>
        Assert.Equal(
            ObjectStoreProblem.NotFound, Assert.Throws<ObjectStoreException>(() => FolderObjectStore.Open("/nowhere/at/all")).Problem);
}

public sealed class RetryTests
{
    private static readonly RetryPolicy Policy = new() { Attempts = 4, Delay = TimeSpan.FromMilliseconds(1) };

    [Fact]
    public async Task A_put_recognizes_its_own_object_after_a_lost_response()
    {
        var store = new MemoryObjectStore();
        var retrying = new RetryingObjectStore(store, Policy);
        Once(store, "put", StoreFault.LostAnswer);
        var put = await retrying.PutAsync("a", ObjectContent.FromBytes([1, 2]), PutCondition.IfAbsent);
        Assert.True(put.Written);
        Assert.NotNull(put.Tag);

        // An object from another writer is not mistaken for this one.
        Once(store, "put", StoreFault.LostAnswer);
        Assert.False((await retrying.PutAsync("a", ObjectContent.FromBytes([3, 4]), PutCondition.IfAbsent)).Written);

        Once(store, "put", StoreFault.LostAnswer);
        Assert.True((await retrying.PutAsync("a", ObjectContent.FromBytes([5]), PutCondition.IfTag(put.Tag!))).Written);
        Assert.Equal([5], store.Objects["a"]);
    }

    [Fact]
    public async Task An_unresponsive_store_fails_as_unavailable()
    {
        var store = new MemoryObjectStore { Fault = static (_, _) => StoreFault.Hangs };
        var impatient = new RetryingObjectStore(store, Policy with { AttemptTimeout = TimeSpan.FromMilliseconds(60) });
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => impatient.FindAsync("a"));
        Assert.Equal(ObjectStoreProblem.Unavailable, error.Problem);
    }

    [Theory]
    [InlineData(StoreFault.Full, ObjectStoreProblem.Full)]
    [InlineData(StoreFault.Denied, ObjectStoreProblem.Denied)]
    public async Task A_permanent_error_is_not_retried(StoreFault fault, ObjectStoreProblem problem)
    {
        var store = new MemoryObjectStore { Fault = (_, _) => fault };
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() =>
            new RetryingObjectStore(store, Policy).PutAsync("a", ObjectContent.FromBytes([1]), PutCondition.None));
        Assert.Equal((problem, 1), (error.Problem, store.Calls));
    }

    [Fact]
    public async Task An_interrupted_download_resumes_where_it_stopped()
    {
        var store = new MemoryObjectStore();
        var bytes = ArchiveSamples.Bytes(new Random(3), 100_000);
        store.Place("a", bytes);

        // Each attempt delivers half of the rest, so there are more attempts than the policy allows without progress.
        var opened = 0;
        store.Fault = (operation, _) => operation == "open" && ++opened < 12 ? StoreFault.Truncated : StoreFault.None;
        Assert.Equal(bytes, await ObjectTransfer.ReadAsync(store, "a", 1 << 20, Policy));
        Assert.True(opened > Policy.Attempts);

        store.Fault = null;
        Once(store, "open", StoreFault.Truncated);
        Assert.Equal(bytes, await ObjectTransfer.ReadAsync(store, "a", 1 << 20, Policy));
        await Assert.ThrowsAsync<ObjectStoreException>(() => ObjectTransfer.ReadAsync(store, "a", 99_999, Policy));
    }

    [Fact]
    public async Task A_download_fails_if_the_object_is_replaced_meanwhile()
    {
        var store = new MemoryObjectStore();
        store.Place("a", new byte[1000]);
        var opened = 0;
        store.Fault = (operation, name) =>
        {
            if (operation != "open" || opened++ > 0)
                return StoreFault.None;
            return StoreFault.Truncated;
        };
        var target = new ReplacingStream(() => store.Place("a", [.. Enumerable.Repeat((byte)9, 1000)]));
        var error = await Assert.ThrowsAsync<ObjectStoreException>(() => ObjectTransfer.CopyAsync(store, "a", target, null, 5000, Policy));
        Assert.Equal(ObjectStoreProblem.Invalid, error.Problem);
    }

    private static void Once(MemoryObjectStore store, string operation, StoreFault fault) => store.Fault = (called, _) =>
    {
        if (called != operation)
            return StoreFault.None;
        store.Fault = null;
        return fault;
    };

    private sealed class ReplacingStream(Action first) : MemoryStream
    {
        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            first();
            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
