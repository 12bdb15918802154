using Cluster.Commands.Access;
using Cluster.Server.Api.Access;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using ClusterConnections;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Administration;

/// <summary>/api/config: the cluster's settings and users.</summary>
/// <param name="watch">Null for a port that has no node behind it.</param>
internal sealed class ConfigEndpoint(NodeHandle self, AccessControl access, SettingsWatch? watch, SettingTrials? trials)
{
    public const string Path = ControlPaths.Config;

    private NodeValues Own => watch?.Own ?? throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Get, Path, Replying(GetAsync), Right.View),
        new(HttpRoute.Post, ControlPaths.ConfigTrial, Replying(TryAsync), Right.Admin),
    ];

    private static ConfigDocument.UserRow RowOf(UserRules user)
    {
        var words = user.ToString().Split(' ').Skip(2 + user.Flags.Length + user.PasswordHashes.Length);
        return new(AclText.ToUnicode(user.Name), user.IsOn, !user.NeedsNoPassword, user.PasswordHashes.Length,
            AclText.ToUnicode(string.Join(' ', words)));
    }

    private async Task<object> GetAsync(ConsoleRequest request)
    {
        var own = Own;
        if (request.Caller == Caller.Node) return own;
        NodeValues[] nodes = [own, .. await watch!.AskOthersAsync().ConfigureAwait(false)];
        var values = watch.OfCluster();
        string set = watch.Settings.Stored.Values.GetValueOrDefault(StoredSettings.CompleteKey, "");
        var defaults = SettingsLoader.Load([]);
        var rows = values.OrderBy(setting => setting.Key, StringComparer.Ordinal).Select(setting => new ConfigDocument.SettingRow(
            setting.Key, setting.Value, defaults.ValueOf(setting.Key),
            [.. nodes.Where(node => node.Values.GetValueOrDefault(setting.Key, setting.Value) != setting.Value).Select(node => node.Name)],
            SettingScopes.OtherCommandFor(setting.Key), SettingTable.Explain(setting.Key)));
        return new ConfigDocument(set, [.. rows], request.HasAllRights ? [.. access.All.Select(RowOf)] : null)
        {
            Connections = ConnectionsTo([.. self.Topology.Current.Nodes.Where(node => !node.IsReader)], watch!.Settings.InForce.Settings),
            Silent = SilentBesides(nodes) is [_, ..] silent ? silent : null,
            Warnings = request.Context.Request.Query["with"] is [_, ..] changes ? WarningsOf(changes!) : null,
        };
    }

    private async Task<SettingTrialDocument> TryAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        var asked = await request.ReadAsync<SettingTrialRequest>("an id and values").ConfigureAwait(false);
        if (!asked.Values.All(setting => SettingScopes.Stored.Contains(setting.Key) && setting.Value is not null))
            throw Invalid("values: expected texts for settings that belong to the cluster");
        if (trials is null) throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);
        return new(await trials.OwnRefusalAsync(asked, request.Aborted).ConfigureAwait(false));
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

    private Dictionary<string, string> ConnectionsTo(NodeView[] voters, ClusterSettings settings)
    {
        const string SignIn = ";User=USER;Password=PASSWORD", Authority = "authority.pem";
        bool hasTls = settings.RespTls;
        bool needsUser = !access.Default.Rules.IsUnprotected, httpNeedsUser = HttpExposure.NeedsCredentials(settings, access);
        string client = RecommendedConnection.ForClient(voters.Select(node => (node.Resp, node.Http)))
            + If(httpNeedsUser, SignIn) + If(hasTls, $";Authority={Authority}");

        // SQL uses only the HTTP port, which may have another host and its own TLS.
        var httpHosts = voters.Select(node => ($"{HostAndPort.Parse(node.Http).Host}:{HostAndPort.Parse(node.Resp).Port}", node.Http));
        string sql = RecommendedConnection.ForClient(httpHosts)
            + If(httpNeedsUser, SignIn) + If(settings.EnableSsl, $";Authority={Authority}");
        return new()
        {
            ["Cluster.Client"] = client,
            ["StackExchange.Redis"] = RecommendedConnection.ForStackExchange(voters.Select(node => node.Resp))
                + If(needsUser, ",user=USER,password=PASSWORD") + If(hasTls, ",ssl=true"),
            ["SQL"] = $"{sql};Database=NAME",
            ["buckets, with Cluster.Client"] = client,
            ["journal"] = $"endpoints = {Definition.ListOf(voters.Select(node => node.Resp))}"
                + If(needsUser, ", user = \"USER\", password = \"PASSWORD\"") + If(hasTls, $", tls = on, tls-authority = \"{Authority}\""),
        };

        static string If(bool holds, string text) => holds ? text : "";
    }

    private string[] SilentBesides(NodeValues[] nodes) =>
        [.. self.Topology.Current.Nodes.Select(node => node.Name).Except(nodes.Select(node => node.Name))];
}
