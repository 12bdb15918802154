using System.Reflection;
using System.Runtime.CompilerServices;
using Cluster.Storage.Store;

namespace Cluster.Shards.Host;

/// <summary>
/// Compiles the leader's code before the node first leads. Otherwise its first writers wait while hundreds of methods are compiled one by
/// one. A program that was compiled ahead of time has little left to do.
/// </summary>
internal static class FirstLeadership
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly;

    /// <summary>The parts of Storage that only a leader may use first. A list of methods would go out of date unnoticed.</summary>
    private static readonly string[] StorageFolders = ["Store", "Log", "Records", "Threading", "Sessions", "State"];

    /// <summary>Uses most of a core for up to a second. Do not call it on a dispatcher.</summary>
    public static void Prepare() => Prepare(
    [
        .. typeof(ReplicaCore).Assembly.GetTypes(), .. typeof(ShardReplica).Assembly.GetTypes(),
        .. typeof(ShardStore).Assembly.GetTypes().Where(type => type.Namespace?.Split('.') is [_, _, var folder, ..]
            && StorageFolders.Contains(folder)),
    ]);

    /// <summary>Skips generics, whose type arguments are unknown here, and delegates, which the runtime implements.</summary>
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
        // Preparing an import loads its library, which another system lacks.
        if (method.Attributes.HasFlag(MethodAttributes.PinvokeImpl)) return;
        if (!method.IsAbstract && !method.ContainsGenericParameters) RuntimeHelpers.PrepareMethod(method.MethodHandle);
    }
}
