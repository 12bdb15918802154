using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Actor.Internal;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Remote;
using Cluster.Actors;
using Cluster.Actors.Membership;
using Cluster.Actors.Shards;
using Cluster.Actors.Shards.Core;
using Cluster.Actors.Topology;
using Cluster.Node.Resp;
using Cluster.Storage;
using Cluster.Storage.Log;

namespace Cluster.Node.Hosting;

/// <summary>Preloads startup code on a second core while the first reads the settings and opens the data folder.</summary>
internal static class Preloading
{
    /// <summary>Not awaited. A failure here recurs at the point of use and is reported there.</summary>
    public static void Begin()
    {
        if (Environment.ProcessorCount > 1) _ = Task.Factory.StartNew(Load, TaskCreationOptions.LongRunning);
    }

    private static void Load()
    {
        SHA256.HashData([]);
        ConfigurationFactory.Default();
        Expression<Func<object, bool>> handler = message => message is string;
        handler.Compile();

        // In the order of their first use.
        FirstLeadership.Prepare(
        [
            typeof(Settings), typeof(ActorSystemImpl), typeof(RemoteActorRefProvider), typeof(LocalActorRefProvider), typeof(Mailboxes),
            typeof(Dispatchers), typeof(ActorCell), typeof(Props), typeof(Akka.Cluster.Cluster),
            typeof(NodeGuardian), typeof(DiscoveryActor), typeof(BootstrapCore), typeof(HostedShards), typeof(ShardActor),
            typeof(TopologyActor), typeof(LocalShard), typeof(ShardStore), typeof(ShardLog), typeof(ReplicaCore),
            typeof(RespConnection), typeof(RespParser), typeof(ReplyRound), typeof(CommandRouter),
        ]);
        RuntimeHelpers.RunClassConstructor(typeof(CommandTable).TypeHandle);
    }
}
