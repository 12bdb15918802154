using System.Reflection;
using System.Runtime.CompilerServices;
using Cluster.Actors.Shards.Core;
using Cluster.Storage;
using Cluster.Storage.Log;
using Cluster.Storage.Sessions;
using Cluster.Storage.State;

namespace Cluster.Actors.Shards;

/// <summary>
/// What a node runs only once it leads is compiled before that. Else the writers of the first shards that it is given since its start wait until some 450 methods have been compiled, one after the other
/// as they are called: 80 ms on two busy cores (docs/reports/failover.md). Where the program was compiled ahead, little is left to do.
/// </summary>
public static class FirstLeadership
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    /// <summary>Whole namespaces, each named by one of its types: a list of methods would be wrong with the next change, and nobody would notice.</summary>
    private static readonly Type[] Places = [typeof(ReplicaCore), typeof(ShardReplica), typeof(ShardStore), typeof(ShardLog), typeof(ShardSessions), typeof(NodeStateFile)];

    /// <summary>Takes most of a core for up to a second: not on a dispatcher.</summary>
    public static void Prepare()
    {
        foreach (var place in Places) Prepare(place.Assembly.GetTypes().Where(type => type.Namespace == place.Namespace));
    }

    /// <summary>Generic types and methods are left out: what they are used with is not to be seen from here.</summary>
    public static void Prepare(IEnumerable<Type> types)
    {
        foreach (var type in types)
        {
            if (type.ContainsGenericParameters || type.IsSubclassOf(typeof(Delegate))) continue;
            foreach (var method in type.GetMethods(Declared)) Prepare(method);
            foreach (var constructor in type.GetConstructors(Declared)) Prepare(constructor);
        }
    }

    private static void Prepare(MethodBase method)
    {
        if (!method.IsAbstract && !method.ContainsGenericParameters) RuntimeHelpers.PrepareMethod(method.MethodHandle);
    }
}
