using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Keys;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Api.Administration;

/// <summary>The routes of rotations and reminders. Only another node gets a key, over its link.</summary>
/// <param name="keys">Null for a port that has no node behind it.</param>
internal sealed class KeysEndpoint(NodeHandle self, NodeKeys? keys)
{
    public const string Path = ControlPaths.Rotations, CancellationPath = Path + "/cancellation", DismissalPath = "/api/advice/dismissal";

    private NodeKeys Keys => keys ?? throw new RequestRefusedException(Status503ServiceUnavailable, self.Loading);

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Get, Path, Replying(GetAsync), Right.Admin),
        new(HttpRoute.Post, Path, Replying(RotateAsync), Right.Admin),
        new(HttpRoute.Post, CancellationPath, Replying(CancelAsync), Right.Admin),
        new(HttpRoute.Post, ControlPaths.CredentialsTrial, Replying(TryCredentialsAsync), Right.Admin),
        new(HttpRoute.Post, DismissalPath, Replying(DismissAsync), Right.Admin),
    ];

    private static string OneOf(string[] known, string text) =>
        known.Contains(text) ? text : throw Invalid($"expected one of {string.Join(", ", known)}");

    private async Task<object> GetAsync(ConsoleRequest request)
    {
        if (request.Caller != Caller.Node) return await DescribeAsync().ConfigureAwait(false);
        string kind = OneOf(KeyState.Kinds, request.Text("kind"));
        if (request.Context.Query("id") is not { } id) return Keys.Follower.ReportOf(kind);
        return Keys.Follower.Find(kind, id) ?? throw new RequestRefusedException(Status404NotFound, "this node lacks that key");
    }

    private async Task<KeysDocument> RotateAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        var order = await request.ReadAsync<RotationRequest>("a kind").ConfigureAwait(false);
        OneOf(KeyState.Kinds, order.Kind);
        if (order.Kind != KeyState.Authority && (order.Finish == true || order.Authority is not null))
            throw Invalid("finish and authority go only with the kind authority");
        if (order.Kind != KeyState.Credentials && ((order.AccessKey ?? order.SecretKey) is not null || order.FromEnvironment == true))
            throw Invalid("accessKey, secretKey and fromEnvironment go only with the kind credentials");
        if (order.Kind == KeyState.Credentials)
        {
            var outcome = await Keys.Credentials.OrderAsync(order, request.Aborted).ConfigureAwait(false);
            return await DescribeAsync().ConfigureAwait(false) with { Credentials = outcome };
        }

        await Keys.Rotations.OrderAsync(order, request.Aborted).ConfigureAwait(false);
        return await DescribeAsync().ConfigureAwait(false);
    }

    private async Task<KeysDocument> CancelAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        await Keys.Rotations.CancelAsync(request.Aborted).ConfigureAwait(false);
        return await DescribeAsync().ConfigureAwait(false);
    }

    private async Task<CredentialsTrial> TryCredentialsAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        var asked = await request.ReadAsync<CredentialsTrialRequest>("a url and keys").ConfigureAwait(false);
        return await Keys.Credentials.File.TryAsync(asked, request.Aborted).ConfigureAwait(false);
    }

    private async Task<KeysDocument> DismissAsync(ConsoleRequest request)
    {
        request.RequireAllRights();
        string[] topics = [.. request.Text("topics").Split(',').Select(topic => OneOf(KeyState.Topics, topic))];
        var view = Keys.Stored.Require();
        var next = topics.Aggregate(view.State, (state, topic) => state.Reminding(topic, null));
        if (!ReferenceEquals(next, view.State)) await Keys.Stored.ChangeAsync(view, next).ConfigureAwait(false);
        return await DescribeAsync().ConfigureAwait(false);
    }

    private async Task<KeysDocument> DescribeAsync()
    {
        if (Keys.Stored.Current is not { } view) return new([], []);
        var rows = await Task.WhenAll(view.State.Rotations.Select(async one => new KeysDocument.RotationRow(
            one.Key, ApiJson.NameOf(one.Value.Stage), await Keys.Rotations.WaitsForAsync(view, one.Key).ConfigureAwait(false),
            one.Value.IsCancellation ? true : null))).ConfigureAwait(false);
        return new(rows, Advice.LinesOf([.. Keys.Advice()]) ?? []);
    }
}
