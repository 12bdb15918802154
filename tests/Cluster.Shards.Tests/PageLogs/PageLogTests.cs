using System.Text;
using Cluster.Server.Tests.Support;
using Cluster.Shards.PageLogs;
using Xunit;

namespace Cluster.Shards.Tests.PageLogs;

public sealed class PageLogTests : IAsyncLifetime, IAsyncDisposable
{
    private const int ThreeParts = 2 * PageLogEntry.PartBytes + 1;

    private readonly LiveShards _shards = new(1);
    private readonly ObservedKeys _keys;
    private readonly PageLog _log;

    public PageLogTests()
    {
        _keys = new ObservedKeys(_shards.Backend.Router);
        _log = new PageLog(_keys, "test/a");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public ValueTask DisposeAsync() => _shards.DisposeAsync();

    [Theory]
    [InlineData(1, 1)]
    [InlineData(PageLogEntry.PartBytes, 1)]
    [InlineData(ThreeParts, 3)]
    public async Task An_entry_takes_one_record_per_part_and_appears_with_the_last(int bytes, int records)
    {
        using var writer = await AcquireAsync();
        _keys.OnWrite = async send =>
        {
            Assert.Empty(await _log.ListAsync(0, 0, default));
            return await send();
        };
        int before = CountKeyRecords();
        await AppendAsync(writer, 1, bytes);
        Assert.Equal(records, CountKeyRecords() - before);
        await AssertEntriesAsync(1, 1);
    }

    [Fact]
    public async Task A_deposed_writer_changes_nothing()
    {
        using var deposed = await AcquireAsync();
        await AppendAsync(deposed, 1);
        using var current = await AcquireAsync();
        int before = CountKeyRecords();
        await AssertLostAsync(AppendAsync(deposed, 2));
        await AssertLostAsync(deposed.TrimAsync(0, 1));
        await AssertLostAsync(deposed.ReleaseAsync());
        Assert.Null(await PageLogWriter.TryAcquireAsync(_log, Guid.NewGuid(), deposed.Head.Generation, default));
        Assert.Equal(before, CountKeyRecords());
        await AppendAsync(current, 2);
        await AssertEntriesAsync(1, 2);
    }

    [Fact]
    public async Task Only_one_of_two_attempts_of_a_node_gets_a_generation()
    {
        var node = Guid.NewGuid();
        _keys.OnWrite = async send =>
        {
            _keys.OnWrite = null;
            using var first = await PageLogWriter.TryAcquireAsync(_log, node, 0, default);
            Assert.NotNull(first);
            return await send();
        };
        Assert.Null(await PageLogWriter.TryAcquireAsync(_log, node, 0, default));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_takeover_between_two_parts_leaves_no_part_behind(int partsStored)
    {
        using var writer = await AcquireAsync();
        _keys.OnWrite = async send =>
        {
            if (partsStored-- == 0) (await AcquireAsync()).Dispose();
            return await send();
        };
        await AssertLostAsync(AppendAsync(writer, 1, ThreeParts));
        Assert.Equal(0, (await _log.ReadHeadAsync(default)).Position);
        Assert.Equal(1, await _keys.CountStoredAsync());
    }

    [Fact]
    public async Task The_next_append_removes_the_parts_of_one_that_failed()
    {
        using var writer = await AcquireAsync();
        var entry = new PageLogEntry(0, 1, 1, ThreeParts, DateTimeOffset.UnixEpoch);
        await Assert.ThrowsAsync<EndOfStreamException>(
            () => writer.AppendAsync(entry, new MemoryStream(new byte[ThreeParts - 1]), default));
        await AppendAsync(writer, 1);
        await AssertEntriesAsync(1, 1);
        Assert.Equal(3, await _keys.CountStoredAsync());
    }

    [Fact]
    public async Task Lost_repeated_and_late_writes_take_effect_exactly_once()
    {
        var random = new Random(1);
        var sent = new List<Func<Task<WatchedValue>>>();
        _keys.OnWrite = async send =>
        {
            if (sent.Count > 0) await sent[Math.Max(0, sent.Count - 1 - random.Next(4))]();
            sent.Add(send);
            int fate = random.Next(5);
            var reply = fate == 0 ? default : await send();
            return fate < 2 ? throw new PageLogException(PageLogProblem.Unavailable, "no reply") : reply;
        };
        using var writer = await AcquireAsync();
        for (int number = 1; number <= 40; number++)
        {
            await AppendAsync(writer, number);
            await writer.TrimAsync(0, number - 5);
        }

        await AssertEntriesAsync(36, 40);
        Assert.Equal(1 + 2 * 5, await _keys.CountStoredAsync());
    }

    [Fact]
    public async Task A_long_level_is_listed_trimmed_and_cleared()
    {
        using var writer = await AcquireAsync();
        for (int number = 1; number <= 300; number++) await AppendAsync(writer, number);
        await Assert.ThrowsAsync<ArgumentException>(() => AppendAsync(writer, 302));
        await AssertEntriesAsync(1, 300);
        Assert.Equal([299, 300], (await _log.ListAsync(0, 298, default)).Select(entry => entry.Last));
        await writer.TrimAsync(0, 290);
        await AssertEntriesAsync(291, 300);
        Assert.Equal(
            PageLogProblem.NotFound, (await Assert.ThrowsAsync<PageLogException>(() => _log.ReadPartAsync(0, 290, 0, default))).Problem);
        await writer.ClearAsync();
        Assert.Equal((0, 0, 1), (writer.Head.Position, writer.Head.Bytes, await _keys.CountStoredAsync()));
    }

    [Fact]
    public async Task Clients_cannot_see_count_or_destroy_a_page_log()
    {
        await using var client = _shards.Connect();
        string emptyScan = await client.CallAsync("SCAN", "0");
        using var writer = await AcquireAsync();
        await AppendAsync(writer, 1);
        Assert.Equal(emptyScan, await client.CallAsync("SCAN", "0"));
        await client.CallAsync("SET", "a", "1");
        Assert.Equal(":1", await client.CallAsync("DBSIZE"));
        string head = Encoding.Latin1.GetString(PageLogFormat.HeadKey(_log.Name));
        string[][] commands = [["GET", head], ["DEL", "a", head], ["MSET", "a", "1", head, "2"], ["EXPIRE", head, "0"], ["WATCH", head]];
        foreach (string[] command in commands) Assert.Contains("reserved prefix", await client.CallAsync(command));
        Assert.Equal("+OK", await client.CallAsync("MSET", "a", head));
        await client.CallAsync("MULTI");
        Assert.Contains("reserved prefix", await client.CallAsync("DEL", head));
        Assert.StartsWith("-EXECABORT", await client.CallAsync("EXEC"));
        Assert.Equal("+OK", await client.CallAsync("FLUSHALL"));
        await AppendAsync(writer, 2);
        await AssertEntriesAsync(1, 2);
        Assert.Equal(":0", await client.CallAsync("DBSIZE"));
    }

    [Fact]
    public async Task Change_feeds_omit_a_page_log()
    {
        await using var client = _shards.Connect();
        using var writer = await AcquireAsync();
        await client.CallAsync("SET", "a", "1");
        await AppendAsync(writer, 1);
        Assert.Equal(["set 0:a 1"], FedChanges.Of(_shards.StoreOf(0)));
    }

    private static byte[] ContentOf(long number, long bytes)
    {
        byte[] content = new byte[bytes];
        new Random((int)number).NextBytes(content);
        return content;
    }

    private static Task AppendAsync(PageLogWriter writer, long number, int bytes = 100) => writer.AppendAsync(
        new PageLogEntry(0, number, number, bytes, DateTimeOffset.UnixEpoch), new MemoryStream(ContentOf(number, bytes)), default);

    private static async Task AssertLostAsync(Task change) =>
        Assert.Equal(PageLogProblem.LeaseLost, (await Assert.ThrowsAsync<PageLogException>(() => change)).Problem);

    private async Task<PageLogWriter> AcquireAsync() =>
        (await PageLogWriter.TryAcquireAsync(_log, Guid.NewGuid(), (await _log.ReadHeadAsync(default)).Generation, default))!;

    private int CountKeyRecords()
    {
        using var log = _shards.StoreOf(0).ReadCommitted(Lsn.None);
        int count = 0;
        while (log.MoveNext()) count += log.Current.Kind == RecordKind.Keys ? 1 : 0;
        return count;
    }

    private async Task AssertEntriesAsync(int first, int last)
    {
        var entries = await _log.Local.ListAsync(0, 0, default);
        Assert.Equal(Enumerable.Range(first, last - first + 1), entries.Select(entry => (int)entry.Last));
        foreach (var entry in entries)
        {
            var parts = await Task.WhenAll(
                Enumerable.Range(0, entry.Parts).Select(part => _log.ReadPartAsync(0, entry.Last, part, default)));
            Assert.True(ContentOf(entry.Last, entry.Bytes).SequenceEqual(parts.SelectMany(part => part)));
        }
    }
}
