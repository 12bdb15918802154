namespace Cluster.Node.Tests;

/// <summary>The program that the build puts beside the tests.</summary>
internal static class BuiltProgram
{
    public static string File => Path.Combine(AppContext.BaseDirectory, "Cluster.Node") + (OperatingSystem.IsWindows() ? ".exe" : "");
}
