using System.Collections.Concurrent;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings;
using Cluster.Shards.Status;

namespace Cluster.Server.Redis.Config;

/// <summary>The values of CONFIG SET that no other part of the port holds, and the way to have the cluster store a change.</summary>
internal sealed class RespConfig
{
    /// <summary>Null for a port that has no node behind it.</summary>
    public NodeSettings? Settings { get; init; }

    /// <summary>The shards get it through <see cref="EvictionSettings.Publish"/>.</summary>
    public DataLimit DataLimit { get; set; } = DataLimit.None;

    /// <summary>While a script has run this long on this node, other commands get BUSY. With 0 they never do.</summary>
    public long BusyReplyMillis { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>What CONFIG SET gave the settings without an effect, by name.</summary>
    public ConcurrentDictionary<string, string> Ignored { get; } = new();

    /// <summary>Null for a port that has no node behind it.</summary>
    public SettingTrials? Trials { get; set; }

    /// <summary>Has the cluster store a change of its users or settings.</summary>
    public SharedCommit Share { get; set; } = static _ => Task.FromResult<(string?, int)>(("ERR this port belongs to no cluster", 0));

    /// <summary>The same for the user lines that have changed in the node's files. Returns a RESP error, or null.</summary>
    public Func<Task<string?>> ShareChangedLines { get; set; } = static () => Task.FromResult<string?>(null);
}
