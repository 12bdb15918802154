using Cluster.Actors;
using Cluster.Server.Backend;
using Cluster.Server.Control.UserLines;
using Cluster.Server.Http;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology;
using ClusterConnections;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>
/// Follows the users and settings in the topology, and sends this node's changes to the meta leader (M13, M14).
/// A crash before a change commits leaves nothing of it. After the commit it reaches every node with the topology.
/// </summary>
internal sealed class SharedConfigService : IAsyncDisposable
{
    private static readonly TimeSpan ReviewInterval = TimeSpan.FromSeconds(1);

    private readonly NodeHandle _self;
    private readonly AccessControl _access;
    private readonly PeerClient _peers;
    private readonly ChangedUserLines _lines;
    private readonly ILogger _log;
    private readonly SharedCopy _copy;
    private readonly CancellationTokenSource _stop = new();

    /// <summary>The document keeps one receipt for each node.</summary>
    private readonly SemaphoreSlim _oneChange = new(1);

    private NodeContext? _node;
    private Task _following = Task.CompletedTask;
    private long _stamp;
    private bool _isOutdated;

    /// <param name="stored">What the data folder has.</param>
    public SharedConfigService(
        NodeHandle self, AccessControl access, PeerClient peers, SharedCopy copy, SharedConfig? stored, ChangedUserLines lines, ILogger log)
    {
        _self = self;
        _access = access;
        _peers = peers;
        _copy = copy;
        _lines = lines;
        _log = log;
        access.IsBehind = true;
        Adopt(stored);
    }

    /// <summary>Asked once the node knows the newest topology. After false, the node serves nobody until it starts again.</summary>
    public Func<bool> MayGoOn { private get; init; } = static () => true;

    /// <summary>Gives settings that the node stores before it serves anybody, or null.</summary>
    public Func<StoredSettings?> Amendment { private get; init; } = static () => null;

    /// <summary>Asked once the node's changed lines are stored. Says why it must not serve with its users, or null.</summary>
    public required Func<string?> RefusalOfUsers { private get; init; }

    /// <summary>Ends the start with that line.</summary>
    public required Action<string> Refuse { private get; init; }

    /// <summary>Called before the node serves data.</summary>
    public void Attach(NodeContext node, TopologyContent first)
    {
        lock (_copy) Adopt(first.SharedConfig);
        _node = node;
        Refresh();
    }

    /// <summary>Called once the node has its backend, which some settings need.</summary>
    public void Start() => _following = FollowAsync(_node!);

    /// <summary>Puts the newest topology into force now.</summary>
    public void Refresh()
    {
        lock (_copy) Adopt(_node?.Topology?.Content.SharedConfig);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _following.ConfigureAwait(false);
    }

    private void Adopt(SharedConfig? stored)
    {
        if (stored is null) return;
        _copy.AdoptUsers(stored);
        if (!_access.IsBehind) _copy.AdoptSettings();
    }

    private async Task FollowAsync(NodeContext node)
    {
        var newer = Task.CompletedTask;
        string? offered = null;
        string[] overridden = [];
        while (!_stop.IsCancellationRequested && !_isOutdated)
        {
            if (newer.IsCompleted) newer = node.TopologyNewerThanAsync(node.Topology?.Epoch ?? 0);
            Refresh();
            // Founders that store all settings store that user too. A reader's may be meant only for its own clients.
            bool offers = _copy.Document.Config is not { AreKept: true } && node.Topology?.Content.IsReader(_self.NodeId) == false;
            string? own = offers && _access.OwnDefault is { IsUnprotected: false } rules ? $"{rules}" : null;
            if ((_access.IsBehind || own != offered) && await TryCatchUpAsync(own).ConfigureAwait(false)) offered = own;
            if (!_access.IsBehind && await StoreChangedLinesAsync().ConfigureAwait(false) is null)
            {
                (var reported, overridden) = (overridden, _access.Overridden);
                foreach (string name in overridden.Except(reported))
                    _log.LogWarning("the cluster has changed or deleted the user {User}, so this node's files do not apply to it", name);
            }

            await newer.WaitAsync(ReviewInterval, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Stores the user lines that have changed in the node's files. Returns a RESP error, or null.</summary>
    public Task<string?> StoreChangedLinesAsync() => _lines.StoreAsync(() => _copy.Document.Users, CommitAsync);

    /// <summary>Until it has succeeded, the node serves nobody and evicts nothing (M14, M16, M80).</summary>
    private async Task<bool> TryCatchUpAsync(string? ownDefault)
    {
        var change = new SharedChange { Fallback = ownDefault, Config = _access.IsBehind ? Amendment() : null };
        if (await SendAsync(change).ConfigureAwait(false) is { Error: not null }) return false;
        if (!_access.IsBehind) return true;
        _isOutdated = !MayGoOn();
        if (_isOutdated) return true;
        if (await StoreChangedLinesAsync().ConfigureAwait(false) is { } error)
        {
            if (RedisError.CodeOf(error) == RedisCode.Err) Refuse($"a changed user line cannot be stored: {RedisError.TextOf(error)}");
            return false;
        }

        if (RefusalOfUsers() is { } refusal)
        {
            Refuse(refusal);
            return false;
        }

        lock (_copy)
        {
            _copy.AdoptSettings();
            _access.RecheckSignIns();
            _access.IsBehind = false;
        }

        return true;
    }

    /// <summary>Waits for the other nodes, so that a client can use a new password anywhere. A silent node catches up later.</summary>
    public async Task<(string? Error, int Deleted)> CommitAsync(SharedChange change)
    {
        var outcome = await SendAsync(change).ConfigureAwait(false);
        if (outcome.Error is not null) return outcome;
        var topology = _self.Topology.Current;
        string target = $"{ControlPaths.SharedConfig}?epoch={topology.Epoch}";
        await Task.WhenAll(topology.Nodes.Where(node => node.Id != _self.NodeId && node.Status is not NodeStatus.Down)
            .Select(node => _peers.AskAsync<SharedConfigState>(node, HttpMethod.Get, target))).ConfigureAwait(false);
        return outcome;
    }

    private async Task<(string? Error, int Deleted)> SendAsync(SharedChange change)
    {
        if (!await _oneChange.WaitAsync(_self.WriteTimeout).ConfigureAwait(false))
            return ("TRYAGAIN earlier changes of users or settings still wait for the meta shard", 0);
        try
        {
            _stamp = Math.Max(Math.Max(_stamp, OwnReceipt()?.Stamp ?? 0) + 1, _node!.Clocks.Hybrid.Now);
            var batch = CommandBatch.Rent();
            AdminRequest.AddTo(batch, _self.NodeId, SharedDocument.Encode(change with { Stamp = _stamp }));
            var sending = new SlotClient(_node.Shards!.Router).Submit(ShardId.Meta, batch);
            await ((Task)sending).WaitAsync(_stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            string? error = sending.IsCompleted ? (await sending.ConfigureAwait(false)).Error : "the node is stopping";
            Refresh();
            if (OwnReceipt() is { } receipt && receipt.Stamp == _stamp) return (null, receipt.Deleted);
            if (error is null) return ("TRYAGAIN a change from before this node's restart came first", 0);
            if (RedisError.CodeOf(error) is RedisCode.Err or RedisCode.Unknown) return (error, 0);
            string cause = RedisError.CodeOf(error) == RedisCode.TryAgain ? RedisError.TextOf(error) : error;
            return ($"UNKNOWN outcome unknown, shard=meta term=? lsn=? ({cause})", 0);
        }
        finally
        {
            _oneChange.Release();
        }
    }

    private SharedDocument.Receipt? OwnReceipt() => _copy.Document.Receipts.GetValueOrDefault(_self.NodeId);
}
