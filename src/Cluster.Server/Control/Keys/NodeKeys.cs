using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.Keys;

/// <summary>
/// A node's part in rotations and reminders (docs/design/keys.md). It works towards the stored state, so a rotation needs neither the
/// verb nor the node that began it.
/// </summary>
internal sealed class NodeKeys : IAsyncDisposable
{
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1), BusyInterval = TimeSpan.FromMilliseconds(250);

    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private Task _running = Task.CompletedTask;

    public NodeKeys(NodeHandle self, PeerClient peers, StoredKeys stored, IReadOnlyDictionary<string, KeyFiles> files, ILogger log)
    {
        _log = log;
        Stored = stored;
        Follower = new KeyFollower(self, peers, stored, files, log);
        Rotations = new Rotations(self, peers, stored, Follower);
        Credentials = new CredentialsRotation(self, peers, stored, Rotations, (CredentialsFile)files[KeyState.Credentials]);
    }

    public StoredKeys Stored { get; }

    public KeyFollower Follower { get; }

    public Rotations Rotations { get; }

    public CredentialsRotation Credentials { get; }

    public IEnumerable<Advice> Advice() =>
        Stored.Current is { } view ? KeyAdvice.Of(view.State, kind => Follower.Files[kind].AreInFolder) : [];

    /// <param name="leads">Whether this node leads the meta shard. One node is enough to ask the others.</param>
    public void Start(Func<bool> leads) => _running = Task.Run(() => RunAsync(leads));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
    }

    private async Task RunAsync(Func<bool> leads)
    {
        while (!_stop.IsCancellationRequested)
        {
            var view = Stored.Current;
            if (view is not null) await WorkAsync(view, leads()).ConfigureAwait(false);
            var interval = view?.State.Unfinished.Any() == true ? BusyInterval : IdleInterval;
            await Task.Delay(interval, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WorkAsync(KeysView view, bool leads)
    {
        await Follower.FollowAsync(view).ConfigureAwait(false);
        try
        {
            if (leads && await Rotations.TryAdvanceAsync(view).ConfigureAwait(false)) return;
            // Every node can count the forgotten ones, but only this one knows of its folder.
            if (view.State.Reminders.GetValueOrDefault(KeyState.ArchiveKey) != view.Stored.Reminders.GetValueOrDefault(KeyState.ArchiveKey))
                await Stored.ChangeAsync(view, view.State).ConfigureAwait(false);
        }
        catch (RequestRefusedException e)
        {
            _log.LogDebug("the state of the keys was not stored, and is tried again: {Cause}", e.Message);
        }
    }
}
