using System.Reflection;
using System.Runtime.Loader;

namespace Cluster.Twins;

/// <summary>
/// Runs a <see cref="Job"/> with the libraries of one build. The runtime binds no older assembly by itself, so the whole program is
/// loaded again into a context that takes the product's assemblies from that build.
/// </summary>
internal sealed class Program(string libraries) : AssemblyLoadContext("twin")
{
    private static readonly Assembly Self = typeof(Program).Assembly;

    private readonly AssemblyDependencyResolver _own = new(Self.Location);

    protected override Assembly? Load(AssemblyName name)
    {
        bool isProduct = name.Name!.StartsWith("Cluster.", StringComparison.Ordinal) && name.Name != Self.GetName().Name;
        string? path = isProduct ? libraries.Replace("*", name.Name) : _own.ResolveAssemblyToPath(name);
        return path is null ? null : LoadFromAssemblyPath(path);
    }

    protected override nint LoadUnmanagedDll(string name) =>
        _own.ResolveUnmanagedDllToPath(name) is { } path ? LoadUnmanagedDllFromPath(path) : 0;

    /// <param name="args">The path of the product's assemblies with * for their name, and the file of the job.</param>
    private static Task Main(string[] args)
    {
        var again = new Program(args[0]).LoadFromAssemblyPath(Self.Location);
        return (Task)again.GetType(typeof(Job).FullName!)!.GetMethod(nameof(Job.RunAsync))!.Invoke(null, [args[1]])!;
    }
}
