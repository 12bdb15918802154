using System.Runtime.CompilerServices;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Config;
using Cluster.Server.Users;
using Cluster.Shards.Topology;
using Cluster.Storage.Levels;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cluster.Server.Tests.Support;

/// <summary>For a port without a node: the meta leader's own rules edit a topology that lies in memory, and the port follows it.</summary>
internal sealed class LoneCluster
{
    private static readonly ConditionalWeakTable<RespServices, LoneCluster> Clusters = [];

    private readonly Guid _node;
    private readonly SharedCopy _copy;
    private TopologyContent _content;
    private long _stamp;

    private LoneCluster(RespServices services)
    {
        (_node, _copy) = (services.NodeId, CopyFor(services));
        _content = TopologyContent.Initial(Guid.NewGuid(), 1, 1, [new(_node, "a", "", "", "", "")], Features.HighestLevel);
        services.Config.Share = change => Task.FromResult(Commit(change));
    }

    public static SharedCopy CopyFor(RespServices services)
    {
        var port = new ConfigFollower(services, NullLogger.Instance);
        return new SharedCopy(services.Access, services.Config.Settings, services.Failures, port, NullLogger.Instance);
    }

    /// <summary>It can be repeated.</summary>
    public static void Serve(RespServices services)
    {
        lock (Clusters) Clusters.GetValue(services, port => new LoneCluster(port));
    }

    private (string? Error, int Deleted) Commit(SharedChange change)
    {
        lock (_copy)
        {
            var (error, changed) = SharedDocument.Edit(_content, _node, SharedDocument.Encode(change with { Stamp = ++_stamp }));
            if (changed is null) return (error, 0);
            _content = changed;
            _copy.AdoptUsers(changed.SharedConfig!);
            _copy.AdoptSettings();
            return (null, _copy.Document.Receipts[_node].Deleted);
        }
    }
}

internal static class OwnUsers
{
    /// <summary>Applies the rules as if the user's line in the node's ACL file had gained them.</summary>
    public static RuleError? Set(this AccessControl access, string name, IReadOnlyList<string> rules)
    {
        var editor = new UserEditor(name, access.Unshared(name), access.StartsWithAllChannels);
        if (editor.Apply(rules) is { } error) return error;
        access.Replace(new Dictionary<string, UserRules>(access.InFile) { [name] = editor.Result });
        return null;
    }
}
