using System.Reflection;
using System.Runtime.Loader;
using Cluster.PlantedBugs;

namespace Cluster.Simulation.Bugs;

/// <summary>
/// The simulator over the Raft core of tests/Cluster.PlantedBugs, which has the code of every <see cref="PlantedBug"/>. That core, and a
/// second copy of each assembly above it, are loaded beside the shipped ones. A run without such a bug uses the shipped core.
/// </summary>
internal sealed class PlantedBuild() : AssemblyLoadContext(nameof(PlantedBuild))
{
    private static readonly Assembly Core = typeof(ReplicaCore).Assembly;
    private static readonly Assembly Simulator = typeof(PlantedBuild).Assembly;
    private static readonly PropertyInfo? Switch = Core.GetType("Cluster.PlantedBugs.Switch")?.GetProperty("Bug");
    private static readonly Lazy<Assembly> Copy = new(static () => new PlantedBuild().LoadFromAssemblyPath(Simulator.Location));

    /// <summary>This code runs in the second copy.</summary>
    public static bool IsCurrent => Switch is not null;

    /// <summary>Turns that bug on for the calling thread, and any other off.</summary>
    public static void Plant(PlantedBug bug)
    {
        if (bug != PlantedBug.None && !IsCurrent)
            throw new InvalidOperationException($"the shipped core has no {bug}: start the run through {nameof(PlantedBuild)}");
        Switch?.SetValue(null, (int)bug);
    }

    /// <summary>Calls a static method in the second copy. Its arguments and its result must not have the types of either copy.</summary>
    public static T Call<T>(MethodInfo method, params object[] arguments)
    {
        MethodBase twin = Copy.Value.ManifestModule.ResolveMethod(method.MetadataToken)!;
        return (T)twin.Invoke(null, BindingFlags.DoNotWrapExceptions, binder: null, arguments, culture: null)!;
    }

    protected override Assembly? Load(AssemblyName name)
    {
        string folder = Path.GetDirectoryName(Simulator.Location)!;
        if (name.Name == Core.GetName().Name)
            return LoadFromAssemblyPath(Path.Combine(folder, "planted", $"{name.Name}.dll"));
        return name.Name is "Cluster.Shards" or "Cluster.Actors" ? LoadFromAssemblyPath(Path.Combine(folder, $"{name.Name}.dll")) : null;
    }
}
