using System.Text;
using Cluster.Node.Configuration;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Redis.Access;
using Cluster.Server.Redis.Config;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Redis.Steering;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.ClusterConfig;

/// <summary>/api/config: the cluster's settings, and its adoption of a set of defaults.</summary>
/// <param name="watch">Null for a port that has no node behind it.</param>
internal sealed class ConfigEndpoint(NodeHandle self, AccessControl access, SharedCommit commit, SettingsWatch? watch)
{
    public const string Path = "/api/config", AdoptionPath = "/api/config/adoption";

    private NodeValues Own => watch?.Own ?? throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Get, Path, Replying(GetAsync), Right.View),
        new(HttpRoute.Get, AdoptionPath, Replying(async request => (await PlanAsync(request).ConfigureAwait(false)).Preview), Right.Admin),
        new(HttpRoute.Post, AdoptionPath, Replying(AdoptAsync), Right.Admin),
    ];

    private static string Unicode(string latin1) => Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(latin1));

    private static ConfigDocument.UserRow RowOf(UserRules user)
    {
        var words = user.ToString().Split(' ').Skip(2 + user.Flags.Length + user.PasswordHashes.Length);
        return new(Unicode(user.Name), user.IsOn, !user.NeedsNoPassword, user.PasswordHashes.Length, Unicode(string.Join(' ', words)));
    }

    private async Task<object> GetAsync(ConsoleRequest request)
    {
        var own = Own;
        if (request.Caller == Caller.Node) return own;
        NodeValues[] nodes = [own, .. await watch!.AskOthersAsync().ConfigureAwait(false)];
        var values = watch.OfCluster();
        string set = values[DefaultSets.Key];
        var defaults = SettingsLoader.Load([], [$"{DefaultSets.Key}={set}"], dataDir: null);
        var rows = values.OrderBy(setting => setting.Key, StringComparer.Ordinal).Select(setting => new ConfigDocument.SettingRow(
            setting.Key, setting.Value, defaults.ValueOf(setting.Key),
            [.. nodes.Where(node => node.Values.GetValueOrDefault(setting.Key, setting.Value) != setting.Value).Select(node => node.Name)],
            SettingScopes.OtherCommandFor(setting.Key)));
        return new ConfigDocument(set, [.. rows], request.HasAllRights ? [.. access.All.Select(RowOf)] : null)
        {
            Connections = ConnectionsTo([.. self.Topology.Current.Nodes.Where(node => !node.IsReader)], watch!.Settings.InForce.Settings),
            Silent = SilentBesides(nodes) is [_, ..] silent ? silent : null,
            Warnings = request.Context.Request.Query["with"] is [_, ..] changes ? WarningsOf(changes!) : null,
        };
    }

    /// <summary>Other keys are not checked here, because the check of some would tell a viewer which files exist.</summary>
    private string[] WarningsOf(IEnumerable<string> changes)
    {
        Dictionary<string, string> values = [];
        foreach (string change in changes)
        {
            if (change.Split('=', 2) is not [var key, var value]) throw Invalid("with: expected KEY=VALUE");
            if (SettingsWatch.MayStopWrites(key)) values[key] = value.Trim();
        }

        try
        {
            return [.. watch!.HarmsOf(values)];
        }
        catch (SettingsException e)
        {
            throw Invalid(e.Message);
        }
    }

    private static Dictionary<string, string> ConnectionsTo(NodeView[] voters, ClusterSettings settings)
    {
        string scheme = settings.EnableSsl ? "https://" : "";
        string http = string.Join(',', voters.Select(node => scheme + HostAndPort.InUrl(node.Http)));
        return new()
        {
            ["Cluster.Client"] = RecommendedConnection.ForClient(voters.Select(node => (node.Resp, node.Http)))
                + (settings.RespTls ? ";User=USER;Password=PASSWORD;Authority=authority.pem" : ""),
            ["StackExchange.Redis"] =
                RecommendedConnection.ForStackExchange(voters.Select(node => node.Resp)) + (settings.RespTls ? ",ssl=true" : ""),
            ["SQL"] = $"Nodes={http};Database=NAME",
            ["buckets"] = http,
            ["journal"] = $"endpoints = {Definition.ListOf(voters.Select(node => node.Resp))}" + (settings.RespTls ? ", tls = on" : ""),
        };
    }

    private async Task<AdoptionDocument> AdoptAsync(ConsoleRequest request)
    {
        var (preview, change) = await PlanAsync(request).ConfigureAwait(false);
        return await commit(change).ConfigureAwait(false) is ({ } error, _)
            ? throw new RequestRefusedException(
                error.StartsWith("ERR ", StringComparison.Ordinal) ? Status400BadRequest : Status503ServiceUnavailable, error)
            : preview;
    }

    /// <summary>
    /// The cluster takes this node's values, and the set's where its files have none. So no other node may have a protection that this
    /// one lacks. Clients go on seeing the same server, and no shard changes.
    /// </summary>
    private async Task<(AdoptionDocument Preview, SharedChange Change)> PlanAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        var (own, settings, set) = (Own, watch!.Settings, request.Text("defaults"));
        if (settings.Stored.AreKept) throw Invalid($"the cluster has the defaults {settings.Stored.Values[DefaultSets.Key]} already");
        if (set != DefaultSets.Newest) throw Invalid($"there is no set of defaults '{set}': expected {DefaultSets.Newest}");
        if (!self.Topology.Features.Allows(Feature.StoredSettings))
            throw Invalid($"this needs {Features.Lacking(Feature.StoredSettings)}");
        NodeValues[] nodes = [own, .. await watch!.AskOthersAsync().ConfigureAwait(false)];
        RefuseWeakening(own, nodes);
        var stored = StoredSettings.Of(Adopted(settings.Own, own, set));
        var changes =
            from setting in stored.Values
            from node in nodes
            where node.Values.GetValueOrDefault(setting.Key, setting.Value) != setting.Value
            group node.Name by (setting.Key, From: node.Values[setting.Key], To: setting.Value) into same
            select new AdoptionDocument.ChangeRow(same.Key.Key, same.Key.From, same.Key.To, [.. same.Order(StringComparer.Ordinal)]);
        var users = SharedDocument.LinesOf(access.All);
        return (
            new AdoptionDocument(set, [.. changes], [.. users.Keys.Select(Unicode)]),
            new SharedChange { Config = stored, NewUsers = users, Settings = SettingValues.ForRedis(stored.Values) });
    }

    private static LoadedSettings Adopted(LoadedSettings files, NodeValues own, string set)
    {
        var kept = own.Values.Where(setting => setting.Key == "cluster.identity" || SettingValues.HoldsAtOnce(setting.Key)).ToDictionary();
        (kept[DefaultSets.Key], kept["cluster.shared-config"]) = (set, "on");
        try
        {
            return StoredSettings.Override(files, kept);
        }
        catch (SettingsException e)
        {
            throw Invalid(e.Message);
        }
    }

    private string[] SilentBesides(NodeValues[] nodes) =>
        [.. self.Topology.Current.Nodes.Select(node => node.Name).Except(nodes.Select(node => node.Name))];

    private void RefuseWeakening(NodeValues own, NodeValues[] nodes)
    {
        if (own.IsReader) throw Invalid($"the cluster would take the settings of the reader {own.Name}: name a voter with --at");
        if (SilentBesides(nodes) is [_, ..] silent)
            throw Invalid($"the settings of {string.Join(", ", silent)} are unknown: start all nodes, or forget the lost");
        var findings = new SettingFindings(own);
        findings.CompareWithNodes(nodes[1..], own.Values.Keys);
        if (findings.Alarms is [var alarm, ..])
            throw Invalid($"the cluster would take the settings of {own.Name}, but {alarm.Text}. Name another node with --at");
    }
}
