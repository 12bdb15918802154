using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Cluster.ObjectStores.Age;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Health;

/// <summary>
/// Three nodes archive layered snapshots to a key that they do not have, and verify the contents. Write number i sets key i % Keys to i.
/// </summary>
[Trait("Tier", "3")]
public sealed class RestorableScenarios(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Keys = 50;

    /// <summary>The intervals of both checks, the silence and the grace of the verdict, and time for a busy machine.</summary>
    private static readonly TimeSpan Promised = TimeSpan.FromSeconds(3 + 2 + 47 + 25 + 10);

    private static readonly string[] Kinds = ["archive", "archive-off", "unrestorable"];
    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("CLUSTER_SEED") ?? "1", CultureInfo.InvariantCulture);

    private readonly Random _random = new(Seed);
    private readonly Folder _folder = new();
    private readonly NodeLog _log = new("commands");
    private readonly List<(DateTime Sent, DateTime Acknowledged)> _writes = [];
    private ThreeNodes _cluster = null!;
    private Task _writing = Task.CompletedTask;
    private volatile bool _isEnding;
    private string _recipients = "";

    private string Url => Path.Combine(_folder.Path, "archive");

    private string KeyFile => Path.Combine(_folder.Path, "keys");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _isEnding = true;
        await _writing;
        output.WriteLine(_cluster.Logs());
        _cluster.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task After_a_change_of_the_store_the_named_moment_restores_or_an_alarm_comes()
    {
        await StartAsync();
        (string Name, Action Make)[] changes =
        [
            ("deleted contents", () => Contents().ForEach(File.Delete)),
            ("deleted tails and leases", () => Files("*.tail*").Concat(Files("*.lease")).ToList().ForEach(File.Delete)),
            ("everything deleted", () => Files("*").ForEach(File.Delete)),
            ("flipped bits", () => Contents().ForEach(file => Rewrite(file, Flip))),
            ("truncated contents", () => Contents().ForEach(file => Rewrite(file, bytes => bytes[..^1]))),
            ("foreign entries", () => File.WriteAllText(Directory.CreateDirectory($"{Url}/lost+found").FullName + "/#12", "x")),
        ];
        _random.Shuffle(changes);
        foreach (var (name, make) in changes)
        {
            make();
            if (!await JudgeAsync(name)) await _cluster.All[0].IsHealthyAsync();
        }

        await _cluster.All[0].IsHealthyAsync();
        Assert.True(await JudgeAsync("healed"));
    }

    [Fact, Trait("Needs", "releases")]
    public async Task A_leader_without_the_archive_or_with_a_folder_of_its_own_is_an_alarm()
    {
        await StartAsync(Member.OlderDefaults, "cluster.archive.layered-snapshots=on");
        foreach (string? url in (string?[])[null, Url + "-own"])
        {
            var odd = _cluster.All[1 + _random.Next(2)];
            await RestartAsync(odd, url);
            await Poll.UntilAsync("it leads", async () => await odd.SendAsync("CLUSTER", "TRANSFER", "0", odd.Name) is var reply
                && reply == "OK" ? null : reply);
            Assert.False(await JudgeAsync(url is null ? "a leader without the archive" : "a folder of its own"));
            await RestartAsync(odd, Url);
            await _cluster.All[0].IsHealthyAsync();
            Assert.True(await JudgeAsync("mended"));
        }
    }

    [Fact]
    public async Task A_sound_archive_raises_no_alarm_through_a_failover_a_resharding_and_a_change_of_key()
    {
        await StartAsync();
        var changing = ChangeAsync();
        int looks = 0;
        using var timer = new PeriodicTimer(Poll.Seldom);
        for (; !changing.IsCompleted && await timer.WaitForNextTickAsync(); looks++)
        {
            if (await StatusAsync() is { } status) Assert.Empty(AlarmsOf(status));
        }

        await changing;
        output.WriteLine($"no alarm in {looks} looks");

        async Task ChangeAsync()
        {
            Assert.True(await JudgeAsync("the start"));
            var leader = await _cluster.LeaderOfMostAsync();
            await leader.KillAsync();
            await _cluster.IsLedByTheLivingAsync();
            Assert.True(await JudgeAsync("a failover"));
            await leader.StartAsync();
            await leader.ProbeAsync("replicated");
            await _cluster.All[0].RunAsync("reshard 3");
            Assert.True(await JudgeAsync("a resharding"));

            _recipients = NewKey();
            string newKey = Path.Combine(_folder.Path, "new-key");
            await File.WriteAllTextAsync(newKey, File.ReadLines(KeyFile).Last());
            await _cluster.All[0].RunAsync($"archive rekey --keep {Path.Combine(_folder.Path, "keep")} --identity {newKey} --old-key-lost");
            Assert.True(await JudgeAsync("a change of key"));
            await Poll.UntilAsync("the new key alone verifies", async () =>
                await RunAsync("verify", "--identity", newKey) is (not 0, var text) ? text : null, Poll.ByProcess);
        }
    }

    private static List<string> AlarmsOf(JsonElement status) =>
    [
        .. status.GetProperty("verdict").GetProperty("alarms").EnumerateArray()
            .Where(alarm => Kinds.Contains(alarm.GetProperty("kind").GetString())).Select(alarm => $"{alarm.GetProperty("text")}"),
    ];

    private static DateTime? TimeOf(JsonElement status, string field) =>
        status.TryGetProperty("backup", out var backup) && backup.ValueKind == JsonValueKind.Object
        && backup.TryGetProperty(field, out var time) && time.ValueKind == JsonValueKind.String ? time.GetDateTime() : null;

    private static void Rewrite(string file, Func<byte[], byte[]> change)
    {
        var written = File.GetLastWriteTimeUtc(file);
        File.WriteAllBytes(file, change(File.ReadAllBytes(file)));
        File.SetLastWriteTimeUtc(file, written);
    }

    private async Task StartAsync(params string[] definitions)
    {
        output.WriteLine($"CLUSTER_SEED={Seed}");
        _cluster = new(
        [
            "cluster.shards=2", "cluster.segment-bytes=64KiB", "cluster.archive.check-interval=2s", "cluster.archive.verify-interval=3s",
            .. definitions,
        ]);
        _recipients = NewKey();
        foreach (var node in _cluster.All) Configure(node, Url);
        if (definitions.Contains(Member.OlderDefaults)) await _cluster.FoundByLastReleaseAsync();
        await _cluster.StartHealthyAsync();
        _writing = Task.Run(WriteAsync);
        await Poll.UntilAsync("every key is written", () => _writes.Count > Keys);
    }

    private byte[] Flip(byte[] bytes)
    {
        bytes[_random.Next(bytes.Length)] ^= 1;
        return bytes;
    }

    private List<string> Files(string pattern) =>
        [.. Directory.GetFiles(Url, pattern, SearchOption.AllDirectories).Where(static file => !file.Contains("/.")).Order()];

    /// <summary>The segments and the parts of snapshots of one data shard.</summary>
    private List<string> Contents()
    {
        string shard = $"/shard-{_random.Next(2)}/";
        return Files("*.age").FindAll(file => file.Contains(shard));
    }

    private string NewKey()
    {
        var key = AgeIdentity.Generate();
        File.AppendAllLines(KeyFile, [key.ToSecretText()]);
        return $"[\"{key.Recipient}\"]";
    }

    private void Configure(Member node, string? url)
    {
        node.OwnDefinitions.Clear();
        if (url is not null) node.OwnDefinitions.AddRange($"cluster.archive.url={url}", $"cluster.archive.recipients={_recipients}");
    }

    private async Task RestartAsync(Member node, string? url)
    {
        await node.StopAsync();
        Configure(node, url);
        await node.StartAsync();
        await node.ProbeAsync("replicated");
    }

    /// <summary>Null while the node that was asked restarts.</summary>
    private async Task<JsonElement?> StatusAsync()
    {
        try
        {
            return await _cluster.Living.First().JsonAsync("/api/status");
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Waits for an alarm, or for a later moment whose contents are verified. True if it has restored that one.</summary>
    private async Task<bool> JudgeAsync(string change)
    {
        var (changed, clock) = (DateTime.UtcNow, Stopwatch.StartNew());
        var (alarms, verified, moment) = (new List<string>(), (DateTime?)null, (DateTime?)null);
        await Poll.UntilAsync($"the verdict follows {change}", async () =>
        {
            if (await StatusAsync() is not { } status) return "no answer";
            alarms = AlarmsOf(status);
            verified ??= TimeOf(status, "verifiedAt") > changed ? DateTime.UtcNow : null;
            moment = TimeOf(status, "checkedAt") > verified ? TimeOf(status, "restorableTo") : null;
            return alarms is not [] || moment > changed ? null : $"{status}";
        }, Poll.Seldom);
        Assert.InRange(clock.Elapsed, TimeSpan.Zero, Promised);
        output.WriteLine($"{change}: after {clock.Elapsed.TotalSeconds:F0} s, {alarms.FirstOrDefault() ?? $"restorable to {moment:O}"}");
        if (alarms is []) await CompareAsync(moment!.Value);
        return alarms is [];
    }

    /// <summary>The restored node has a prefix of the writes: all that were acknowledged by then, and none that was sent later.</summary>
    private async Task CompareAsync(DateTime moment)
    {
        string folder = Path.Combine(_folder.Path, $"at-{Guid.NewGuid():N}");
        long micros = (moment - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        var (code, text) = await RunAsync("restore", "--identity", KeyFile, "--to", folder, "--time", $"{micros}");
        Assert.True(code == 0, text);
        using var node = new Member("restored", folder, 0);
        await node.StartAsync();
        using var client = node.Connect();
        List<int> values = [];
        for (int key = 0; key < Keys; key++)
            values.Add(int.Parse((await client.AnswerAsync("GET", $"k{key}")).Text, CultureInfo.InvariantCulture));
        int count = values.Max() + 1;
        Assert.Equal(Enumerable.Range(count - Keys, Keys), values.Order());
        lock (_writes)
            Assert.InRange(count, _writes.Count(write => write.Acknowledged <= moment), _writes.Count(write => write.Sent <= moment));
    }

    private async Task<(int Code, string Text)> RunAsync(string verb, params string[] arguments)
    {
        using var process = NodeProcess.Start(_log, ["archive", verb, "--from", Url, .. arguments]);
        return (await process.ExitCodeAsync(), string.Join('\n', process.Output.Concat(process.Errors)));
    }

    /// <summary>Each write is repeated until it is acknowledged. The padding fills segments.</summary>
    private async Task WriteAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        for (int number = 0; !_isEnding && await timer.WaitForNextTickAsync(); number++)
        {
            lock (_writes) _writes.Add((DateTime.UtcNow, DateTime.MaxValue));
            await Poll.UntilAsync("a write is acknowledged", async () =>
            {
                using var client = _cluster.Living.First().Connect();
                return await client.CallAsync("SET", $"k{number % Keys}", $"{number,1000}") is { IsOk: false } no ? no.Text : null;
            });
            lock (_writes) _writes[number] = (_writes[number].Sent, DateTime.UtcNow);
        }
    }
}
