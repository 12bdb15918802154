using Cluster.Server.Sqlite;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Cluster.TestSupport;
using Xunit;
using static Cluster.Server.Tests.Sqlite.TestDatabase;

namespace Cluster.Server.Tests.Sqlite;

public sealed class KeptCopiesTests : IAsyncLifetime, IAsyncDisposable
{
    private const string Values = "SELECT group_concat(v) FROM t";

    private readonly LiveShards _shards = new(1);
    private readonly TemporaryFolder _folder = new();

    private string Root => Path.Combine(_folder.Path, "app");

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _shards.DisposeAsync();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task After_a_clean_stop_a_node_needs_only_the_later_syncs(bool wasWriter)
    {
        var log = LogOf("app");
        await using var other = new TestDatabase(log, reachesOthers: true);
        await using (var first = new TestDatabase(log, reachesOthers: true, root: Root))
        {
            long? position = await WriteAsync(await (wasWriter ? first : other).TakeOverAsync(), "1000");
            await first.QueryReplicaAsync(position, Values);
            await first.UntilAsync(() => wasWriter || first.Database.StandbyPosition >= position);
        }

        // Without the earlier syncs, no copy can be rebuilt.
        long kept = KeptCopies.Read(Path.Combine(Root, "work", "kept.json"))!.Position;
        await WriteAsync(await other.TakeOverAsync(), "2000");
        foreach (var entry in (await log.ListAsync(0, 0, default)).Where(entry => entry.Last <= kept))
            await log.Keys.SetAsync(Cluster.Shards.PageLogs.PageLogFormat.PartKey(log.Name, 0, entry.Last, 0), [0]);
        await using var second = new TestDatabase(log, reachesOthers: true, root: Root);
        var writer = await second.TakeOverAsync();
        Assert.Equal(("1000,2000", "1000,2000"), (Run(writer.Path, Values), await second.QueryReplicaAsync(writer.Head.Position, Values)));
    }

    [Theory]
    [InlineData("a flipped bit", "1000")]
    [InlineData("a torn note", "1000")]
    [InlineData("another history", "3000")]
    public async Task Copies_are_rebuilt_after(string cause, string expected)
    {
        var log = LogOf("app");
        await using (var first = new TestDatabase(log, root: Root))
            await first.QueryReplicaAsync(await WriteAsync(await first.TakeOverAsync(), "1000"), Values);
        string note = Path.Combine(Root, "work", "kept.json"), replica = Path.Combine(Root, "replica.db");
        Assert.True(File.Exists(note));
        if (cause == "a flipped bit")
        {
            new FileInfo(replica).IsReadOnly = false;
            using var file = File.OpenHandle(replica, FileMode.Open, FileAccess.Write);
            RandomAccess.Write(file, "1"u8, 8192 - 1);
        }
        else if (cause == "a torn note")
        {
            File.WriteAllText(note, File.ReadAllText(note)[..20]);
        }
        else
        {
            log = LogOf("recovered");
            await using var other = new TestDatabase(log);
            Assert.Equal(KeptCopies.Read(note)!.Position, await WriteAsync(await other.TakeOverAsync(), "3000"));
        }

        await using var second = new TestDatabase(log, root: Root);
        var writer = await second.TakeOverAsync();
        Assert.Equal((expected, expected), (Run(writer.Path, Values), await second.QueryReplicaAsync(writer.Head.Position, Values)));
    }

    [Fact]
    public void The_golden_note_is_read() => Assert.Equal(
        new KeptCopies(0, 26, 1_769_850_900_000, ulong.MaxValue - 1),
        KeptCopies.Read(Repository.Path("tests", "fixtures", "sqlite", "kept-v1", "kept.json")));

    private static Task<long?> WriteAsync(DatabaseWriter writer, string value)
    {
        Run(writer.Path, "CREATE TABLE IF NOT EXISTS t(v)", $"INSERT INTO t VALUES('{value}')");
        return writer.SyncAsync();
    }

    private PageLog LogOf(string name) => DatabaseContext.LogOf(_shards.Backend.Router, name);
}
