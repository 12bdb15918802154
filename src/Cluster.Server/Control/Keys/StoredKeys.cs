using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Http.Serving;
using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using static Cluster.Server.Http.Serving.RequestRefusedException;
using static Microsoft.AspNetCore.Http.StatusCodes;

namespace Cluster.Server.Control.Keys;

/// <summary>The <see cref="KeyState"/> of one topology.</summary>
/// <param name="Stored">As that topology has it.</param>
/// <param name="State">With the reminders that this node knows to be due or over. They count before they are stored.</param>
internal sealed record KeysView(TopologyContent Topology, KeyState Stored, KeyState State);

/// <summary>Reads and changes the cluster's <see cref="KeyState"/>. Thread-safe.</summary>
/// <param name="topology">Returns null until the node is in a cluster.</param>
internal sealed class StoredKeys(NodeSettings settings, AccessControl access, Func<TopologyContent?> topology, SharedCommit commit)
{
    private volatile Parsed? _parsed;

    /// <summary>Only on the cluster's first node. It says where the archive's key lies, or returns null if it is gone.</summary>
    public Func<string?>? FindArchiveKey { private get; init; }

    /// <summary>
    /// Null in a cluster that stores no settings, and until the node knows that its topology is the newest. An older one may have a
    /// stage that the files are past (M62).
    /// </summary>
    public KeysView? Current
    {
        get
        {
            if (access.IsBehind || !settings.Stored.AreKept || topology() is not { } content) return null;
            int forgotten = content.Life?.Left.Length ?? 0;
            var stored = DocumentOf(content).Keys
                ?? KeyState.Unrecorded(forgotten > 0 && Protection.HasEncryptedArchive(settings.Stored.Values));
            var state = stored.WithForgotten(forgotten);
            if (FindArchiveKey is { } find) state = state.Reminding(KeyState.ArchiveKey, find());
            return new(content, stored, state);
        }
    }

    /// <summary>As the node's topology has it, or null. It reads no file.</summary>
    public KeyState? Recorded => topology() is { } content ? DocumentOf(content).Keys : null;

    /// <summary><see cref="Current"/>, for a change.</summary>
    /// <exception cref="RequestRefusedException">The cluster cannot store one.</exception>
    public KeysView Require()
    {
        if (access.IsBehind) throw new RequestRefusedException(Status503ServiceUnavailable, AccessControl.BehindText);
        return Current ?? throw Invalid(
            "this cluster stores no settings, so its keys are changed in each node's files (docs/operations/seed-nodes.md)");
    }

    /// <exception cref="RequestRefusedException">It was refused, or its outcome is unknown.</exception>
    public async Task ChangeAsync(KeysView from, KeyState to)
    {
        var change = new KeysChange(to with { Revision = from.Stored.Revision + 1 }, [.. from.Topology.Nodes.Select(node => node.Id)]);
        if (await commit(new SharedChange { Keys = change }).ConfigureAwait(false) is ({ } error, _))
            throw new RequestRefusedException(Status503ServiceUnavailable, error);
    }

    private SharedDocument DocumentOf(TopologyContent content)
    {
        var parsed = _parsed;
        if (parsed is null || !ReferenceEquals(parsed.Of, content.SharedConfig))
            _parsed = parsed = new(content.SharedConfig, SharedDocument.Read(content.SharedConfig));
        return parsed.Document;
    }

    private sealed record Parsed(SharedConfig? Of, SharedDocument Document);
}
