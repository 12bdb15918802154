using Cluster.ObjectStores.Stores;
using Cluster.Server.Backend;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using static Cluster.Server.Http.Serving.RequestRefusedException;

namespace Cluster.Server.Control.Keys;

/// <summary>Has every node try new credentials for the archive, and begins their rotation only if that gains something.</summary>
internal sealed class CredentialsRotation(NodeHandle self, PeerClient peers, StoredKeys stored, Rotations rotations, CredentialsFile file)
{
    private const string OfVariables = "A node has the variables of its start, which only a restart by its service manager changes";

    public CredentialsFile File => file;

    /// <summary>An order without credentials goes on with the rotation that is under way.</summary>
    /// <exception cref="RequestRefusedException">Nothing was changed.</exception>
    public async Task<CredentialsOutcome> OrderAsync(RotationRequest request, CancellationToken cancellation)
    {
        var state = stored.Require().State;

        // Without TLS the order is refused, and the credentials must not travel for a trial either.
        if (peers.Tls is null || request is { SecretKey: null, FromEnvironment: not true })
        {
            await rotations.OrderAsync(request, cancellation).ConfigureAwait(false);
            return new([], []);
        }

        var keys = CredentialsFile.KeysOf(request);
        var last = state.Rotations.GetValueOrDefault(KeyState.Credentials);
        bool isRepeated = last is not null && file.Has(last, keys);
        if (isRepeated && last!.Stage != RotationStage.Done) return new([], []);

        string url = file.Settings.StoredArchiveUrl;
        var trials = await TryOnAllAsync(url, keys, cancellation).ConfigureAwait(false);
        string[] lost = [.. trials.SelectMany(one => one.Trial.Lost).Distinct()];
        if (lost is not [] && request.AllowFewerRights != true)
            throw Invalid($"nothing was changed, because the store gives the new credentials fewer rights: {string.Join("; ", lost)}. "
                + "Give them the rights of the old ones, or add --allow-fewer-rights");
        if (IsExposed(state) && trials.Any(one => one.Trial.IsUnchanged || one.Trial.IsReplaced))
            throw Invalid("nothing was changed, because the folder of a forgotten node may have these very credentials. "
                + "Create new ones at the store");

        string[] unchanged = [.. trials.Where(one => one.Trial.IsUnchanged).Select(one => one.Node).Order(StringComparer.Ordinal)];
        bool changesNothing = unchanged.Length == trials.Length && file.Settings.KeysFor(url).AreSameAs(keys);
        if (changesNothing && !isRepeated)
            throw Invalid("nothing was changed, because the nodes use these credentials already. Do not revoke them"
                + (keys.SecretKey is null ? $". {OfVariables}. After such a restart, they are the new ones" : ""));
        if (changesNothing) return new(unchanged, lost);

        // A rotation would replace the credentials of both stores with ones that were tried on only one.
        if (stored.Require().State.Move is { } move)
            throw Invalid("nothing was changed, because a move of the archive is not finished. First run "
                + $"`cluster archive move --to {ShellWord.Of(move.To)}`, or give it up with `cluster dismiss {ArchiveMove.Topic}`");
        await rotations.OrderAsync(request, cancellation).ConfigureAwait(false);
        return new(unchanged, lost);
    }

    /// <summary>Gives the nodes credentials for the store that the archive moves to. The present ones stay for the other.</summary>
    /// <exception cref="RequestRefusedException">Nothing was changed.</exception>
    public async Task OrderForMoveAsync(ArchiveMove move, StoreKeys keys, CancellationToken cancellation)
    {
        if (peers.Tls is null) throw Invalid("the nodes have no TLS, so the new credentials would travel in plain text");

        // This rotation would end the reminder, although the present store still takes the credentials that it is about.
        if (IsExposed(stored.Require().State))
            throw Invalid("the folder of a forgotten node may have the present credentials. First rotate them, or run "
                + $"`cluster dismiss {KeyState.Credentials}`");
        await TryOnAllAsync(move.To, keys, cancellation).ConfigureAwait(false);
        var request = new RotationRequest(KeyState.Credentials, AccessKey: keys.AccessKey, SecretKey: keys.SecretKey);
        await rotations.OrderAsync(request with { FormerUrl = move.From }, cancellation).ConfigureAwait(false);
    }

    private bool IsExposed(KeyState state) => state.Reminders.ContainsKey(KeyState.Credentials) && file.AreInFolder;

    /// <summary>A node that does not answer tries them when it takes them, and the rotation waits for that.</summary>
    /// <exception cref="RequestRefusedException">They fail on a node.</exception>
    private async Task<(string Node, CredentialsTrial Trial)[]> TryOnAllAsync(string url, StoreKeys keys, CancellationToken cancellation)
    {
        var request = new CredentialsTrialRequest(url, keys);
        var asking = peers.PostToOthersAsync<CredentialsTrial>(self, ControlPaths.CredentialsTrial, request, SettingTrials.PeerPatience);
        var own = await file.TryAsync(request, cancellation).ConfigureAwait(false);
        (string Node, CredentialsTrial Trial)[] all = [(self.NodeName, own), .. await asking.ConfigureAwait(false)];
        foreach (var (node, trial) in all)
            if (trial.Failure is { } cause)
                throw Invalid($"the archive does not work with the new credentials on {node}, so nothing was changed: {cause}");
        return all;
    }
}
