using System.Collections.Concurrent;
using System.Security.Cryptography;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Settings;
using Cluster.Storage;
using Cluster.Storage.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.Keys;

/// <summary>Brings this node's files to the stored stage of each rotation. It fetches a new key from a peer that has it (M60).</summary>
internal sealed class KeyFollower(
    NodeHandle self, PeerClient peers, StoredKeys stored, IReadOnlyDictionary<string, KeyFiles> files, ILogger log)
{
    private readonly ICrashPoints _crashPoints = EnvironmentCrashPoints.FromEnvironment();
    private readonly ConcurrentDictionary<string, KeyReport> _reports = [];
    private readonly ConcurrentDictionary<string, NewKey> _offered = [];

    public IReadOnlyDictionary<string, KeyFiles> Files => files;

    public static string MarkOf(Rotation rotation) => $"{rotation.Id} {StageOf(rotation)}";

    public KeyReport ReportOf(string kind) => _reports.GetValueOrDefault(kind, new()) with { Obstacle = files[kind].Obstacle };

    /// <summary>A key stays in memory until its rotation is stored, so one that is refused leaves nothing in a file.</summary>
    public void Offer(string kind, NewKey key) => _offered[kind] = key;

    /// <summary>The key of the stored rotation, if it has that id and this node has the key.</summary>
    public NewKey? Find(string kind, string id)
    {
        if (stored.Current?.State.Rotations.GetValueOrDefault(kind)?.Id != id || files[kind].Obstacle is not null) return null;
        if (_offered.GetValueOrDefault(kind) is { } offered && offered.Id == id) return offered;
        return files[kind].Find(id) is { } text ? new(id, text) : null;
    }

    /// <summary>Null if no node that answers has it.</summary>
    public async Task<NewKey?> FetchAsync(string kind, string id)
    {
        if (Find(kind, id) is { } own) return own;
        string target = $"{ControlPaths.Rotations}?kind={kind}&id={Uri.EscapeDataString(id)}";
        var asking = self.Topology.Current.Nodes.Where(node => node.Id != self.NodeId)
            .Select(node => peers.AskAsync<NewKey>(node, HttpMethod.Get, target, PeerClient.BusyPatience));
        await foreach (var answer in Task.WhenEach(asking).ConfigureAwait(false))
            if (await answer.ConfigureAwait(false) is { } key) return key;
        return null;
    }

    /// <summary>One caller at a time.</summary>
    public async Task FollowAsync(KeysView view)
    {
        if (view.Topology.Find(self.NodeId) is null) return;
        foreach (var (kind, rotation) in view.State.Rotations)
        {
            var before = ReportOf(kind);
            if (before.Taken == MarkOf(rotation) || (rotation.Stage == RotationStage.Done && before.Obstacle is not null)) continue;
            string? problem = before.Obstacle ?? await TryTakeAsync(kind, rotation).ConfigureAwait(false);
            _reports[kind] = problem is null ? new(Taken: MarkOf(rotation)) : new(Problem: problem);
            if (problem is null) log.LogInformation("rotation of the {Kind}: this node is at the stage {Stage}", kind, rotation.Stage);
            else if (problem != before.Problem) log.LogWarning("the rotation of the {Kind} waits for this node: {Cause}", kind, problem);
        }
    }

    /// <summary>A pause asks nothing new of a node, but one that joins during it must accept the new key too.</summary>
    private static RotationStage StageOf(Rotation rotation) => rotation.Stage switch
    {
        RotationStage.Pause => RotationStage.Accept,
        RotationStage.Done => RotationStage.End,
        var stage => stage,
    };

    private async Task<string?> TryTakeAsync(string kind, Rotation rotation)
    {
        try
        {
            if (rotation.Stage == RotationStage.Done && !files[kind].HaveMissed(rotation)) return null;
            if (await FetchAsync(kind, rotation.Id).ConfigureAwait(false) is not { } key)
                return $"no node that answers has the new {kind}, so run `cluster rotate {kind}` again";
            files[kind].Take(StageOf(rotation), key);
            _offered.TryRemove(KeyValuePair.Create(kind, key));
            _crashPoints.Reached($"rotation.{StageOf(rotation)}".ToLowerInvariant());
            return rotation.Stage == RotationStage.Done ? null : await files[kind].ConfirmAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or StorageException)
        {
            return e.Message;
        }
    }
}
