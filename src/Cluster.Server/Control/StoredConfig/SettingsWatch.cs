using System.Globalization;
using Cluster.Replication;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>
/// Compares this node's settings with its files, its cluster and the other nodes. It asks those only while somebody looks at the verdict,
/// so an idle node sends nothing. Thread-safe.
/// </summary>
/// <param name="topology">Returns null until the node is in a cluster.</param>
internal sealed class SettingsWatch(
    NodeHandle self, AccessControl access, ILiveSettings live, PeerClient peers, Func<TopologyContent?> topology)
{
    private const string PolicyKey = "cluster.commit-policy";

    /// <summary>Scrapes and the console take the last answers, and have them renewed if they are older.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(5);

    /// <summary>Well below the time that another node gives this one for its status.</summary>
    private static readonly TimeSpan RefreshWait = TimeSpan.FromSeconds(1);

    private readonly Lock _asking = new();
    private volatile NodeValues[] _others = [];
    private Task<NodeValues[]> _round = Task.FromResult<NodeValues[]>([]);
    private long _askedAt;

    public NodeSettings Settings => live.Loaded;

    public Func<ClusterHealth> Verdict { private get; init; } = static () => ClusterHealth.Starting;

    /// <summary>Null until the node has its shards and its users.</summary>
    public NodeValues? Own =>
        self.Backend is not null && !access.IsBehind && topology() is { } content ? NodeValues.Of(self, access, live, content) : null;

    /// <summary>The values of the other nodes that answer.</summary>
    public Task<NodeValues[]> AskOthersAsync()
    {
        lock (_asking)
        {
            if (_round.IsCompleted) (_askedAt, _round) = (TimeProvider.System.GetTimestamp(), Task.Run(AskAsync));
            return _round;
        }
    }

    /// <summary>Answers that come later count from then on.</summary>
    public async Task RefreshAsync() =>
        await ((Task)AskOthersAsync()).WaitAsync(RefreshWait).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    /// <summary>Null while <see cref="Own"/> is.</summary>
    public SettingFindings? Judge()
    {
        if (Own is not { } own) return null;
        if (TimeProvider.System.GetElapsedTime(Volatile.Read(ref _askedAt)) > AgeMax) _ = AskOthersAsync();
        var findings = new SettingFindings(own);
        var stored = Settings.Stored;
        findings.CompareWithNodes(_others, stored.AreKept ? NodeValues.OwnKeys : own.Values.Keys.Except(stored.Values.Keys));
        JudgeAsMember(findings, own);
        return findings;
    }

    /// <summary>For a node that has just started, whose operator is reading its log.</summary>
    public async Task LogAsync(ILogger log)
    {
        await RefreshAsync().ConfigureAwait(false);
        if (Judge() is not { } findings) return;
        foreach (var alarm in findings.Alarms) log.LogError("{Node}: {Problem}. {Remedy}", self.NodeName, alarm.Text, alarm.Remedy);
        foreach (var advice in findings.Advice) log.LogWarning("{Advice}", advice.ToString());
    }

    /// <summary>Each setting of the cluster but its users, as it is now.</summary>
    public Dictionary<string, string> OfCluster()
    {
        var values = live.OfCluster();
        if (topology() is not { } content) return values;
        values["cluster.shards"] = content.Map.Serving.Length.ToString(CultureInfo.InvariantCulture);
        values["cluster.replicas"] = content.Replicas.ToString(CultureInfo.InvariantCulture);
        return values;
    }

    /// <summary>Null unless the node cannot start with the cluster's settings and users.</summary>
    public string? ProblemOfNextStart()
    {
        if (access.Dispute is { } dispute) return dispute;
        if (Settings.Stored.Values.All(setting => !SettingScopes.Stored.Contains(setting.Key)
            || setting.Value == Settings.InForce.ValueOf(setting.Key)))
            return null;
        try
        {
            Settings.Stored.ApplyTo(Settings.Own);
            return null;
        }
        catch (SettingsException e)
        {
            return e.Message;
        }
    }

    /// <summary>Null unless the node's next start would stop the writes of its clients. Every node words it alike.</summary>
    public Advice? HarmOfNextStart()
    {
        string inForce = Settings.InForce.ValueOf(PolicyKey), stored = Settings.Stored.Values.GetValueOrDefault(PolicyKey, inForce);
        return stored != inForce && WritePolicy.TryParse(stored, out var policy) && Verdict().WhyNeverMet(policy) is { } cause
            ? new("a restart would stop all writes", cause, $"`cluster config set commit-policy {ShellWord.Of(inForce)}` takes that back.")
            : null;
    }

    public static bool MayStopWrites(string key) => key is PolicyKey or "cluster.maxmemory" or "cluster.maxmemory-policy";

    /// <summary>Why no write would succeed with those changes of the cluster's settings. Only the keys that they name count.</summary>
    /// <param name="changes">Of keys that <see cref="MayStopWrites"/>.</param>
    /// <exception cref="SettingsException">A value is invalid.</exception>
    public IEnumerable<string> HarmsOf(IReadOnlyDictionary<string, string> changes)
    {
        var next = StoredSettings.Override(StoredSettings.Override(Settings.Own, live.OfCluster()), changes).Settings;
        if (changes.ContainsKey(PolicyKey) && Verdict().WhyNeverMet(next.CommitPolicy) is { } cause)
            yield return $"it stops all writes: {cause}";
        if (changes.Keys.Any(key => key != PolicyKey) && self.Backend?.Directory.Shares.IsFullUnder(next.DataLimit) == true)
            yield return "it stops all writes that add data: the keys that may not be evicted exceed maxmemory";
    }

    private void JudgeAsMember(SettingFindings findings, NodeValues own)
    {
        // No advice may ask for the restart that would stop all writes.
        var harm = HarmOfNextStart();
        var ofCluster = live.OfCluster();
        findings.CompareWithCluster(ofCluster.Where(setting => harm is null || setting.Key != PolicyKey).ToDictionary());
        foreach (var (key, value) in OfCluster())
            if (IgnoredValueOf(key) is { } inFile && inFile != value) findings.AddIgnored(key, inFile, value);
        JudgeUsers(findings, own);
        if (ProblemOfNextStart() is { } problem)
            findings.Alarms.Add(Alarm.Of(AlarmKind.Settings, $"its next start would fail: {problem}",
                $"Correct that on {own.Name}, or with `cluster config set`, before it stops."));
        if (harm is not null) findings.Advice.Add(harm);
        if (!SettingsRules.IsLoopback(Settings.InForce.Settings.Resp.Host) && own.Values[Protection.ArchiveKey].Length == 0
            && ofCluster[Protection.ArchiveKey].Length == 0)
            findings.Advice.Add(new("the cluster has no archive, so nothing that is deleted can be restored", "",
                "`cluster config set archive.url URL` gives it one."));
        if (Protection.AdviceOnEncryption(ofCluster) is { } advice) findings.Advice.Add(advice);
        if (Settings.InForce.Settings.Archive?.Retention is not null && self.Backend?.Archive?.Archiver.IsDeniedDeletes == true)
            findings.Advice.Add(new("the archive's store denies deletes", "retention frees nothing, so the archive grows without end",
                "Give the nodes credentials that may delete, with `cluster rotate credentials --config FILE`. "
                + "If the store is meant to keep everything, run `cluster config set archive.keep-for 0s --restart`."));
    }

    /// <summary>A value that the node started with is no contradiction: the cluster has changed since.</summary>
    private string? IgnoredValueOf(string key)
    {
        if (!Settings.Own.IsGiven(key) || Settings.Own.ValueOf(key) is not { } value) return null;
        bool isActedOn = SettingScopes.Founding.Contains(key) ? live.IsFirstStart : value == Settings.InForce.ValueOf(key);
        return isActedOn || (key, value) is ("cluster.shards", "auto") ? null : value;
    }

    private void JudgeUsers(SettingFindings findings, NodeValues own)
    {
        string[] overridden = access.Overridden;
        bool isOpen = access.Default.Rules.IsOpen;
        if (isOpen && !access.OwnDefault.IsOpen)
            findings.Alarms.Add(Alarm.Of(AlarmKind.Settings,
                $"its {ClientSettings.PasswordKey} has no effect: the cluster keeps the user default without a password",
                $"Send `CONFIG SET requirepass PASSWORD` to any node, or remove the password from {own.Name} and restart it."));
        else if (overridden is not [])
            findings.Advice.Add(new($"{own.Name} ignores some of its users",
                $"its password or ACL file has no effect on {string.Join(", ", overridden)}, "
                + "because the cluster has changed or deleted them since", "`ACL SETUSER` changes them."));
        if (access.Default.Rules.IsUnprotected && !SettingsRules.IsLoopback(Settings.InForce.Settings.Resp.Host))
            findings.Advice.Add(new("clients on the network need no password", "", "`CONFIG SET requirepass PASSWORD` sets one."));
    }

    private async Task<NodeValues[]> AskAsync()
    {
        var others = self.Topology.Current.Nodes
            .Where(node => node.Id != self.NodeId && peers.Links.RequestsTo(node.Id) is not null);
        var answers = await Task.WhenAll(others.Select(node =>
            peers.AskAsync<NodeValues>(node, HttpMethod.Get, $"{ControlPaths.Config}?view=local", PeerClient.BusyPatience)))
            .ConfigureAwait(false);
        return _others = [.. answers.OfType<NodeValues>()];
    }
}
