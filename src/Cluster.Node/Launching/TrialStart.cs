using System.Reflection;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Cluster.Commands.Scripting.Lua;
using Cluster.Server;
using Cluster.Server.Start;

namespace Cluster.Node.Launching;

/// <summary>
/// `start --trial`: a program shows that it could take over from the node that runs with the same line. It changes nothing.
/// Later releases must keep the option and its output, because <see cref="NextProgram"/> of this release asks them.
/// </summary>
internal static class TrialStart
{
    public const string Option = "--trial";

    /// <exception cref="NodeRefusedException">It could not take over.</exception>
    public static int Run(StartRequest request, TextWriter output)
    {
        LoadLibraries();
        request.Try();
        output.WriteLine($"cluster {Release.Version}");
        return ExitCode.Ok;
    }

    /// <summary>A node loads each at its first use, which may come days after the start.</summary>
    private static void LoadLibraries()
    {
        string[] assemblies = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        foreach (string path in assemblies.Where(path => path.StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal)))
            Load(path, () => Assembly.Load(Path.GetFileNameWithoutExtension(path)));
        Load("the library of Lua", () => Marshal.PrelinkAll(typeof(LuaNative)));
        Load("the library of SQLite", SQLitePCL.Batteries_V2.Init);
        Load("the library for TLS", () => SHA256.HashData([]));
    }

    private static void Load(string library, Action load)
    {
        try
        {
            load();
        }
        catch (Exception e) when (e is IOException or BadImageFormatException or DllNotFoundException or TypeInitializationException)
        {
            throw new NodeRefusedException($"{library} is missing or damaged: unpack the release again");
        }
    }
}
