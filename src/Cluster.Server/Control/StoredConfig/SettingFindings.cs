using Cluster.Server.Control.Health;
using Cluster.Server.Resources;
using Cluster.Server.Settings;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>Judges one node's settings. A missing protection is an alarm, and any other difference is advice. Pure.</summary>
internal sealed class SettingFindings(NodeValues own)
{
    public List<Alarm> Alarms { get; } = [];

    public List<Advice> Advice { get; } = [];

    /// <summary>As `cluster config` takes it.</summary>
    public static string Shown(string value) => value.Length == 0 ? "\"\"" : value;

    /// <summary>Every node words a difference alike, so that the cluster's status has it once.</summary>
    public void CompareWithNodes(IReadOnlyList<NodeValues> others, IEnumerable<string> keys)
    {
        foreach (string key in keys)
        {
            // Another release may lack the key.
            var knowing = others.Append(own).Where(node => node.Values.ContainsKey(key));
            NodeValues[] nodes = [.. knowing.OrderBy(NameOf, StringComparer.Ordinal)];
            var byValue = nodes.ToLookup(node => node.Values[key]);
            if (byValue.Count == 1) continue;
            var better = Array.FindAll(nodes, node => Protection.LackedBy(own, key, node.Values[key]) is not null);
            if (better is [var first, ..]) Alarms.Add(Lacking(key, first, better));
            else if (!nodes.Any(node => byValue.Any(group => Protection.LackedBy(node, key, group.Key) is not null)))
                Advice.Add(Differing(key, byValue));
        }
    }

    /// <summary>A node takes most of the cluster's settings when it starts.</summary>
    public void CompareWithCluster(IReadOnlyDictionary<string, string> cluster)
    {
        List<string> pending = [];
        foreach (var (key, value) in cluster.Where(setting => own.Values[setting.Key] != setting.Value))
        {
            if (Protection.LackedBy(own, key, value) is not { } protection) pending.Add(key);
            else Alarms.Add(Alarm.Of(AlarmKind.Settings, $"it does not have the cluster's {key} yet, so {protection.Harm}", Restart));
        }

        if (pending.Count > 0)
            Advice.Add(new($"{own.Name} takes the cluster's {string.Join(", ", pending)} at its next start", "", Restart));
    }

    /// <summary>The node's file or command line has a value that it does not act on.</summary>
    public void AddIgnored(string key, string inFile, string ofCluster)
    {
        string text = $"its configuration has {key} = {Shown(inFile)}, which has no effect: the cluster has {Shown(ofCluster)}";
        string command = SettingScopes.OtherCommandFor(key)
            ?? $"cluster config set {key[SettingScopes.Prefix.Length..]} {ShellWord.Of(inFile)}";

        // The file may name a store that the cluster has left, and setting that URL would leave the newer backup behind.
        string remedy = key == Protection.ArchiveKey && ofCluster.Length > 0
            ? $"Remove the setting from {own.Name} or give it the cluster's URL, and restart it."
            : $"Change the cluster with `{command}`, or remove the setting from {own.Name} and restart it.";
        bool isLacked = own.Values.ContainsKey(key) && Protection.LackedBy(own, key, inFile) is not null;
        if (isLacked) Alarms.Add(Alarm.Of(AlarmKind.Settings, text, remedy));
        else Advice.Add(new($"{own.Name} ignores a setting", text, remedy));
    }

    private string Restart => $"Run `cluster restart {ShellWord.Of(own.Name)}`.";

    private static string NameOf(NodeValues node) => node.Name;

    private static string Names(IEnumerable<NodeValues> nodes) => string.Join(", ", nodes.Select(NameOf));

    private static Advice Differing(string key, ILookup<string, NodeValues> byValue)
    {
        if (!NodeValues.IsCredential(key))
        {
            string values = string.Join(", and ", byValue.Select(group => $"{Shown(group.Key)} on {Names(group)}"));
            return new($"{key} differs", $"it is {values}", "Give all nodes the same, unless that is meant.");
        }

        string remedy = "That is expected only during a rotation.";
        if (SettingScopes.ArchiveCredentials.Contains(key)) remedy += " `cluster rotate credentials --config FILE` makes them equal.";
        return new($"{key} differs between {string.Join(" and ", byValue.Select(Names))}", "", remedy);
    }

    private Alarm Lacking(string key, NodeValues first, NodeValues[] better)
    {
        string value = first.Values[key];
        string wanted = NodeValues.IsCredential(key) ? $"the {key} of {first.Name}" : $"{key} = {value}";
        return Alarm.Of(
            AlarmKind.Settings, $"it lacks the {key} of {Names(better)}, so {Protection.LackedBy(own, key, value)!.Harm}",
            $"Give {own.Name} {wanted}, and restart it. If no node should have that, change the others.");
    }
}
