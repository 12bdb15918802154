using System.Diagnostics;
using System.Globalization;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Workloads;

/// <summary>
/// Guarantees that hold under any wall clock: keys keep their time to live, a short lock expires, new named sessions work, and a restore to
/// the present has every acknowledged write. All violations are collected, since one often hides another.
/// </summary>
internal sealed class ClockPromises(Member[] nodes)
{
    private const int KeyCount = 50, Shards = 3, SessionAttempts = 5;

    private static readonly TimeSpan KeyLife = TimeSpan.FromMinutes(30), LockLife = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, string> _acknowledged = [];
    private readonly List<WrittenKey> _keys = [];

    public List<string> Broken { get; } = [];

    public async Task WriteKeysAsync()
    {
        using var client = nodes[0].Connect();
        for (int i = 0; i < KeyCount; i++) _keys.Add(await SetAsync(client, $"s:{i}", KeyLife));
        foreach (var key in _keys) _acknowledged[key.Name] = key.Name;
    }

    public async Task CheckAsync(string when)
    {
        using var client = nodes[0].Connect();
        string[] tags = [.. Enumerable.Range(0, Shards).Select(shard => Keys.TagOf(shard, Shards))];
        await CheckLocksAsync(client, tags, when);
        await CheckKeysAsync(client, when);
        foreach (string tag in tags)
        {
            foreach (var node in nodes) await CheckSessionAsync(node, $"{tag} counter of {node.Name} {when}");
            Require(await client.AnswerAsync("SET", $"{tag} order", when));
            _acknowledged[$"{tag} order"] = when;
        }
    }

    public async Task CheckRestoreAsync(string archive, string folder)
    {
        // The nodes' time may be ahead of ours by the permitted skew.
        string now = DateTime.UtcNow.AddMilliseconds(500).ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture);
        using var client = nodes[0].Connect();
        await Hold.ForAsync(ExpiryChecker.Tolerance);

        // These writes carry the archive past that moment, and must not be restored.
        string[] later = [.. Enumerable.Range(0, Shards).Select(shard => Keys.TagOf(shard, Shards) + " later")];
        foreach (string key in later) Require(await client.AnswerAsync("SET", key, "1"));
        await Poll.UntilAsync($"a restore to {now}", async () =>
        {
            var (code, text) = await ArchiveCommand.RunAsync(nodes[0].Log, "restore", "--from", archive, "--to", folder, "--time", now);
            return code == 0 ? null : text;
        }, TimeSpan.FromSeconds(2));

        using var restored = new Member("restored", folder, 0);
        await restored.StartAsync();
        using var reader = restored.Connect();
        var missing = new List<string>();
        foreach (var (key, value) in _acknowledged)
            if ((await reader.AnswerAsync("GET", key)).Text != value) missing.Add(key);
        if (missing.Count > 0) Broken.Add($"the restore lacks {missing.Count} of {_acknowledged.Count} writes, the first: {missing[0]}");
        if ((await reader.AnswerAsync(["EXISTS", .. later])).Text != "0") Broken.Add("the restore has writes from after its moment");
    }

    private async Task CheckLocksAsync(RespClient client, string[] tags, string when)
    {
        var locks = new List<WrittenKey>();
        foreach (string tag in tags) locks.Add(await SetAsync(client, $"{tag} lock {when}", LockLife));
        await Poll.UntilAsync("each lock has ended or is overdue", async () =>
        {
            foreach (var key in locks)
            {
                long begin = Stopwatch.GetTimestamp();
                var reply = Require(await client.AnswerAsync("GET", key.Name));
                key.Reads.Add(new KeyRead(begin, Stopwatch.GetTimestamp(), reply.Kind == ReplyKind.Bulk));
            }

            return locks.Find(key => key.FirstMiss is null && ExpiryChecker.Check(key, LockLife) is null)?.Name;
        }, Poll.Seldom);
        Broken.AddRange(locks.Select(key => ExpiryChecker.Check(key, LockLife)).OfType<string>().Take(1));
    }

    private async Task CheckKeysAsync(RespClient client, string when)
    {
        var wrong = new List<string>();
        foreach (var key in _keys)
        {
            var most = KeyLife - Stopwatch.GetElapsedTime(key.Write.End);
            var reply = Require(await client.AnswerAsync("PTTL", key.Name));
            var least = KeyLife - Stopwatch.GetElapsedTime(key.Write.Begin);
            var left = TimeSpan.FromMilliseconds(long.Parse(reply.Text, CultureInfo.InvariantCulture));
            if (left < least - ExpiryChecker.Tolerance || left > most + ExpiryChecker.Tolerance)
                wrong.Add($"PTTL {key.Name} is {reply}, not about {most.TotalMilliseconds:F0}");
        }

        if (wrong.Count > 0) Broken.Add($"{wrong.Count} of {KeyCount} keys are gone or have another time to live {when}: {wrong[0]}");
    }

    /// <summary>Checks that a new session's first write succeeds and that a retry gets the same reply.</summary>
    private async Task CheckSessionAsync(Member node, string key)
    {
        using var client = node.Connect();
        string session = Require(await client.AnswerAsync("CLUSTER", "SESSION", "NEW")).Text;
        var answers = new List<Reply>();
        while (answers.Count < SessionAttempts && answers.Count(reply => reply.Kind != ReplyKind.Error) < 2)
        {
            // An election may cost an attempt.
            Require(await client.AnswerAsync("GET", key));
            var named = await client.CallAsync("CLUSTER", "SESSION", session, "1");
            answers.Add(named.IsOk ? await client.CallAsync("INCR", key) : named);
        }

        if (answers.Count(reply => reply.Text == "1") == 2) _acknowledged[key] = "1";
        else Broken.Add($"a new session for '{key}' was answered {string.Join(", ", answers.Distinct())}");
    }

    private static async Task<WrittenKey> SetAsync(RespClient client, string name, TimeSpan life)
    {
        var write = new TimedWrite();
        Require(await client.AnswerAsync("SET", name, name, "NX", "PX", $"{(long)life.TotalMilliseconds}"));
        write.End = Stopwatch.GetTimestamp();
        return new WrittenKey(name, write);
    }

    private static Reply Require(Reply reply) => reply.Kind == ReplyKind.Error ? throw new InvalidOperationException(reply.Text) : reply;
}
