using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using static Cluster.Server.Http.Serving.RequestRefusedException;

namespace Cluster.Server.Control.Keys;

/// <summary>Begins rotations, and stores the next stage once every member has taken the last (M61). Any node may do both.</summary>
internal sealed class Rotations(NodeHandle self, PeerClient peers, StoredKeys stored, KeyFollower follower)
{
    /// <summary>The follower keeps one offer of each kind.</summary>
    private readonly SemaphoreSlim _oneOrder = new(1);

    private AuthorityKeys Authority => (AuthorityKeys)follower.Files[KeyState.Authority];

    /// <summary>A rotation that is under way goes on, so the order can be repeated.</summary>
    /// <exception cref="RequestRefusedException">The message says why.</exception>
    public Task OrderAsync(RotationRequest request, CancellationToken cancellation) => OneAtATimeAsync(
        view => request.Finish == true ? FinishAsync(view, request.Held ?? []) : BeginAsync(view, request, cancellation), cancellation);

    /// <summary>Returns to the old authority. It can be repeated.</summary>
    /// <exception cref="RequestRefusedException">The message says why.</exception>
    public Task CancelAsync(CancellationToken cancellation) => OneAtATimeAsync(GoBackAsync, cancellation);

    /// <summary>Returns true if it has stored a stage.</summary>
    /// <exception cref="RequestRefusedException">It could not.</exception>
    public async Task<bool> TryAdvanceAsync(KeysView view)
    {
        foreach (var (kind, _) in view.State.Unfinished.Where(one => one.Value.Stage != RotationStage.Pause))
        {
            if (await WaitsForAsync(view, kind).ConfigureAwait(false) is not []) continue;
            await stored.ChangeAsync(view, view.State.Advancing(kind)).ConfigureAwait(false);
            return true;
        }

        return false;
    }

    /// <summary>The members that have not taken the stage, each with the cause.</summary>
    public async Task<string[]> WaitsForAsync(KeysView view, string kind)
    {
        var rotation = view.State.Rotations[kind];
        if (rotation.Stage == RotationStage.Done) return [];
        return
        [
            .. from answer in await SurveyAsync(view, kind).ConfigureAwait(false)
               where answer.Report?.Taken != KeyFollower.MarkOf(rotation)
               select $"{answer.Node}: " + (answer.Report is { } report
                   ? report.Problem ?? "it is taking this stage"
                   : "it does not answer. Start it, or drain and forget it"),
        ];
    }

    private async Task OneAtATimeAsync(Func<KeysView, Task> order, CancellationToken cancellation)
    {
        await _oneOrder.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            await order(stored.Require()).ConfigureAwait(false);
        }
        finally
        {
            _oneOrder.Release();
        }
    }

    private async Task BeginAsync(KeysView view, RotationRequest request, CancellationToken cancellation)
    {
        string kind = request.Kind;
        // The first stage only adds a key, so it may follow any stage of a cancellation.
        var last = view.State.Rotations.GetValueOrDefault(kind) is { IsCancellation: false } rotation ? rotation : null;
        bool isGiven = (request.Authority ?? request.SecretKey) is not null || request.FromEnvironment == true;
        bool isInUse = last?.Stage is RotationStage.Use or RotationStage.End;
        bool isUnused = last?.Stage is RotationStage.Accept or RotationStage.Pause;
        await RefuseObstaclesAsync(view, kind).ConfigureAwait(false);
        // No node uses the key yet, so another may take its place: a given one, or any if it was lost with the node that made it.
        if (!isGiven && (isInUse || (isUnused && await follower.FetchAsync(kind, last!.Id).ConfigureAwait(false) is not null))) return;

        var key = await follower.Files[kind].CreateAsync(request, cancellation).ConfigureAwait(false);
        if (key.Id == last?.Id && (isInUse || (isUnused && await follower.FetchAsync(kind, key.Id).ConfigureAwait(false) is not null)))
            return;
        if (isInUse) throw Invalid($"another {kind} is coming into use: finish that with `cluster rotate {kind}` first");
        if (!isUnused && follower.Files[kind].Find(key.Id) is not null)
        {
            // The order repeats the rotation that has brought this key.
            if (key.Id == last?.Id) return;
            throw Invalid($"the cluster has that {kind} already");
        }

        follower.Offer(kind, key);
        await stored.ChangeAsync(view, view.State.Beginning(kind, key.Id, follower.Files[kind].NamesBeside(key))).ConfigureAwait(false);
    }

    /// <summary>The pause lasts while a member does not answer. The reply then names it.</summary>
    /// <param name="held">The fingerprints that the caller has (M64).</param>
    private async Task FinishAsync(KeysView view, string[] held)
    {
        var rotation = view.State.Rotations.GetValueOrDefault(KeyState.Authority);
        if (rotation is null or { Stage: RotationStage.Accept } or { IsCancellation: true })
            throw Invalid("the first step is not complete: run `cluster rotate authority` without --finish");
        if (rotation.Stage != RotationStage.Pause) return;
        if (AuthorityKeys.FingerprintsIn(rotation.Id).Except(held, StringComparer.OrdinalIgnoreCase).Any())
            throw Invalid("the request does not show that you have the new authority, so clients may lack it. Run "
                + "`cluster rotate authority` with the release of the nodes, hand out the file that it writes, and then add --finish");
        if (await WaitsForAsync(view, KeyState.Authority).ConfigureAwait(false) is not []) return;
        Authority.TryAgain(rotation.Id);
        await stored.ChangeAsync(view, view.State.Advancing(KeyState.Authority)).ConfigureAwait(false);
    }

    /// <summary>A node that fails to use the new authority holds up the stage Use, so that one can be cancelled too.</summary>
    private async Task GoBackAsync(KeysView view)
    {
        var rotation = view.State.Rotations.GetValueOrDefault(KeyState.Authority);
        if (rotation is null) throw Invalid("no rotation of the authority has begun");
        if (rotation.IsCancellation) return;
        if (rotation.Stage > RotationStage.Use)
            throw Invalid("the old authority has ended, so there is nothing to cancel. `cluster rotate authority` changes to another");
        if (Authority.Obstacle is { } obstacle) throw Invalid($"this node cannot rotate the authority: {obstacle}");
        string[] abandoned = AuthorityKeys.FingerprintsIn(rotation.Id);
        var old = Authority.FindOld([.. abandoned, .. view.State.Retired ?? []]);
        string[] replaced = [.. abandoned.Except(AuthorityKeys.FingerprintsIn(old.Id)).Union(Authority.NamesBeside(old))];
        await stored.ChangeAsync(view, view.State.Cancelling(old.Id, replaced)).ConfigureAwait(false);
    }

    private async Task RefuseObstaclesAsync(KeysView view, string kind)
    {
        foreach (var (node, report) in await SurveyAsync(view, kind).ConfigureAwait(false))
        {
            string? obstacle = peers.Tls is null ? "it has no TLS, so the new key would travel in plain text" : report?.Obstacle;
            if (obstacle is not null)
                throw Invalid($"{node} cannot rotate the {kind}: {obstacle}. See docs/operations/seed-nodes.md");
        }
    }

    private Task<(string Node, KeyReport? Report)[]> SurveyAsync(KeysView view, string kind) =>
        Task.WhenAll(view.Topology.Nodes.Select(async member => (member.Name, await AskAsync(member.Id, kind).ConfigureAwait(false))));

    private async Task<KeyReport?> AskAsync(Guid member, string kind)
    {
        if (member == self.NodeId) return follower.ReportOf(kind);
        if (self.Topology.Current.Find(member) is not { } node) return null;
        return await peers.AskAsync<KeyReport>(node, HttpMethod.Get, $"{ControlPaths.Rotations}?kind={kind}", PeerClient.BusyPatience)
            .ConfigureAwait(false);
    }
}
