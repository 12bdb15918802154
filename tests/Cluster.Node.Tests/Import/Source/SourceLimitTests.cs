using System.Diagnostics;
using System.Text.RegularExpressions;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Import.Source;

/// <summary>Imports from a real server that is short of memory, or that charges for commands.</summary>
[Trait("Tier", "2"), Trait("Needs", "valkey")]
public sealed class SourceLimitTests(RunningNode node) : MoveFixture(node)
{
    [Theory]
    [InlineData("-psync", 30_000, 600), InlineData("-psync", 1_000_000, 20), InlineData("-psync -memory", 30_000, 600)]
    public async Task No_mode_of_a_scan_makes_a_nearly_full_source_evict(string rights, int bytes, int count)
    {
        using var source = await StartCacheAsync();
        string url = await UserAsync(source, rights);
        await source.RunAsync(Enumerable.Range(0, 100).Select(i => $"SET session:{i} small"));
        await source.RunAsync(Enumerable.Range(0, count).Select(i => $"SETRANGE page:{i} {bytes} x"));
        await source.RunAsync($"CONFIG SET maxmemory {await InfoAsync(source, "used_memory") + 2 * bytes + (1 << 20)}");

        await ImportAsync(0, $"found {100 + count} keys", url, "--dry-run");
        await ImportAsync(0, "clients can switch now", url);
        await ImportAsync(0, $"compared {100 + count} keys: no differences", url, "--verify");
        Assert.Equal(0, await InfoAsync(source, "evicted_keys"));
    }

    [Theory]
    [InlineData("-psync", 1, "the source has evicted"), InlineData("-config", 1, "the source has evicted")]
    [InlineData("-psync", 0, "clients can switch now", "--partial")]
    public async Task An_import_during_which_the_source_evicts_succeeds_only_with_partial(
        string rights, int code, string text, params string[] flags)
    {
        using var source = await StartCacheAsync();
        string url = await UserAsync(source, rights);
        await source.RunAsync("SET first 1");

        // The pause holds the import between its first and its last look at the source.
        await RunAsync("CLIENT PAUSE 60000 WRITE");
        var importing = ImportAsync(code, text, [url, .. flags]);
        await Poll.UntilAsync("the importer has seen the source", async () =>
            Regex.IsMatch((await source.RunAsync("CLIENT LIST"))[0].Text, "cmd=info user=mover") ? null : "not yet");
        await source.RunAsync("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", "SET second 2");
        await RunAsync("CLIENT UNPAUSE");
        await importing;
        Assert.Equal(1, await InfoAsync(source, "evicted_keys"));
    }

    [Fact]
    public async Task A_resumed_move_knows_of_evictions_before_its_own_start()
    {
        using var source = await StartCacheAsync();
        await source.RunAsync("SET first 1");
        var following = ImportAsync(1, "another import has taken over", source.Url, "--scan", "--follow");
        await Poll.UntilAsync("the key arrives", async () => following.IsCompleted || await RunAsync("GET first") == "1" ? null : "no");
        await source.RunAsync("CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0");
        await ImportAsync(1, "the source has evicted 1 keys", source.Url);
        await following;
        await ImportAsync(0, "clients can switch now", source.Url);
    }

    [Fact]
    public async Task A_key_at_which_the_source_drops_the_importer_ends_the_import_by_name()
    {
        using var source = await StartCacheAsync("--client-output-buffer-limit", "normal", "500kb", "0", "0");
        await source.RunAsync("SET large small", "SELECT 1", "SETRANGE large 1000000 x", "SET small 1");
        await ImportAsync(1, "instead of sending 'large'. Raise its maxmemory-clients", source.Url, "--scan");
    }

    [Fact]
    public async Task A_source_without_INFO_gets_a_warning_about_evictions()
    {
        using var source = await StartCacheAsync();
        await ImportAsync(0, "keys that it evicts go unnoticed", await UserAsync(source, "-@dangerous"));
    }

    [Fact]
    public async Task A_scan_keeps_to_its_rate()
    {
        using var source = await StartCacheAsync();
        await source.RunAsync(Enumerable.Range(0, 500).Select(i => $"SET k{i} v"));
        await ImportAsync(2, "at least 1 key per second", source.Url, "--scan", "--scan-rate", "0");
        var clock = Stopwatch.StartNew();
        await ImportAsync(0, "found 500 keys", source.Url, "--dry-run", "--scan", "--scan-rate", "100");

        // Nothing waits after the last page. Load can only make it longer.
        Assert.True(clock.Elapsed > TimeSpan.FromSeconds(3.5), $"{clock.Elapsed}");
    }

    /// <summary>Without compression, a DUMP is as large as its value.</summary>
    private static Task<RedisServer> StartCacheAsync(params string[] options) =>
        RedisServer.StartAsync("valkey-9", null, ["--maxmemory-policy", "allkeys-lru", "--rdbcompression", "no", .. options]);

    private static async Task<long> InfoAsync(RedisServer source, string name) =>
        long.Parse(Regex.Match((await source.RunAsync("INFO"))[0].Text, $@"\n{name}:(\d+)").Groups[1].Value);
}
