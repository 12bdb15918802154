using Cluster.Sqlite.Compaction;
using Cluster.Sqlite.Stores;
using Cluster.Sqlite.Tests.Formats;
using Cluster.Storage.Sqlite;
using Xunit;
using static Cluster.Sqlite.Tests.PageHistory;

namespace Cluster.Sqlite.Tests;

public sealed class BackupPageTests : IDisposable
{
    private readonly ReplicaFolder _replica = new();

    public void Dispose() => _replica.Dispose();

    [Fact]
    public async Task Every_state_has_its_pages_through_growth_shrinking_compaction_and_a_new_page_size()
    {
        var (history, random) = (new PageHistory(1), new Random(1));
        for (int id = 1; id <= 10; id++)
        {
            history.PageSize = id < 6 ? 512 : 1024;
            await PutAsync(_replica.Store, history.Next(random.Next(1, 900)));
            if (id % 4 == 0) await new ReplicaCompactor(_replica.Store).CompactAsync(1);
        }

        for (ulong id = 1; id <= 10; id++)
        {
            SqliteBackupOptions options = id % 2 == 0 ? new() { TxId = new(id) } : new() { Timestamp = Second(id + 0.5) };
            using var backup = await SqliteBackup.OpenAsync(_replica.Store, options);
            Assert.Equal(history.At(new(id)), ReadAll(backup));
        }
    }

    [Theory]
    [InlineData("ltx-v3-block")]
    [InlineData("replica-v1")]
    public async Task A_golden_replica_has_the_pages_of_its_restore(string name)
    {
        var keys = new ReplicaKeys([], [File.ReadAllText(Fixtures.PathOf("age-cli/identity.txt"))]);
        var store = new FolderReplicaStore(Fixtures.PathOf($"{name}/replica"), keys);
        using var backup = await SqliteBackup.OpenAsync(store);
        Assert.Equal(await _replica.RestoreAsync(store: store), ReadAll(backup));
    }

    [Fact]
    public async Task A_long_uneven_index_is_searched_without_fetching_it()
    {
        uint[] pages = [.. Enumerable.Range(1, 30_000).Select(i => (uint)((2 * i) + (i * i / 1000)))];
        var file = await PutAsync(_replica.Store, new RawLtx(Header(2, 1_000_000), pages).ToBytes());
        using var reader = await LtxFileReader.OpenAsync(_replica.Store, file);
        Assert.Equal(Header(2, 1_000_000), reader.Header);
        Assert.Equal(new byte[512], await reader.ReadPageAsync(pages[20_000]));
        Assert.InRange(reader.FetchedBytes, 1, 70_000);
        foreach (uint absent in (uint[])[1, pages[77] + 1, 999_999, uint.MaxValue]) Assert.Null(await reader.ReadPageAsync(absent));
        Assert.Equal(pages, (await reader.ReadIndexAsync()).Select(entry => entry.Number));
        Assert.Equal(pages, pages.Select(page => reader.Find(page, default).Entry.Number));
        Assert.Equal(pages, pages.Select(page => reader.Find(page - 1, default).Next));
    }

    [Theory]
    [InlineData(LtxPageEncoding.Frame)]
    [InlineData(LtxPageEncoding.Block)]
    public async Task A_flipped_bit_gives_the_right_page_or_an_error(LtxPageEncoding encoding)
    {
        const int Size = 16384, Pages = 16;
        var (random, database, delta) = (new Random(1), new byte[Pages * Size], new MemoryStream());
        await PutAsync(_replica.Store, LtxFormatTests.Encode(Header(1, Pages, Size), database));
        using var encoder = new LtxEncoder(delta, Header(2, Pages, Size), encoding);
        for (int number = 2; number < Pages; number += 4)
        {
            random.NextBytes(database.AsSpan((number - 1) * Size, Size));
            encoder.WritePage((uint)number, database.AsSpan((number - 1) * Size, Size));
        }

        encoder.Finish();
        var (length, errors, page) = ((int)delta.Length, 0, new byte[Size]);
        foreach (int at in Enumerable.Range(8, 8).Concat(Enumerable.Range(100, 20)).Concat(Enumerable.Range(length - 70, 55)))
        {
            byte[] damaged = delta.ToArray();
            damaged[at] ^= 1;
            File.WriteAllBytes(_replica.PathOf(0, 2, 2), damaged);
            var error = await Record.ExceptionAsync(async () =>
            {
                using var backup = await SqliteBackup.OpenAsync(_replica.Store);
                using var state = backup.Pin();
                for (int offset = 0; offset < database.Length; offset += Size)
                    Assert.True(state.Read(offset, page, default) && page.SequenceEqual(database.AsSpan(offset, Size)), $"byte {at}");
            });
            Assert.True(error is null or SqliteRestoreException { Problem: SqliteRestoreProblem.Damaged }, error?.ToString());
            errors += error is null ? 0 : 1;
        }

        Assert.InRange(errors, 60, 83);
    }

    [Fact]
    public async Task A_damaged_file_is_bypassed_through_another_level()
    {
        var history = await WriteAsync(seed: 1);
        await new ReplicaCompactor(_replica.Store).CompactAsync(1);
        byte[] bytes = File.ReadAllBytes(_replica.PathOf(1, 1, 3));
        bytes.AsSpan(bytes.Length / 2, 600).Clear();
        File.WriteAllBytes(_replica.PathOf(1, 1, 3), bytes);
        List<string> warnings = [];
        using var backup = await SqliteBackup.OpenAsync(_replica.Store, new() { Warning = warnings.Add });
        Assert.Equal(history.Latest, ReadAll(backup));
        Assert.Contains("level 1", Assert.Single(warnings));
    }

    [Fact]
    public async Task After_compaction_a_retained_state_stays_readable_and_another_fails()
    {
        var (history, store) = (await WriteAsync(seed: 1), new MeteredStore(_replica.Store));
        using var retained = await SqliteBackup.OpenAsync(store, new() { AllowUncheckedPages = true });
        using var merged = await SqliteBackup.OpenAsync(store, new() { AllowUncheckedPages = true, TxId = new(2) });
        await new ReplicaCompactor(store).CompactAsync(1);
        await new ReplicaCompactor(store).ExpireLevel0Async(DateTimeOffset.MaxValue);
        byte[][] pages = await Task.WhenAll(Enumerable.Range(992, 9).Select(number => retained.ReadPageAsync((uint)number)));
        Assert.Equal(history.Latest[^(9 * 512)..], pages.SelectMany(page => page));
        Assert.Equal(history.Latest, ReadAll(retained));
        Assert.Equal(SqliteRestoreProblem.NotAvailable, Assert.Throws<SqliteRestoreException>(() => ReadAll(merged)).Problem);
    }

    [Fact]
    public async Task Another_history_with_the_same_TXID_is_not_mixed_in()
    {
        await WriteAsync(seed: 1);
        using var backup = await SqliteBackup.OpenAsync(new MeteredStore(_replica.Store), new() { AllowUncheckedPages = true });
        await _replica.Store.DeleteAsync(await _replica.Store.ListAllAsync());
        var header = Header(3, 1000) with { MinTxId = TxId.First, Timestamp = Second(99) };
        await PutAsync(_replica.Store, LtxFormatTests.Encode(header, new byte[1000 * 512]), level: 1);
        Assert.Equal(SqliteRestoreProblem.NotAvailable, Assert.Throws<SqliteRestoreException>(() => ReadAll(backup)).Problem);
    }

    private static byte[] ReadAll(SqliteBackup backup)
    {
        byte[] database = new byte[backup.PageCount * backup.PageSize];
        using var state = backup.Pin();
        Assert.True(state.Read(0, database, default));
        return database;
    }

    private async Task<PageHistory> WriteAsync(int seed)
    {
        var history = new PageHistory(seed);
        for (int i = 0; i < 3; i++) await PutAsync(_replica.Store, history.Next(1000));
        return history;
    }
}
