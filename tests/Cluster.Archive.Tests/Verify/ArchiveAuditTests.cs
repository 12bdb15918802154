using System.Runtime.CompilerServices;
using Cluster.Archive.Tests.Support;
using Cluster.Storage.Archive.Stores;
using Cluster.TestSupport;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Archive.Tests.Verify;

public sealed class ArchiveAuditTests
{
    public enum Change
    {
        Deleted,
        Truncated,
        Flipped,
        Frozen,
        Foreign,
    }

    public static TheoryData<Change> Changes => [.. Enum.GetValues<Change>()];

    [Theory, MemberData(nameof(Changes))]
    public async Task The_named_moment_restores_the_model_and_without_a_problem_so_does_the_latest_state(Change change)
    {
        for (var seed = 1; seed <= Math.Max(2, Loops.Of(10)); seed++)
        {
            var (random, store) = (new Random(seed), new FreezingStore());
            using var archive = new RealArchive(store, ArchiveEncoding.Lz4 | ArchiveEncoding.Age, -1, 0, 1);
            var models = new SortedDictionary<long, string>();
            for (var round = 0; round < 5; round++)
            {
                archive.Random(random, 20);
                archive.Tick();
                models[archive.Now] = archive.Model();
                archive.Upload(asTail: round % 2 == 0);
                if (round is 1 or 3)
                    await archive.LayerAsync(random.Next(2));
            }

            archive.Finish();
            var audit = new ArchiveAudit(store, RealArchive.Root, ArchiveBench.Retries, new CheckHistory(TimeProvider.System));
            Assert.Equal((archive.Now, null), await audit.CheckAsync(0, default) is var sound ? (sound.Through, sound.Problem) : default);

            var name = store.Apply(change, random);
            while (!await audit.VerifyAsync([-1, 0, 1], default))
            {
            }

            var found = await audit.CheckAsync(0, default);
            foreach (var superseded in found.Superseded)
                await store.DeleteAsync(RealArchive.Root.Path + superseded, default);
            Assert.True(change != Change.Foreign || (found.Problem, found.Through) == (null, archive.Now));
            if (found.Through is { } moment)
                Assert.True(models[moment] == await RestoreAsync(archive, RestoreRequest.AtTime(moment), "named"), $"seed {seed}: {name}");
            if (found.Problem is null)
                Assert.True(archive.Model() == await RestoreAsync(archive, RestoreRequest.Latest, "latest"), $"seed {seed}: {name}");
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task An_unreadable_side_object_before_the_newest_snapshot_holds_up_no_restore_of_the_latest_state(bool wasWatched)
    {
        var (random, store) = (new Random(1), new FreezingStore());
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0);
        for (var round = 0; round < 3; round++)
        {
            archive.Random(random, 20);
            archive.Tick();
            archive.Upload(asTail: false);
        }

        await archive.LayerAsync(0);
        archive.Finish();
        var audit = new ArchiveAudit(store, RealArchive.Root, ArchiveBench.Retries, new CheckHistory(TimeProvider.System));
        if (wasWatched)
            Assert.Null((await audit.CheckAsync(0, default)).Problem);

        var oldest = await store.ListAsync(RealArchive.Root.Path, default).Select(static item => item.Name)
            .Where(static name => name.Contains("shard-0/0", StringComparison.Ordinal))
            .Where(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side)
            .MinAsync();
        store.Apply(Change.Truncated, random, name => name == oldest);

        Assert.Null((await audit.CheckAsync(0, default)).Problem);
        Assert.Equal(archive.Model(), await RestoreAsync(archive, RestoreRequest.Latest, "latest"));
    }

    /// <summary>No lease names the end, so only the object's name tells whether it had the newest records.</summary>
    [Theory]
    [InlineData("shard-0/snapshots/", false, true), InlineData("tails/", false, true)]
    [InlineData("shard-0/0", true, false), InlineData("tails/", true, false)]
    public async Task An_unreadable_side_object_is_a_problem_only_if_it_may_have_the_newest_records(string folder, bool isLast, bool isWell)
    {
        var (random, store) = (new Random(1), new FreezingStore());
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0);
        archive.Random(random, 20);
        archive.Upload(asTail: true);
        archive.Idle(30);
        archive.Upload(asTail: false);
        await archive.LayerAsync(0);
        archive.Finish();
        archive.Random(random, 20);
        archive.Tick();
        archive.Upload(asTail: folder == "tails/");
        var sides = await store.ListAsync(RealArchive.Root.Path + folder, default).Select(static item => item.Name)
            .Where(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side).ToListAsync();
        store.Apply(Change.Truncated, random, name => name == sides[isLast ? ^1 : 0]);

        var found = await new ArchiveAudit(store, RealArchive.Root, ArchiveBench.Retries, new(TimeProvider.System)).CheckAsync(0, default);
        Assert.True(isWell == found.Problem is null, found.Problem);
    }

    [Theory, InlineData(0), InlineData(1), InlineData(2)]
    public async Task A_damaged_tail_with_the_only_copy_of_its_records_is_not_superseded(int tail)
    {
        var (random, store) = (new Random(1), new FreezingStore());
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0);
        for (var round = 0; round < 3; round++)
        {
            archive.Random(random, 20);
            archive.Tick();
            archive.Upload(asTail: true);
        }

        archive.Finish();
        var sides = await store.ListAsync(RealArchive.Root.Path + "tails/", default).Select(static item => item.Name)
            .Where(static name => ArchiveNames.KindOf(name) == ArchiveNameKind.Side).ToListAsync();
        store.Apply(Change.Truncated, random, name => name == sides[tail]);

        var found = await new ArchiveAudit(store, RealArchive.Root, ArchiveBench.Retries, new(TimeProvider.System)).CheckAsync(0, default);
        Assert.Equal((1, 0), (found.DamagedTails, found.Superseded.Count));
    }

    [Fact]
    public async Task A_check_downloads_no_content_and_no_side_object_twice()
    {
        var store = new MemoryObjectStore();
        using var archive = new RealArchive(store, ArchiveEncoding.Lz4, -1, 0);
        archive.Random(new Random(1), 20);
        archive.Tick();
        archive.Upload(asTail: false);
        archive.Finish();
        List<ArchiveNameKind> opened = [];
        store.Fault = (operation, name) =>
        {
            lock (opened)
                opened.AddRange(operation == "open" ? [ArchiveNames.KindOf(name)] : []);
            return default;
        };
        var audit = new ArchiveAudit(store, RealArchive.Root, ArchiveBench.Retries, new CheckHistory(TimeProvider.System));
        await audit.CheckAsync(0, default);
        await audit.CheckAsync(0, default);
        Assert.Equal("Side Side Lease Lease Info", string.Join(' ', opened.Order()));
    }

    [Theory, InlineData(Change.Deleted), InlineData(Change.Truncated), InlineData(Change.Flipped), InlineData(Change.Frozen)]
    public async Task A_leader_replaces_a_spoiled_snapshot_by_one_that_shares_no_spoiled_part(Change change)
    {
        var store = new FreezingStore();
        using var shard = new ReplicatedShard(1);
        await using var bench = new UploadBench { Encrypt = true, Layers = true, Remote = store };
        shard.Write(50);
        var archiver = await bench.StartAsync(0);
        await bench.CatchUpAsync(archiver, shard);
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
        var spoiled = store.Apply(change, new Random(1), static name => name.Contains(".snap", StringComparison.Ordinal));

        await archiver.VerifyContentsAsync([0], default);
        await archiver.CheckArchivedAsync(default);
        Assert.True(archiver.Describe().Single().IsSpoiled);
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
        Assert.False(archiver.Describe().Single().IsSpoiled);

        shard.Write(1);
        await archiver.UploadSnapshotAsync(0, shard.Store.BeginSnapshot(), default);
        Assert.True(await archiver.VerifyContentsAsync([0], default), spoiled);
        await archiver.CheckArchivedAsync(default);
        Assert.Empty(archiver.LastCheck!.Spoiled);
    }

    private static async Task<string> RestoreAsync(RealArchive archive, RestoreRequest request, string name) =>
        archive.Restored(await ArchiveRestore.RunAsync(archive.Options(name), request), name);

    /// <summary>It lists a frozen object with its class and refuses to send it, as S3 does.</summary>
    private sealed class FreezingStore : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();
        private string? _frozen;

        public string Address => _inner.Address;

        public StoreProtections Protections => _inner.Protections;

        /// <summary>Changes one object, and returns its name. Small objects are not frozen, as under the rules of most stores.</summary>
        public string Apply(Change change, Random random, Func<string, bool>? fits = null)
        {
            var names = _inner.Objects.Keys.Where(fits ?? (name => change != Change.Frozen || IsContent(name)))
                .OrderBy(static name => name[..Math.Min(name.Length, 84)], StringComparer.Ordinal).ToList();
            var name = names[random.Next(names.Count)];
            byte[] bytes = [.. _inner.Objects[name]];
            bytes[random.Next(bytes.Length)] ^= 1;
            if (change == Change.Frozen)
                _frozen = name;
            else if (change == Change.Foreign)
                _inner.Place(RealArchive.Root.Path + "cluster-notes.txt", bytes);
            else
                _inner.Place(name, change switch { Change.Deleted => null, Change.Truncated => bytes[1..], _ => bytes });
            return name;

            static bool IsContent(string name) => ArchiveNames.KindOf(name) == ArchiveNameKind.Data;
        }

        public Task<PutResult> PutAsync(string name, ObjectContent content, PutCondition condition, CancellationToken cancellation) =>
            _inner.PutAsync(name, content, condition, cancellation);

        public Task<ObjectDownload> OpenAsync(string name, long offset, CancellationToken cancellation) => name == _frozen
            ? throw new ObjectStoreException(ObjectStoreProblem.Denied, "open", name, "InvalidObjectState")
            : _inner.OpenAsync(name, offset, cancellation);

        public Task<StoredObject?> FindAsync(string name, CancellationToken cancellation) => _inner.FindAsync(name, cancellation);

        public async IAsyncEnumerable<StoredObject> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken cancellation)
        {
            await foreach (var item in _inner.ListAsync(prefix, cancellation))
                yield return item with { IsCold = item.Name == _frozen };
        }

        public Task DeleteAsync(string name, CancellationToken cancellation) => _inner.DeleteAsync(name, cancellation);

        public ValueTask DisposeAsync() => _inner.DisposeAsync();
    }
}
